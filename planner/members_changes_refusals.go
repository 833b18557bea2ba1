package planner

import (
	"fmt"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const codeMembershipChanging = "members-moving"

// refuseDuringMembershipChange refuses to take replicas down while a member is being added, removed or replaced.
func refuseDuringMembershipChange(ps *planState, b *planBuilder) {
	if changes := regions.PendingMembershipChanges(ps.clusterStates...); len(changes) > 0 {
		b.addRefusal(membershipChangeRefusal(changes[0]))
	}
}

func membershipChangeRefusal(m regions.MembershipChange) Refusal {
	what, command := "is being decommissioned", "quorate apply"
	switch m.Kind {
	case regions.MemberJoining:
		what = "is joining the database"
	case regions.MemberBeingReplaced:
		what, command = "is being replaced", replaceCommand(m.Replica)
	default:
	}
	return Refusal{
		Code: codeMembershipChanging, Cluster: m.Replica.Cluster,
		Message: fmt.Sprintf("%s %s; no other replica can be changed until that finishes", texts.SafeValue(m.Replica.String()), what),
		Hint:    "finish the membership change first: " + command,
	}
}

// deferUntilReplaced defers every step that needs all replicas, if some are waiting for `quorate replace`.
func deferUntilReplaced(ps *planState, b *planBuilder) {
	for _, p := range ps.allPools() {
		for ordinal := range p.want {
			why, id := p.needsReplace[ordinal], p.replicaID(ordinal)
			if why == "" {
				continue
			}
			b.blocked[id], b.plan.ToReplace = true, append(b.plan.ToReplace, id)
			b.deferStep(Step{ID: id.Cluster + "/join/" + id.Pod(), Cluster: id.Cluster, Summary: "Recover " + id.String()}, why)
			b.addNote(fmt.Sprintf("%s cannot rejoin the database: %s. Run `quorate replace %s`, then re-run this command", id, why, id))
		}
	}
}
