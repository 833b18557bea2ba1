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

// noEvictions is how evictions are refused in the other clusters while a step takes a replica down. A
// PodDisruptionBudget counts only the pods of its own cluster, so a drain elsewhere would take a second replica.
type noEvictions struct {
	mu    sync.Mutex
	until string                // the step after which they are allowed again; empty: none are refused
	stop  func(context.Context) // allows them again
	told  map[string]bool       // clusters whose failure was already noted
}

// evictionRenewal is how often the refusal is renewed. Clusters forget it after two minutes, so a request or two may
// fail.
const evictionRenewal = 30 * time.Second

// refusesEvictions tells whether evictions have to be refused for an act: it takes replicas down, and other clusters
// have replicas too.
func (g guard) refusesEvictions(targets []regions.ReplicaID) bool {
	return len(targets) > 0 && g.plan.Promise.InForce && len(g.elsewhere()) > 0
}

func (b stepBase) elsewhere() []string {
	return slices.DeleteFunc(b.clusters(), func(cluster string) bool { return cluster == b.step.Cluster })
}

// keepRefusingEvictions has evictions refused in the other clusters until the step and the gate after it have ended, or
// until releaseEvictions. It lists the evictions that were allowed before. A failure is noted and stops nothing.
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

// renewEvictions renews the refusal, even after ctx has ended, until the returned function allows evictions again.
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
		_ = group.Wait() // failures are noted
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
	_ = group.Wait() // each fills its own slot
	if ctx.Err() == nil {
		x.tellEvictions("cannot block pod evictions in %s while replicas in other clusters are updated. Do not drain nodes in the "+
			"affected clusters until this run finishes. Cause: %s", clusters, errs)
	}
	for _, id := range slices.Concat(allowed...) {
		leaving = append(leaving, "the eviction of pod "+id.String()+", which is already in progress, to finish")
	}
	return leaving
}

// allowEvictions allows evictions again, even if the run was aborted.
func (x *execution) allowEvictions(ctx context.Context, clusters []string) {
	ctx, cancel := x.Clock.WithTimeout(context.WithoutCancel(ctx), x.LeaseTTL/3)
	defer cancel()
	errs := make([]error, len(clusters))
	group := x.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { errs[i] = x.Evictions.Release(ctx, cluster); return nil })
	}
	_ = group.Wait() // each fills its own slot
	x.tellEvictions("cannot unblock pod evictions in %s (evictions stay blocked for up to two more minutes): %s", clusters, errs)
}

// tellEvictions notes the clusters where this failed, each once in a run, and the reason of the first.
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

// releaseEvictions allows evictions again, if they are refused.
func (x *execution) releaseEvictions(ctx context.Context) {
	x.noEvictions.mu.Lock()
	stop := x.noEvictions.stop
	x.noEvictions.until, x.noEvictions.stop = "", nil
	x.noEvictions.mu.Unlock()
	if stop != nil {
		stop(ctx)
	}
}

// evictionsAfter allows evictions again after the step for which they were refused, or after the gate that follows it.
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

// gateAfter returns the step after this one that checks the database's health, or brings back what a drill took away.
func gateAfter(p *planner.Plan, s planner.Step) string {
	for _, next := range p.Steps {
		if t := next.Traits(); (t.Gate || t.BringsBack) && slices.Contains(next.Needs, s.ID) {
			return next.ID
		}
	}
	return ""
}
