package rollout

import (
	"context"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// requireQuorumToDiscard returns a pendingError while the database has no quorum and one of these volumes may be intact, since it could
// be the copy that restores the quorum. The plan checked this too, but replicas may have failed since. A quorum-group database has
// removed the member by now, which required a quorum.
func (b stepBase) requireQuorumToDiscard(seen clusterSnapshot, disks []regions.RetainedVolumeRef) error {
	id := b.step.Payload.Targets[0]
	intact := slices.ContainsFunc(disks, func(disk regions.RetainedVolumeRef) bool {
		pvc := disk.FindPVC(seen.states[id.Cluster])
		return pvc != nil && planner.MayHoldIntactData(*pvc)
	})
	members := regions.ObservedMembership(b.run.Topology, seen.sortedStates(), regions.SurplusCountsAsMember)
	members.Layout.Replication = b.run.plan.Goal.Replication
	if !intact || b.step.Payload.DeclaredLost || b.run.Topology.HasDynamicMembership() || planner.HasQuorum(members) {
		return nil
	}
	return pendingError("the database to regain its quorum (until then, quorate keeps the volume of " + id.String() + ", because its " +
		"data may " +
		"be needed)")
}

// requireQuorumOfOthers returns a pendingError unless the other voters form a quorum, if the replica's volume is discarded while it votes.
func (b stepBase) requireQuorumOfOthers(ctx context.Context, seen clusterSnapshot) error {
	if !b.run.Profile.Members.ReplacesVolumeOfVoter() || b.step.Payload.ReadReplica {
		return nil
	}
	id := b.step.Payload.Targets[0]
	members, err := b.memberClient().listMembers(ctx, seen)
	if err == nil && !replicas.HasQuorumWithout(id, members, seen.sortedStates()) {
		return pendingError("the other voters to form a quorum (until then, quorate keeps the volume of " + id.String() + ")")
	}
	return err
}
