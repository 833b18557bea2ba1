package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// noEvictions tracks the block on evictions in the other clusters while a step takes a replica down. A PodDisruptionBudget counts only
// the pods of its own cluster, so a drain elsewhere could take down a second replica.
type noEvictions struct {
	mu    sync.Mutex
	until string                // the step after which the block is released; empty if there is no block
	stop  func(context.Context) // releases the block
	told  map[string]bool       // clusters whose failure was already reported
}

// evictionRenewal leaves room for a few failed renewals, since a block expires after two minutes.
const evictionRenewal = 30 * time.Second

// refusesEvictions reports whether an action takes down replicas of an initialised database that spans other clusters.
func (g guard) refusesEvictions(targets []regions.ReplicaID) bool {
	return len(targets) > 0 && g.plan.Promise.InForce && len(g.elsewhere()) > 0
}

func (b stepBase) elsewhere() []string {
	return slices.DeleteFunc(b.clusters(), func(cluster string) bool { return cluster == b.step.Cluster })
}

// keepRefusingEvictions blocks evictions in the other clusters until the step and its health check have finished, or until
// releaseEvictionBlock. It lists the evictions that are already in progress. A failure is only reported.
func (b stepBase) keepRefusingEvictions(ctx context.Context) []string {
	clusters := b.elsewhere()
	leaving := b.refuseEvictions(ctx, clusters)
	b.noEvictions.mu.Lock()
	defer b.noEvictions.mu.Unlock()
	if b.noEvictions.until == "" {
		b.noEvictions.until, b.noEvictions.stop = b.step.ID, b.renewEvictions(ctx, clusters)
	}
	return leaving
}

// renewEvictions renews the block, even after ctx is cancelled, until the returned function releases it.
func (x *execution) renewEvictions(ctx context.Context, clusters []string) func(context.Context) {
	renewing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	group := x.Clock.Group()
	group.Go(func() error {
		for x.Clock.Wait(renewing, nil, evictionRenewal) {
			x.refuseEvictions(renewing, clusters)
		}
		return nil
	})
	return func(ctx context.Context) {
		cancel()
		_ = group.Wait() // failures are reported as events
		x.allowEvictions(ctx, clusters)
	}
}

func (x *execution) refuseEvictions(ctx context.Context, clusters []string) (leaving []string) {
	allowed := make([][]regions.ReplicaID, len(clusters))
	errs := make([]error, len(clusters))
	group := x.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { allowed[i], errs[i] = x.Evictions.Hold(ctx, cluster); return nil })
	}
	_ = group.Wait() // errors are in errs
	if ctx.Err() == nil {
		x.tellEvictions("cannot block pod evictions in %s while replicas in other clusters are updated. Do not drain nodes in the "+
			"affected clusters until this run finishes. Cause: %s", clusters, errs)
	}
	for _, id := range slices.Concat(allowed...) {
		leaving = append(leaving, "the eviction of pod "+id.String()+", which is already in progress, to finish")
	}
	return leaving
}

// allowEvictions runs even if the run was aborted.
func (x *execution) allowEvictions(ctx context.Context, clusters []string) {
	ctx, cancel := x.Clock.WithTimeout(context.WithoutCancel(ctx), x.LeaseTTL/3)
	defer cancel()
	errs := make([]error, len(clusters))
	group := x.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { errs[i] = x.Evictions.Release(ctx, cluster); return nil })
	}
	_ = group.Wait() // errors are in errs
	x.tellEvictions("cannot unblock pod evictions in %s (evictions stay blocked for up to two more minutes): %s", clusters, errs)
}

// tellEvictions reports each failing cluster once per run, with the reason of the first.
func (x *execution) tellEvictions(format string, clusters []string, errs []error) {
	failed := map[string]error{}
	x.noEvictions.mu.Lock()
	for i, cluster := range clusters {
		if errs[i] != nil && !x.noEvictions.told[cluster] {
			failed[cluster], x.noEvictions.told[cluster] = errs[i], true
		}
	}
	x.noEvictions.mu.Unlock()
	if names := slices.Sorted(maps.Keys(failed)); len(names) > 0 {
		x.emit(Event{Type: EventNote, Message: fmt.Sprintf(format, strings.Join(names, ", "), reason(failed[names[0]]))})
	}
}

// releaseEvictions does nothing if evictions are not blocked.
func (x *execution) releaseEvictions(ctx context.Context) {
	x.noEvictions.mu.Lock()
	stop := x.noEvictions.stop
	x.noEvictions.until, x.noEvictions.stop = "", nil
	x.noEvictions.mu.Unlock()
	if stop != nil {
		stop(ctx)
	}
}

// evictionsAfter releases the block after the step that holds it, or passes it to the health check that follows.
func (x *execution) evictionsAfter(ctx context.Context, s planner.Step, err error) {
	x.noEvictions.mu.Lock()
	ends := x.noEvictions.until == s.ID
	if gate := gateAfter(x.plan, s); ends && err == nil && gate != "" {
		x.noEvictions.until, ends = gate, false
	}
	x.noEvictions.mu.Unlock()
	if ends {
		x.releaseEvictions(ctx)
	}
}

// gateAfter returns the step after s that checks database health or reverts a drill, or "".
func gateAfter(p *planner.Plan, s planner.Step) string {
	for _, next := range p.Steps {
		if t := next.Traits(); (t.Gate || t.BringsBack) && slices.Contains(next.Needs, s.ID) {
			return next.ID
		}
	}
	return ""
}
