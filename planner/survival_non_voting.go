package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const codeVotingChanged = "voting-changed"

// checkVotingChange refuses a plan whose topology changes which running pools vote, unless the user allows it. Every fault tolerance in
// the plan is computed from the declaration, which no command can verify. A plan that neither records the declaration nor relies on it
// gets a note, and so do a recovery and a destroy, which stop all replicas.
func checkVotingChange(ps *planState, b *planBuilder) {
	change := DescribeVotingChange(ps.fullTopology, ps.clusterStates)
	if change == "" || !ps.stage.IsInstalled() {
		return
	}
	usesDeclaration := slices.ContainsFunc(b.plan.Steps, func(s Step) bool {
		return s.Traits().Overlay || s.Traits().ChangesMemberCount || s.Disruptive()
	})
	if ps.AllowVotingChange || !usesDeclaration || b.plan.Recovery != nil || b.plan.Destroys {
		b.addNote(change + ". The fault tolerance in this plan is computed from the new declaration")
		return
	}
	b.addRefusal(Refusal{
		Code: codeVotingChanged, Message: change + ". If the new declaration is wrong, a rollout can break the quorum",
		Hint: "restore the previous value of spec.nonVotingPools. If the new value matches the database's configuration, record it " +
			"with `quorate apply --allow-voting-change`",
	})
}

// DescribeVotingChange names the running pools whose votes the topology declares differently from the last apply. It returns "" if there
// are none.
func DescribeVotingChange(t *regions.Topology, states []regions.ClusterState) string {
	pools := lists.SortedUnique(lists.FlatMap(states, func(s regions.ClusterState) []string {
		return regions.PoolsWithChangedVoting(t, s)
	}))
	return strings.Join(lists.Map(pools, func(pool string) string {
		before, after := "voting", "non-voting"
		if t.IsVotingPool(pool) {
			before, after = after, before
		}
		return fmt.Sprintf("pool %s was applied as %s, but the topology now declares it %s", texts.SafeValue(pool), before, after)
	}), "; ")
}

// countVotersWithout returns how many voting replicas remain without the given replicas, at this point of the plan.
func (b *planBuilder) countVotersWithout(ids []regions.ReplicaID) int {
	return len(lists.Filter(b.members.Layout.Members, func(m regions.Member) bool { return !slices.Contains(ids, m.ID) }))
}
