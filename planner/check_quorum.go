package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// This file has the safety checks that compute fault tolerance.

const (
	codeBreaksGoal = "breaks-promise"
	codeOutage     = "drill-outage"
	hintOutage     = "if you accept an outage, re-run the command with --expect-unavailable"
)

// membersAt returns the members just before a step: as the planner predicts them, or as the engine has just observed them.
func (b *planBuilder) membersAt(s Step) regions.Membership {
	if members, planned := b.membersBefore[s.ID]; planned {
		return members
	}
	return b.members
}

// toleranceEvidence returns the queries on which a plan's fault tolerance depends.
func (ps *planState) toleranceEvidence() []evidence.Kind {
	return slices.Concat(onlyIf(ps.stage.IsInstalled() && dboutput.VoterCountHook(ps.Profile.Hooks) != nil, evidence.Replication),
		onlyIf(PlacementQuery(ps.Input) != nil, evidence.Placement))
}

// replicationEvidence is needed by a database that places its own voters even if the profile cannot supply it, so that the plan warns.
func (ps *planState) replicationEvidence() []evidence.Kind {
	return onlyIf(dboutput.VoterCountHook(ps.Profile.Hooks) != nil || ps.placesVoters(), evidence.Replication)
}

func (ps *planState) placesVoters() bool {
	return ps.Topology.Spec.Survive.Model == regions.ModelRanges
}

func quorumEvidence(ps *planState, p *Plan, s Step) []evidence.Kind {
	if !s.Disruptive() || s.Payload.AcceptsOutage {
		return nil
	}
	needsRegion := !s.Traits().IsPlannedOutage && p.GoalDuringDisruption() == regions.FailureRegion
	return append(ps.replicationEvidence(), onlyIf(needsRegion && PlacementQuery(ps.Input) != nil, evidence.Placement)...)
}

// refuseQuorumLoss refuses a step that would lose quorum. Unless it is a planned outage, it must also meet survive.whileUpdating.
// The repair of a sick replica need not, and is left to refuseNeededReplicas.
func refuseQuorumLoss(ps *planState, b *planBuilder, steps []Step) {
	// If the membership change is refused, the goal would be evaluated for replicas that will never exist.
	moot := slices.ContainsFunc(b.plan.Refusals, func(r Refusal) bool { return r.Code == codeMembersChanged })
	if moot || b.plan.Lifecycle().IsNew() || b.running != nil && b.running.RestoresService {
		return
	}
	for _, s := range steps {
		at := &planBuilder{plan: b.plan, members: b.membersAt(s), scalesUp: b.scalesUp}
		if s.Traits().IsPlannedOutage && s.Disruptive() {
			at.refuseUnacceptedOutage(s, b.running != nil)
			continue
		}
		// The engine has its own test for a replica that is down: one that is only starting may be serving by the time it is deleted.
		repairs := b.plan.classAt(s, at.members).IsRepair() && (b.running == nil || len(b.running.TakesDown) == 0)
		if repairs || at.members.Layout.Model == regions.ModelNone {
			continue
		}
		tolerance := at.members.FaultTolerance(s.Disrupts...)
		if reason := b.plan.DisruptionViolation(tolerance); reason != "" {
			b.addRefusal(Refusal{
				Code: codeBreaksGoal, Cluster: s.Cluster, Step: s.ID,
				Message: s.Summary + ": " + reason + at.describeWeakestRule(), Hint: at.survivalGoalHint(ps, s, tolerance),
			})
		}
	}
}

// refuseUnacceptedOutage refuses to stop replicas that the quorum needs. In a run, --expect-unavailable covers only an outage that the
// approved plan showed.
func (b *planBuilder) refuseUnacceptedOutage(s Step, isRunning bool) {
	tolerance, isUnknown := b.members.FaultTolerance(s.Disrupts...), b.members.Layout.Model == regions.ModelNone
	switch {
	case s.Payload.AcceptsOutage && (!isRunning || isUnknown || s.FaultTolerance == nil || !s.FaultTolerance.HasQuorum()):
	case isUnknown:
		b.addRefusal(Refusal{
			Code: "drill-unknown", Message: "cannot determine whether the database tolerates the loss of " + b.plan.describeOutage(s),
			Hint: hintOutage,
		})
	case !tolerance.HasQuorum():
		b.addRefusal(Refusal{
			Code: codeOutage, Hint: hintOutage,
			Message: fmt.Sprintf("this would cause an outage: the database would lose quorum without %s (quorum margin %d)%s",
				b.plan.describeOutage(s), tolerance.QuorumMargin, b.describeWeakestRule()),
		})
	}
}

