package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// refuseBlockedMemberAdd refuses a replacement whose new member the database would reject because other voters are down. That would only
// show after the previous member is removed and its volume discarded.
func refuseBlockedMemberAdd(r replacement, b *planBuilder) {
	cfg, own := r.Profile.Members.Recovery, r.databaseMembers().ForReplica(r.id())
	added := r.recorded != nil && len(own) > 0 && !r.mustStartOver() && !slices.Contains(r.recorded.Members, own[0].ID)
	if cfg == nil || added || len(b.plan.Refusals) > 0 {
		return
	}
	if r.databaseMembers() == nil {
		refuseUnverifiedMemberAdd(r, b)
		return
	}
	isOwn := func(m regions.DatabaseMember) bool { return m.Replica == r.id() }
	connected := slices.DeleteFunc(r.planState.connectedVoters(), isOwn)
	down := otherVotersDown(r, connected)
	if len(down) == 0 || len(connected) == 0 {
		return
	}
	title, names := cmp.Or(r.Profile.CommandLine.Title, r.Profile.Name), texts.SafeValue(joinIDs(replicasOfMembers(down)))
	hint := fmt.Sprintf("recover %s first. If the data of %s is lost, run `%s`", names, names, strings.Join(commandsForLostVoters(r,
		connected, down), "`, then `"))
	version, fixedIn, known := r.planState.versionBlockingAdd(replicasOfMembers(connected))
	refusal := Refusal{Code: "member-add-blocked", Cluster: r.id().Cluster, Hint: hint}
	switch voters := len(slices.DeleteFunc(votingMembers(r.databaseMembers()), isOwn)); {
	case fixedIn != "":
		refusal.Message = fmt.Sprintf("%s %s cannot add a member while a voter is down (that requires %s or later). Down: %s",
			title, version, fixedIn, names)
	case !hasQuorumAfterAdd(voters, len(down)):
		refusal.Message = fmt.Sprintf("%s cannot add a member: only %d voters are connected. With the new member there would be %d "+
			"voters, and too few would be connected for a quorum. Down: %s", title, voters-len(down), voters+1, names)
	case !known:
		b.addNote(fmt.Sprintf("%s versions older than %s cannot add a member while a voter is down, and the image tag does not show the "+
			"exact version. If adding %s times out, %s", title, joinWithAnd(cfg.AddWithQuorumSince), r.id(), hint))
		return
	default:
		return
	}
	b.addRefusal(refusal)
}

// refuseUnverifiedMemberAdd is the fallback for refuseBlockedMemberAdd when the member list is unknown, for example during a leader
// election. It counts every replica of a voting pool as a voter, and refuses unless the database is certain to accept the new member.
func refuseUnverifiedMemberAdd(r replacement, b *planBuilder) {
	if r.recorded != nil && !r.mustStartOver() && r.isMemberRemoved(*r.recorded) {
		return // the member is already removed, so let the run resume
	}
	var connected, down []regions.ReplicaID
	for _, p := range r.allPools() {
		for _, id := range p.firstReplicas(max(p.members, p.want)) {
			switch {
			case id == r.id() || !r.Topology.IsVotingPool(id.Pool):
			case p.isReady(id.Ordinal):
				connected = append(connected, id)
			default:
				down = append(down, id)
			}
		}
	}
	_, fixedIn, known := r.versionBlockingAdd(connected)
	if len(down) == 0 || known && fixedIn == "" && hasQuorumAfterAdd(len(connected)+len(down), len(down)) {
		return
	}
	b.addRefusal(Refusal{
		Code: "replicas-down", Cluster: r.id().Cluster,
		Message: fmt.Sprintf("cannot replace %s: the query for the database's member list failed. Without it, quorate cannot verify that "+
			"the database accepts a new member while these replicas are not ready: %s", r.id(), joinIDs(down)),
		Hint: "re-run the command, in case a leader election caused the failure. If it fails again, check the quorum with " +
			"`quorate status`, and pass --log-level debug to see the query's error",
	})
}

// hasQuorumAfterAdd reports whether the connected voters are still a majority after a member is added.
func hasQuorumAfterAdd(voters, down int) bool { return 2*(voters-down) > voters+1 }

// otherVotersDown returns the voters besides the replaced one that are known to be down.
func otherVotersDown(r replacement, connected regions.DatabaseMembers) regions.DatabaseMembers {
	return slices.DeleteFunc(votingMembers(r.databaseMembers()), func(m regions.DatabaseMember) bool {
		// Once the member is removed, refusing protects nothing, so the run waits for pods that are about to become ready.
		starting := len(r.databaseMembers().ForReplica(r.id())) == 0 && r.planState.mayBecomeReady(m.Replica)
		external := m.Replica == regions.ReplicaID{} // its state is unknown
		return m.Replica == r.id() || slices.Contains(connected, m) || starting || external
	})
}

// commandsForLostVoters returns the commands that remove the voters that are down, and then replace every lost replica.
func commandsForLostVoters(r replacement, connected, down regions.DatabaseMembers) []string {
	var removals, replacements []string
	for _, m := range down {
		removals = append(removals, removeMemberCommand(*r.Profile.Members.Recovery, connected, m))
		if p := r.planState.findPool(m.Replica); p != nil && m.Replica.Ordinal < min(p.want, p.liveReplicas()) {
			replacements = append(replacements, replaceCommand(m.Replica))
		}
	}
	if len(replacements) < len(down) { // without a pod, a removed member returns like any new replica
		replacements = append(replacements, "quorate apply")
	}
	return slices.Concat(removals, []string{replaceCommand(r.id())}, replacements)
}

// versionBlockingAdd returns a version among the members that adds no member while a voter is down, and the release that fixed that.
// known is false if some member's version cannot be read from its image.
func (ps *planState) versionBlockingAdd(members []regions.ReplicaID) (version, fixedIn string, known bool) {
	known = true
	for _, id := range members {
		version = profiles.ImageVersion(ps.observe(id).Pod.Image)
		fixedIn, exact := ps.Profile.Members.Recovery.MinVersionForDegradedAdd(version)
		if fixedIn != "" {
			return version, fixedIn, true
		}
		known = known && exact
	}
	return "", "", known
}
