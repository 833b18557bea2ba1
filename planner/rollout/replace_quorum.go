package rollout

import (
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// requireQuorumToDiscard returns a pendingError while the database has no quorum and one of these volumes may be intact, since it could
// be the copy that restores the quorum. The plan checked this too, but replicas may have failed since. A quorum-group database has
// removed the member by now, which required a quorum.
func (b stepBase) requireQuorumToDiscard(seen view, disks []regions.GivenUp) error {
	id := b.step.Payload.Targets[0]
	intact := slices.ContainsFunc(disks, func(disk regions.GivenUp) bool {
		claim := disk.In(seen.states[id.Cluster])
		return claim != nil && planner.MayBeIntact(*claim)
	})
	members := regions.MembersNow(b.Topology, seen.all(), regions.UnaskedStay)
	members.Layout.Replication = b.plan.Promise.Replication
	if !intact || b.step.Payload.DeclaredLost || b.Topology.RunsListMembers() || planner.HasQuorum(members) {
		return nil
	}
	return notYet("the database to regain its quorum (until then, quorate keeps the volume of " + id.String() + ", because its data may " +
		"be needed)")
}
