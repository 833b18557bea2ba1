package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
)

// goneSets names the StatefulSets that had replicas during this run and that another client has deleted, with or without their pods. The
// fate of their replicas is unknown until they are recreated.
func (x *execution) goneSets(v view) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	var out []string
	for _, key := range slices.Sorted(maps.Keys(x.sizes)) {
		cluster, pool, _ := strings.Cut(key, "/")
		state, seen := v.states[cluster]
		if seen && x.sizes[key] > 0 && !x.anew[key] && planner.FindSet(state, pool) == nil && !removes(x.plan, cluster) {
			out = append(out, fmt.Sprintf("StatefulSet %s/%s", cluster, pool))
		}
	}
	return out
}

// awaitedSets returns a wait message for each deleted StatefulSet.
func (x *execution) awaitedSets(v view) []string {
	gone := x.goneSets(v)
	for i := range gone {
		gone[i] += " to be recreated (another client deleted it)"
	}
	return gone
}

// removes reports whether the plan itself terminates replicas in a cluster.
func removes(plan *planner.Plan, cluster string) bool {
	return slices.ContainsFunc(plan.Steps, func(s planner.Step) bool { return s.Traits().Replicas == planner.Ends && s.Cluster == cluster })
}

// endWithoutSets confirms a deletion with a fresh read, because a watch may lag behind the run's own writes.
func (x *execution) endWithoutSets(ctx context.Context, watched view) error {
	if len(x.goneSets(watched)) == 0 {
		return nil
	}
	gone := x.goneSets(x.observeAll(ctx, slices.Sorted(maps.Keys(watched.states))))
	if len(gone) == 0 {
		return nil
	}
	return fmt.Errorf("another client deleted %s during this run. Re-run the command to recreate the StatefulSet without restarting its "+
		"remaining pods", strings.Join(gone, ", "))
}
