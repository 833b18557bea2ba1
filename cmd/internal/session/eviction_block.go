package session

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/rollout/evictions"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/kube"
)

// budgetTimeout limits the wait for the disruption controller to allow an admitted eviction.
const budgetTimeout = 5 * time.Second

// webhookBudget connects the block of one webhook pod with the clusters.
type webhookBudget struct {
	*Evictor
	block   *evictions.Block
	holder  string
	clock   *clock.Clock // nil is the real clock
	watches map[string]memberWatch
}

// memberWatch is the watch of one cluster's members.
type memberWatch struct {
	pools   []string
	stop    context.CancelFunc
	failing *atomic.Bool
}

// NewBlock returns the block of this webhook pod. While it runs, it also reports the evictions that no webhook has admitted.
func (e *Evictor) NewBlock() *evictions.Block {
	b := &webhookBudget{Evictor: e, holder: drains.HolderWebhook + rand.Text()[:8], watches: map[string]memberWatch{}}
	b.block = &evictions.Block{Budget: b, Assess: b.assess, ReadLocal: e.readLocal}
	return b.block
}

// localScope has no pools until a topology has been read.
func (e *Evictor) localScope() kube.Scope {
	if w := e.recorded.Load(); w != nil {
		if scope, isListed := w.Scopes[e.Local.Name()]; isListed {
			return scope
		}
	}
	return e.Scope
}

func (e *Evictor) readLocal(ctx context.Context) (drains.Local, error) {
	return e.Local.ReadWebhookLocalState(ctx, e.localScope())
}

// CheckBlock returns an error if the webhook fails open, and the block cannot protect a replica.
func (e *Evictor) CheckBlock(ctx context.Context) error {
	local, err := e.readLocal(ctx)
	if err != nil || !local.FailsOpen {
		return err
	}
	if err := e.Local.DryRunEvictionBlock(ctx, e.localScope()); err != nil {
		return err
	}
	e.watchErrors.Range(func(_, failure any) bool { err = failure.(error); return false })
	if err != nil {
		return err
	}
	budgets, err := e.Local.ReadEvictionBudgets(ctx, e.localScope())
	for _, pod := range local.Pods {
		switch _, isCovered := budgets[pod.ID]; {
		case err != nil || !pod.IsUp:
		case pod.AllowsEviction:
			return fmt.Errorf("pod %s has the annotation %s", pod.ID.Pod(), drains.AllowAnnotation)
		case !isCovered:
			return fmt.Errorf("no PodDisruptionBudget selects pod %s", pod.ID.Pod())
		}
	}
	return err
}

func (b *webhookBudget) assess(ctx context.Context) (map[regions.ReplicaID]string, error) {
	denials, err := b.Judge().Assess(ctx)
	if recorded := b.recorded.Load(); recorded != nil {
		b.updateWatches(ctx, recorded)
	}
	return denials, err
}

// updateWatches also restarts a watch that is failing, because its client may lack the current token.
func (b *webhookBudget) updateWatches(ctx context.Context, w *Clusters) {
	for name, watch := range b.watches {
		if _, isListed := w.ByName[name]; !isListed {
			watch.stop()
			delete(b.watches, name)
			b.watchErrors.Delete(name)
		}
	}
	for name, cluster := range w.ByName {
		scope := w.Scopes[name]
		watch, exists := b.watches[name]
		switch {
		case !exists:
			watch.failing = &atomic.Bool{}
		case !watch.failing.Load() && slices.Equal(watch.pools, scope.Pools):
			continue
		default:
			watch.stop()
			b.watchErrors.Delete(name) // a cluster without members sends no event
		}
		watching, stop := context.WithCancel(ctx)
		b.watches[name] = memberWatch{scope.Pools, stop, watch.failing}
		deleted := map[regions.ReplicaID]string{} // the UID of the last pod whose deletion has begun, by whatever means
		go cluster.WatchMembers(watching, scope, func(pod drains.Pod) {
			watch.failing.Store(false)
			b.watchErrors.Delete(name)
			b.block.ObservePod(pod)
			if isEvicted := !pod.Evicted.IsZero(); (isEvicted || pod.Terminating) && deleted[pod.ID] != pod.UID {
				if deleted[pod.ID] = pod.UID; isEvicted {
					go b.auditEviction(ctx, cluster, scope, pod)
				}
			}
		}, func(err error) {
			b.watchErrors.Store(name, err)
			if !watch.failing.Swap(true) {
				b.block.ObserveFailure(name)
			}
		})
	}
}

// auditEviction reports the eviction unless its cluster's webhook has recorded an admission. It retries for a few minutes.
func (b *webhookBudget) auditEviction(ctx context.Context, cluster *kube.Cluster, scope kube.Scope, pod drains.Pod) {
	for pause := time.Duration(0); pause < 20*time.Second && b.clock.Wait(ctx, nil, pause); pause += time.Second {
		report, err := cluster.ReadWebhookReport(ctx, scope)
		if err == nil && drains.IsUnadmitted(pod, report) {
			b.Session.Log.ErrorContext(ctx, "a replica was evicted without the webhook's admission", "replica", pod.ID.String())
			err = b.Local.UpdateWebhookReport(ctx, b.Scope, func(r *regions.EvictionWebhookReport) {
				r.Unadmitted = drains.WithRecord(r.Unadmitted, drains.NewRecord(pod.ID, pod.UID, pod.Evicted))
			})
		}
		if err == nil {
			return
		}
		b.Session.Log.WarnContext(ctx, "failed to check whether an eviction was admitted", "replica", pod.ID.String(), "error", err)
	}
}

func (b *webhookBudget) Block(ctx context.Context, reason string) error {
	_, err := b.Local.SetEvictionBlock(ctx, b.localScope(), b.holder, reason, b.Session.Now)
	return err
}

func (b *webhookBudget) Release(ctx context.Context) error {
	return b.Local.ReleaseEvictionBlocks(ctx, b.localScope(), b.holder)
}

func (b *webhookBudget) Lift(ctx context.Context, id regions.ReplicaID, uid string, holders ...string) error {
	err := b.Local.UpdateWebhookReport(ctx, b.Scope, func(r *regions.EvictionWebhookReport) {
		r.Admitted = drains.WithRecord(r.Admitted, drains.NewRecord(id, uid, b.Session.Now()))
	})
	if err != nil {
		return err
	}
	if err = b.Local.ReleaseEvictionBlocks(ctx, b.localScope(), holders...); err == nil {
		err = b.awaitBudget(ctx, id)
	}
	if err != nil {
		b.Session.Log.WarnContext(ctx, "the PodDisruptionBudget may reject an admitted eviction", "replica", id.String(), "error", err)
	}
	return nil
}

// awaitBudget waits until the disruption controller has noticed that the block is gone. A pod that is down needs no budget.
func (b *webhookBudget) awaitBudget(ctx context.Context, id regions.ReplicaID) error {
	ctx, cancel := context.WithTimeout(ctx, budgetTimeout)
	defer cancel()
	for pause := time.Duration(0); b.clock.Wait(ctx, nil, pause); pause += 50 * time.Millisecond {
		budgets, err := b.Local.ReadEvictionBudgets(ctx, b.localScope())
		if allows, isCovered := budgets[id]; err != nil || allows || !isCovered {
			return err
		}
		local, err := b.readLocal(ctx)
		if err != nil || !slices.ContainsFunc(local.Pods, func(p drains.Pod) bool { return p.ID == id && p.IsUp }) {
			return err
		}
	}
	return fmt.Errorf("it still allows no disruption after %s", budgetTimeout)
}
