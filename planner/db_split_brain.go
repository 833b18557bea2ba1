package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

const codeSplitBrain = "split-brain"

// AddQuorumFindings refuses a finished plan if in.Reports show a split brain. It also notes a database ID other than the recorded one,
// and the procedure for unreachable regions that will not return.
func AddQuorumFindings(p *Plan, in Input) {
	refuseSkippedProfileQueries(p, in)
	states := ReachableStates(in.Observed)
	assessment := quorum.Assess(quorum.Input{Topology: in.Topology, States: states, Reports: in.Reports, Replication: in.Replication})
	if assessment.Verdict == quorum.SplitBrain {
		p.refuseSplitBrain(assessment)
		return
	}
	if id := assessment.UnrecordedDatabaseID(states); id != "" {
		p.Notes = append(p.Notes, "the replicas report database ID "+texts.SafeValue(id)+", which differs from the recorded ID. "+
			"Runs stop when they check the ID; "+quorum.AcceptDatabaseIDHint(id))
	}
	unreachable := lists.SortedUnique(lists.Map(p.UnreachableClusters(), in.Topology.RegionOf))
	if len(unreachable) > 1 && regions.DatabaseHasData(in.Topology, states) { // noteLostRegions covers a single region
		p.Notes = append(p.Notes, "the replicas in the unreachable regions may be serving. If those regions will not return, run "+
			"`quorate status` and see "+quorum.Guide)
	}
}

// identifiesDatabase reports whether the replicas can be asked which database they belong to. Otherwise the survival goal is stated as
// conditional.
func (ps *planState) identifiesDatabase() bool {
	return ps.Profile.Hooks.OwnStatus != nil || ps.Profile.Hooks.ClusterID != nil
}

// splitBrainEvidence queries the IDs for every plan (the zero step), but only the steps that change the database must wait for them.
func splitBrainEvidence(ps *planState, _ *Plan, s Step) []evidence.Kind {
	dependsOnIt := s.ID == "" || s.effects()&(effectTakesDown|effectRemovesMember|effectFinalizes|effectMovesLeader) != 0 &&
		!s.Payload.isCleanUp()
	return onlyIf(dependsOnIt && ps.identifiesDatabase(), evidence.Identities)
}

// refuseSplitBrain needs the collector's evidence. Other callers use AddQuorumFindings.
func refuseSplitBrain(ps *planState, b *planBuilder) {
	if len(ps.Reports) == 0 || ps.Evidence[evidence.Identities].Status == evidence.NotQueried {
		return
	}
	in := quorum.Input{Topology: ps.fullTopology, States: ReachableStates(ps.Observed), Reports: ps.Reports, Replication: ps.Replication}
	if assessment := quorum.Assess(in); assessment.Verdict == quorum.SplitBrain {
		b.plan.refuseSplitBrain(assessment)
	}
}

// refuseSplitBrain puts the refusal first, because the others may be its symptoms. It drops those about fault tolerance, which is
// computed from the voters of only one side.
func (p *Plan) refuseSplitBrain(a quorum.Assessment) {
	p.Refusals = slices.DeleteFunc(p.Refusals, func(r Refusal) bool { return r.Code == codeBreaksGoal })
	if !slices.ContainsFunc(p.Refusals, func(r Refusal) bool { return r.Code == codeSplitBrain }) {
		refusal := Refusal{Code: codeSplitBrain, Check: checkSplitBrain, Message: a.DescribeSplitBrain(), Hint: a.SplitBrainHint()}
		p.Refusals, p.Estimate = slices.Insert(p.Refusals, 0, refusal), nil
	}
}

// IsRefusedDuringSplitBrain reports whether the plan would be refused, because it neither resolves a split brain nor reverts a drill.
func (p *Plan) IsRefusedDuringSplitBrain() bool {
	return !findCheck(checkSplitBrain).isExempt(p, Step{})
}
