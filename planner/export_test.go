package planner

import (
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// RunningConfigMaps returns, by cluster, the ConfigMaps that configure the running database. Before it plans a full restart, the caller
// reads them into Input.ConfigMaps.
func RunningConfigMaps(in Input) map[string][]string {
	in.ConfigMaps = nil
	ps, out := newPlanState(in), map[string][]string{}
	for _, p := range ps.everyPool() {
		if w := ps.runningWorkload(p); w != nil {
			out[p.cluster.name] = lists.SortedUnique(append(out[p.cluster.name], w.MissingConfigMaps()...))
		}
	}
	return out
}

// WrongClusters returns a wrong-cluster refusal for each cluster that is not the recorded one, in rollout order. The first apply records
// every cluster's UID (that of namespace kube-system) in all clusters, so any readable state ConfigMap reveals a wrong context. Two
// contexts may point to the same Kubernetes cluster, but not to the same namespace. Pass only the states of reachable clusters.
func WrongClusters(t *regions.Topology, states []regions.ClusterState) []Refusal {
	return Input{Topology: t}.wrongClusterRefusals(states)
}

// CurrentFaultTolerance returns the failures that the database tolerates now. Replicas that are not ready or are unreachable count as down.
func CurrentFaultTolerance(t *regions.Topology, states []regions.ClusterState) regions.FaultTolerance {
	return FaultToleranceWithRules(nil, t, states)
}
