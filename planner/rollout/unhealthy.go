package rollout

import (
	"context"
	"maps"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// unhealthy returns the replicas that others cannot count on, each with what is wrong: those that are down, those that
// their own controller is about to take down (an earlier run, or somebody else, left a partition low), and those whose
// names the name server answers wrongly.
func (g guard) unhealthy(ctx context.Context, v view) map[regions.ReplicaID]string {
	out := downReasons(v)
	for _, state := range v.all() {
		for _, id := range aboutToBeReplaced(state) {
			if out[id] == "" {
				out[id] = id.String() + ": the StatefulSet controller is about to restart the pod"
			}
		}
	}
	maps.Copy(out, g.names().wrong(ctx, v, out))
	return out
}

// downReasons says which replicas are down and why.
func downReasons(v view) map[regions.ReplicaID]string {
	out := map[regions.ReplicaID]string{}
	for id := range planner.Down(v.all()) {
		out[id] = planner.Blocker(v.states[id.Cluster], id, planner.ConditionReady)
		if out[id] == "" {
			out[id] = id.String() + ": replica is down"
		}
	}
	return out
}

// aboutToBeReplaced lists the replicas at or above their pool's partition that are not at its newest revision: the
// controller replaces them by itself.
func aboutToBeReplaced(state regions.ClusterState) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, set := range state.StatefulSets {
		out = append(out, aboutToBeReplacedIn(state, set)...)
	}
	return out
}

func aboutToBeReplacedIn(state regions.ClusterState, set regions.StatefulSetState) []regions.ReplicaID {
	var out []regions.ReplicaID
	for ordinal := set.Partition; ordinal < set.Replicas && !set.OnDelete; ordinal++ {
		id := regions.ReplicaID{Cluster: state.Cluster, Pool: set.Name, Ordinal: ordinal}
		if pod := planner.FindPod(state, id); pod != nil && pod.Revision != set.UpdateRevision {
			out = append(out, id)
		}
	}
	return out
}
