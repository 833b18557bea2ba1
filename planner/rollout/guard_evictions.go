package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
)

// evictionBlock tracks the block on evictions in the other clusters while a step takes a replica down. A PodDisruptionBudget counts only
// the pods of its own cluster, so a drain elsewhere could take down a second replica.
type evictionBlock struct {
	mu        sync.Mutex
	untilStep string                // the step after which the block is released; empty if there is no block
	stop      func(context.Context) // releases the block
	warned    map[string]bool       // clusters whose failure was already reported
	isKept    atomic.Bool           // stop leaves the block to expire
}

// evictionBlockRenewInterval leaves room for a few failed renewals, since a block expires after two minutes.
const evictionBlockRenewInterval = 30 * time.Second

func (g disruptionGuard) needsEvictionBlock(targets []regions.ReplicaID) bool {
	return len(targets) > 0 && !g.skips(disruption.BlockEvictions) && len(g.otherClusters()) > 0
}

func (b stepBase) otherClusters() []string {
	return slices.DeleteFunc(b.run.activeClusters(), func(cluster string) bool { return cluster == b.step.Cluster })
}

// holdEvictionBlock blocks evictions in the other clusters until the step and its health check have finished, or until
// releaseEvictionBlock. It lists the evictions that are already in progress. A failure is only reported.
func (b stepBase) holdEvictionBlock(ctx context.Context) []string {
	clusters := b.otherClusters()
	inProgress := b.run.blockEvictions(ctx, clusters)
	b.run.evictionBlock.mu.Lock()
	defer b.run.evictionBlock.mu.Unlock()
	if b.run.evictionBlock.untilStep == "" {
		b.run.evictionBlock.untilStep, b.run.evictionBlock.stop = b.step.ID, b.run.startEvictionBlockRenewal(ctx, clusters)
	}
	return inProgress
}

// startEvictionBlockRenewal renews the block, even after ctx is cancelled, until the returned function releases it.
func (x *planExecution) startEvictionBlockRenewal(ctx context.Context, clusters []string) func(context.Context) {
	renewing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	group := x.Clock.Group()
	group.Go(func() error {
		for x.Clock.Wait(renewing, nil, evictionBlockRenewInterval) {
			x.blockEvictions(renewing, clusters)
		}
		return nil
	})
	return func(ctx context.Context) {
		cancel()
		_ = group.Wait() // failures are reported as events
		if !x.evictionBlock.isKept.Load() {
			x.unblockEvictions(ctx, clusters)
		}
	}
}

func (x *planExecution) blockEvictions(ctx context.Context, clusters []string) (inProgress []string) {
	allowed := make([][]regions.ReplicaID, len(clusters))
	errs := make([]error, len(clusters))
	group := x.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { allowed[i], errs[i] = x.Evictions.Block(ctx, cluster); return nil })
	}
	_ = group.Wait() // errors are in errs
	if ctx.Err() == nil {
		x.warnEvictionErrors("cannot block pod evictions in %s while replicas in other clusters are updated. Do not drain nodes in the "+
			"affected clusters until this run finishes. Cause: %s", clusters, errs)
	}
	for _, id := range slices.Concat(allowed...) {
		inProgress = append(inProgress, "the eviction of pod "+id.String()+", which is already in progress, to finish")
	}
	return inProgress
}

// unblockEvictions runs even if the run was aborted.
func (x *planExecution) unblockEvictions(ctx context.Context, clusters []string) {
	ctx, cancel := x.Clock.WithTimeout(context.WithoutCancel(ctx), x.LeaseTTL/3)
	defer cancel()
	errs := make([]error, len(clusters))
	group := x.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { errs[i] = x.Evictions.Release(ctx, cluster); return nil })
	}
	_ = group.Wait() // errors are in errs
	x.warnEvictionErrors("cannot unblock pod evictions in %s (evictions stay blocked for up to two more minutes): %s", clusters, errs)
}

// warnEvictionErrors reports each failing cluster once per run, with the reason of the first.
func (x *planExecution) warnEvictionErrors(format string, clusters []string, errs []error) {
	failed := map[string]error{}
	x.evictionBlock.mu.Lock()
	for i, cluster := range clusters {
		if errs[i] != nil && !x.evictionBlock.warned[cluster] {
			failed[cluster], x.evictionBlock.warned[cluster] = errs[i], true
		}
	}
	x.evictionBlock.mu.Unlock()
	if names := slices.Sorted(maps.Keys(failed)); len(names) > 0 {
		x.emitEvent(Event{Type: EventNote, Message: fmt.Sprintf(format, strings.Join(names, ", "), describeClusterError(failed[names[0]]))})
	}
}

// releaseEvictionBlock does nothing if evictions are not blocked.
func (x *planExecution) releaseEvictionBlock(ctx context.Context) {
	x.evictionBlock.mu.Lock()
	stop := x.evictionBlock.stop
	x.evictionBlock.untilStep, x.evictionBlock.stop = "", nil
	x.evictionBlock.mu.Unlock()
	if stop != nil {
		stop(ctx)
	}
}

// releaseEvictionBlockAfter releases the block after the step that holds it, or passes it to the health check that follows.
func (x *planExecution) releaseEvictionBlockAfter(ctx context.Context, s planner.Step, err error) {
	x.evictionBlock.mu.Lock()
	release := x.evictionBlock.untilStep == s.ID
	if check := healthCheckStepAfter(x.plan, s); release && err == nil && check != "" {
		x.evictionBlock.untilStep, release = check, false
	}
	x.evictionBlock.mu.Unlock()
	if release {
		x.releaseEvictionBlock(ctx)
	}
}

// healthCheckStepAfter returns the step after s that checks database health, reverts a drill or removes a stopped member, or "".
func healthCheckStepAfter(p *planner.Plan, s planner.Step) string {
	for _, next := range p.Steps {
		if t := next.Traits(); (t.IsHealthCheck || t.RestoresReplicas || next.Payload.Stopped) && slices.Contains(next.Needs, s.ID) {
			return next.ID
		}
	}
	return ""
}
