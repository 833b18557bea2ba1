package rollout

import (
	"maps"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// emptiedClusterRepair tracks the recreation of the replicas of a cluster that lost all of them.
type emptiedClusterRepair struct {
	*planExecution
	cluster string
}

// recordExpectedReplicas records how many replicas the database expects. Once some have a volume again, nothing else shows that the
// others existed.
func (b emptiedClusterRepair) recordExpectedReplicas(r *regions.StateConfigMap) {
	r.Returning = map[string]int{}
	for _, pool := range b.declaredPools() {
		r.Returning[pool.Name] = pool.Replicas
	}
}

// clearRestoredPools removes the pools whose replicas have all been started from the state ConfigMap.
func (b emptiedClusterRepair) clearRestoredPools(r *regions.StateConfigMap) {
	if len(r.Returning) == 0 {
		return
	}
	v, _ := b.watchCache.latestSnapshot()
	r.Returning = maps.Clone(r.Returning)
	for _, pool := range b.declaredPools() {
		if sts := planner.FindStatefulSet(v.states[b.cluster], pool.Name); sts != nil && sts.Replicas >= r.ReplicasBeingRestored(pool) {
			delete(r.Returning, pool.Name)
		}
	}
}

func (b emptiedClusterRepair) declaredPools() []regions.PoolSize {
	declared, _ := b.Topology.ClusterByName(b.cluster)
	declared.ReadReplicas = 0 // the database does not expect them
	return b.Topology.Pools(declared)
}
