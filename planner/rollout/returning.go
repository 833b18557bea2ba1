package rollout

import (
	"maps"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// returning tracks the recreation of the replicas of a cluster that lost all of them.
type returning struct {
	*execution
	cluster string
}

// begins records how many replicas the database expects. Once some have a volume again, nothing else shows that the others existed.
func (b returning) begins(r *regions.Record) {
	r.Returning = map[string]int{}
	for _, pool := range b.pools() {
		r.Returning[pool.Name] = pool.Replicas
	}
}

// ended removes the pools whose replicas have all been started from the state ConfigMap.
func (b returning) ended(r *regions.Record) {
	if len(r.Returning) == 0 {
		return
	}
	v, _ := b.fleet.look()
	r.Returning = maps.Clone(r.Returning)
	for _, pool := range b.pools() {
		if set := planner.FindSet(v.states[b.cluster], pool.Name); set != nil && set.Replicas >= r.Returns(pool) {
			delete(r.Returning, pool.Name)
		}
	}
}

func (b returning) pools() []regions.PoolSize {
	declared, _ := b.Topology.ClusterByName(b.cluster)
	return b.Topology.Pools(declared)
}
