package rollout

import (
	"context"
	"maps"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// unhealthy returns, with a reason for each, the replicas that are down, have a wrong DNS record, or are about to be restarted by their
// controller because a partition was left low.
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

// aboutToBeReplaced returns the outdated replicas at or above their partition, which the controller replaces by itself.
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
