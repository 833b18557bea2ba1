package rollout

import (
	"context"
	"maps"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// unhealthyReplicas returns, with a reason for each, the replicas that are down, have a wrong DNS record, or are about to be restarted by
// their controller because a partition was left low.
func (g disruptionGuard) unhealthyReplicas(ctx context.Context, v clusterSnapshot) map[regions.ReplicaID]string {
	out := downReplicaReasons(v)
	for _, state := range v.sortedStates() {
		for _, id := range replicasPendingUpdate(state) {
			if out[id] == "" {
				out[id] = id.String() + ": the StatefulSet controller is about to restart the pod"
			}
		}
	}
	if !g.run.isDrain { // the webhook has no access to the DNS servers
		maps.Copy(out, g.dnsChecker().findRecordMismatches(ctx, v, out))
	}
	return out
}

func downReplicaReasons(v clusterSnapshot) map[regions.ReplicaID]string {
	out := map[regions.ReplicaID]string{}
	for id := range planner.DownReplicas(v.sortedStates()) {
		out[id] = planner.ReadinessBlocker(v.states[id.Cluster], id, planner.ConditionReady)
		if out[id] == "" {
			out[id] = id.String() + ": replica is down"
		}
	}
	return out
}

// replicasPendingUpdate returns the outdated members at or above their partition, which the controller replaces by itself.
func replicasPendingUpdate(state regions.ClusterState) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, sts := range state.StatefulSets {
		if sts.Name != state.ReadPool {
			out = append(out, replicasPendingUpdateIn(state, sts)...)
		}
	}
	return out
}

func replicasPendingUpdateIn(state regions.ClusterState, sts regions.StatefulSetState) []regions.ReplicaID {
	var out []regions.ReplicaID
	for ordinal := sts.Partition; ordinal < sts.Replicas && !sts.OnDelete; ordinal++ {
		id := regions.ReplicaID{Cluster: state.Cluster, Pool: sts.Name, Ordinal: ordinal}
		if pod := planner.FindPod(state, id); pod != nil && pod.Revision != sts.UpdateRevision {
			out = append(out, id)
		}
	}
	return out
}
