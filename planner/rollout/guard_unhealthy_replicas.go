package rollout

import (
	"context"
	"maps"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// unhealthyReplicas returns, with a reason for each, the replicas that are down, have a wrong DNS record, or are about to be restarted by
// their controller because a partition was left low.
func (g disruptionGuard) unhealthyReplicas(ctx context.Context, v clusterSnapshot) map[regions.ReplicaID]string {
	out := downReplicaReasons(v)
	for _, id := range replicasPendingUpdate(v) {
		if out[id] == "" {
			out[id] = id.String() + ": the StatefulSet controller is about to restart the pod"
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

// replicasPendingUpdate returns the members that their controller replaces by itself.
func replicasPendingUpdate(v clusterSnapshot) []regions.ReplicaID {
	return replicas.IDs(replicas.Members(v.sortedStates()...), func(r replicas.Replica) bool { return r.Update == replicas.Imminent })
}
