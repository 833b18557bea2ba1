package planner

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/regions/replicas"
)

// This file has the refusals of a replacement that apply only to profiles with members.startupState.

// refuseUnsupportedReplacement refuses if the replica can neither keep its member nor have it removed.
func (r replacement) refuseUnsupportedReplacement(b *planBuilder) {
	if cfg := r.Profile.Members; cfg.StartupState && !cfg.KeepsMemberOnReplace() && !cfg.CanRemove() {
		b.addRefusal(Refusal{
			Code: "replace-not-supported", Cluster: r.id().Cluster,
			Message: fmt.Sprintf("cannot replace %s: profile %q has no command that removes its member", r.id(), r.Topology.Spec.Profile),
			Hint: "add members.preRemove or members.postRemove to the profile. If a member can safely return with an empty volume, set " +
				"members.replace to keepMember instead",
		})
	}
}

// refuseWithoutIntactQuorum refuses to discard the volume of a voter, or to start it empty, unless the other voters form a quorum. Their
// volumes then have every acknowledged write. Declaring the volume lost does not change that.
func (r replacement) refuseWithoutIntactQuorum(b *planBuilder) {
	if !r.Profile.Members.ReplacesVolumeOfVoter() || b.members.FaultTolerance(r.id()).HasQuorum() {
		return
	}
	message, hint := "the other voters are too few to form a quorum", "add replicas first, so that the database has at least three voters"
	if down := (healthPrecondition{}).downReplicas(r.planState, b); len(down) > 0 {
		message = "the other voters do not form a quorum; these replicas are down: " + joinWithAnd(down)
		hint = "recover the replicas that still have their volumes (`quorate status` shows why they are down). If a majority of the " +
			"volumes are lost, restore from a backup"
	}
	b.addRefusal(Refusal{
		Code: "replicas-down", Cluster: r.id().Cluster, Hint: hint,
		Message: fmt.Sprintf("%s cannot start with an empty volume, because %s", r.id(), message),
	})
}

// refuseUnidentifiedMember refuses if the replica's member may be one that the database lists without a name. The replica could then
// neither keep that name nor have the member removed.
func (r replacement) refuseUnidentifiedMember(b *planBuilder) {
	members := r.databaseMembers()
	unidentified := replicas.Unidentified(members)
	if !r.Profile.Members.StartupState || len(unidentified) == 0 || len(members.ForReplica(r.id())) > 0 {
		return
	}
	b.addRefusal(Refusal{
		Code: "member-unidentified", Cluster: r.id().Cluster,
		Message: fmt.Sprintf("cannot replace %s: its member may be one that the database lists without a name (IDs: %s)", r.id(),
			strings.Join(unidentified.IDs(), ", ")),
		Hint: "recover the other replicas that are down, remove the remaining unnamed member with the database's own tools, and re-run " +
			"this command. The replica then joins as a new member",
	})
}