// describeOutage names what a planned outage takes down, such as "region eu".
func (p *Plan) describeOutage(s Step) string {
	if drill, isDrill := p.Request.(Drill); isDrill {
		return drill.What
	}
	if s.Region != "" {
		return "region " + s.Region
	}
	return joinIDs(s.Disrupts)
}

// placementEvidence is needed before several replicas stop at once. The replication rules only say where voters eventually go: after an
// evacuation or an outage, one region may have a majority of them for hours.
func placementEvidence(ps *planState, _ *Plan, s Step) []evidence.Kind {
	cannotQuery := ps.placesVoters() && ps.Profile.Hooks.Placement == nil && ps.Topology.Spec.Survive.Failure == regions.FailureRegion
	return onlyIf(len(s.Disrupts) > 1 && !s.Payload.AcceptsOutage && (cannotQuery || PlacementQuery(ps.Input) != nil), evidence.Placement)
}

// refuseMisplacedVoters refuses a planned outage that the ranges that depend on one region may not survive.
func refuseMisplacedVoters(ps *planState, b *planBuilder, steps []Step) {
	isRefused := slices.ContainsFunc(b.plan.Refusals, func(r Refusal) bool { return r.Code == codeOutage })
	if ps.Placement == nil || ps.Placement.Left == 0 || isRefused {
		return
	}
	for _, s := range steps {
		members := b.membersAt(s)
		members.Layout.Replication = []regions.ReplicationRule{ps.Placement.AsReplicationRule(defaultVoters(ps.Input))}
		if !s.Payload.AcceptsOutage && !members.FaultTolerance(s.Disrupts...).HasQuorum() {
			b.addRefusal(Refusal{
				Code: codeOutage, Message: fmt.Sprintf("this could cause an outage: the database has %s, and this plan stops %s",
					ps.Placement, b.plan.describeOutage(s)),
				Hint: "wait until the database has rebalanced its voters; `quorate status` shows the progress. " +
					"Alternatively, " + hintOutage,
			})
		}
	}
}

func removalEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind {
	return append(ps.replicationEvidence(), onlyIf(ps.Profile.Members.List != nil, evidence.Members)...)
}

// refuseRemovalsBelowGoal checks the members that remain after each removal.
func refuseRemovalsBelowGoal(ps *planState, b *planBuilder, steps []Step) {
	for _, s := range steps {
		if !removesMember(s) || b.running != nil && b.running.restoresService(ps) {
			continue
		}
		later := b.plan.Steps[slices.IndexFunc(b.plan.Steps, func(other Step) bool { return other.ID == s.ID })+1:]
		isTemporary := b.temporaryLayout || b.running != nil && slices.ContainsFunc(later, func(s Step) bool {
			return s.Traits().Replicas == EffectAdds
		})
		removals := lists.Filter(later, removesMember)
		refuseRemovalBelowSurvivalGoal(ps, b.withoutTargets(s, nil), s, !isTemporary && len(removals) == 0)
		if b.running != nil && !isTemporary && len(removals) > 0 { // a run must not begin what it would have to leave half done
			refuseRemovalBelowSurvivalGoal(ps, b.withoutTargets(s, removals), s, true)
		}
	}
}

// withoutTargets returns a builder for the same plan, whose members are those that remain after a removal and some later ones.
func (b *planBuilder) withoutTargets(s Step, later []Step) *planBuilder {
	after := &planBuilder{plan: b.plan, members: b.membersAt(s)}
	targets := lists.FlatMap(append(slices.Clip(later), s), func(s Step) []regions.ReplicaID { return s.Payload.Targets })
	layout, before := &after.members.Layout, len(after.members.Layout.Members)
	layout.Members = slices.DeleteFunc(slices.Clone(layout.Members), func(m regions.Member) bool { return slices.Contains(targets, m.ID) })
	if layout.Model == regions.ModelQuorumGroup && len(layout.Members) < before { // the reported voter count includes the targets
		layout.Replication = nil
	}
	return after
}

// noteUnverifiedTolerance warns if the plan's fault tolerance is assumed although the database should have reported it.
func noteUnverifiedTolerance(ps *planState, b *planBuilder) {
	for _, kind := range []evidence.Kind{evidence.Replication, evidence.Placement} {
		if result := ps.Evidence[kind]; result.Status == evidence.Failed && b.plan.Goal.Now.HasQuorum() {
			b.plan.Goal.Unverified = true
			b.addNote("the fault tolerance in this plan is not verified and may be lower, because quorate could not read " +
				kind.Description() + " (" + texts.SafeLine(result.Cause) + ")")
			return
		}
	}
}
