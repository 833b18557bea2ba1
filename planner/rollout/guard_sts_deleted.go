package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
)

// deletedStatefulSets names the StatefulSets that had replicas during this run and that another client has deleted, with or without their
// pods. The fate of their replicas is unknown until they are recreated.
func (x *planExecution) deletedStatefulSets(v clusterSnapshot) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	var out []string
	for _, key := range slices.Sorted(maps.Keys(x.maxReplicas)) {
		cluster, pool, _ := strings.Cut(key, "/")
		state, seen := v.states[cluster]
		if seen && x.maxReplicas[key] > 0 && !x.recreating[key] && planner.FindStatefulSet(state, pool) == nil && pool != state.ReadPool &&
			!planRemovesReplicas(x.plan, cluster) {
			out = append(out, fmt.Sprintf("StatefulSet %s/%s", cluster, pool))
		}
	}
	return out
}

// describeDeletedStatefulSets returns a wait message for each deleted StatefulSet.
func (x *planExecution) describeDeletedStatefulSets(v clusterSnapshot) []string {
	deleted := x.deletedStatefulSets(v)
	for i := range deleted {
		deleted[i] += " to be recreated (another client deleted it)"
	}
	return deleted
}

// planRemovesReplicas reports whether the plan itself terminates replicas in a cluster.
func planRemovesReplicas(plan *planner.Plan, cluster string) bool {
	return slices.ContainsFunc(plan.Steps, func(s planner.Step) bool {
		return s.Traits().Replicas == planner.EffectStops && s.Cluster == cluster && !s.Payload.ReadReplica
	})
}

// failIfStatefulSetDeleted confirms a deletion with a fresh read, because a watch may lag behind the run's own writes.
func (x *planExecution) failIfStatefulSetDeleted(ctx context.Context, watched clusterSnapshot) error {
	if len(x.deletedStatefulSets(watched)) == 0 {
		return nil
	}
	deleted := x.deletedStatefulSets(x.observeReachable(ctx, slices.Sorted(maps.Keys(watched.states))))
	if len(deleted) == 0 {
		return nil
	}
	return fmt.Errorf("another client deleted %s during this run. Re-run the command to recreate the StatefulSet without restarting its "+
		"remaining pods", strings.Join(deleted, ", "))
}
