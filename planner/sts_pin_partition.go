package planner

import (
	"fmt"
	"slices"
)

// RolloutManager is the field manager that is the only owner of the replica count and the partition.
const RolloutManager = "quorate-rollout"

// pinPartitions sets every pool's partition to its replica count, so that a template change restarts no pods by itself.
func pinPartitions(ps *planState, b *planBuilder) {
	for _, p := range ps.allPools() {
		pinPoolPartition(ps, b, p)
	}
}

// pinPoolPartition pins the partition once every replica of the pool is updated, unless it is already pinned.
func pinPoolPartition(ps *planState, b *planBuilder, p *pool) {
	if p.live == nil || p.staysReleased || b.pinned[p] {
		return
	}
	replicas := p.members
	if !ps.stage.IsInstalled() && !p.isRead {
		replicas = max(p.live.Replicas, p.want)
	}
	owned := slices.Contains(p.live.PartitionManagers, RolloutManager) && slices.Contains(p.live.ReplicasManagers, RolloutManager)
	if !b.lowered[p] && owned && p.live.Partition >= replicas {
		return
	}
	why := "prevents pod template changes from restarting pods automatically"
	if !owned {
		why = "quorate takes ownership of the replicas and partition fields" + describeReplicasManagers(p.live.ReplicasManagers)
	}
	b.pinned[p] = true
	b.chainStep(Step{
		ID: p.cluster.name + "/rest/" + p.name, Kind: KindPartition, Cluster: p.cluster.name, Region: p.cluster.region,
		Summary: fmt.Sprintf("Pin the partition of StatefulSet %s/%s at %d", p.cluster.name, p.name, replicas), Why: why,
		Payload: Payload{Pool: p.name, Partition: &replicas, Condition: ConditionRolledOut, Undo: p.isPartitionReleased()},
	})
}
