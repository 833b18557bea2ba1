package planner

import (
	"fmt"
	"slices"
)

// RolloutManager is the field manager that is the only owner of the replica count and the partition.
const RolloutManager = "quorate-rollout"

// hold sets every pool's partition to its replica count, so that a template change restarts no pods by itself.
func hold(pic *picture, d *draft) {
	for _, p := range pic.pools() {
		holdPool(pic, d, p)
	}
}

// holdPool pins the partition once every replica of the pool is updated, unless it is already pinned.
func holdPool(pic *picture, d *draft, p *pool) {
	if p.live == nil || p.leftAlone || d.held[p] {
		return
	}
	replicas := p.members
	if !pic.initialised {
		replicas = max(p.live.Replicas, p.want)
	}
	owned := slices.Contains(p.live.PartitionManagers, RolloutManager) && slices.Contains(p.live.ReplicasManagers, RolloutManager)
	if !d.lowered[p] && owned && p.live.Partition >= replicas {
		return
	}
	why := "prevents pod template changes from restarting pods automatically"
	if !owned {
		why = "quorate takes ownership of the replicas and partition fields" + ownersText(p.live.ReplicasManagers)
	}
	d.held[p] = true
	d.link(Step{
		ID: p.site.name + "/rest/" + p.name, Kind: KindPartition, Cluster: p.site.name, Region: p.site.region,
		Summary: fmt.Sprintf("Pin the partition of StatefulSet %s/%s at %d", p.site.name, p.name, replicas), Why: why,
		Payload: Payload{Pool: p.name, Partition: &replicas, Condition: ConditionSettled, TakeBack: p.released()},
	})
}
