package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
)

// FaultToleranceWithRules is like CurrentFaultTolerance, but uses the replication rules that the database reported, if any.
func FaultToleranceWithRules(rules []regions.ReplicationRule, t *regions.Topology, states []regions.ClusterState) regions.FaultTolerance {
	members := regions.ObservedMembership(t, states, regions.SurplusCountsAsMember)
	members.Layout.Replication = regions.DistinctRules(rules)
	return members.FaultTolerance()
}

// DisplayedFaultTolerance is like FaultToleranceWithRules, but accounts for membership changes in progress
// ([regions.Membership.WithPendingChanges]).
func DisplayedFaultTolerance(
	rules []regions.ReplicationRule, t *regions.Topology, states []regions.ClusterState, known regions.DepartingReplicas,
) regions.FaultTolerance {
	members := regions.ObservedMembership(t, states, regions.SurplusCountsAsMember).WithPendingChanges(states, known)
	members.Layout.Replication = regions.DistinctRules(rules)
	return members.FaultTolerance()
}

// initSurvivalGoal records which replicas are down before the run, and the resulting fault tolerance. Before the initialisation the
// survival goal does not apply, and the layout is the declared one.
func (b *planBuilder) initSurvivalGoal(ps *planState) {
	survive := ps.Topology.Spec.Survive
	p := SurvivalGoal{
		Failure: survive.Failure, WhileUpdating: survive.WhileUpdating, Source: goalBasisDeclared,
		Conditional: ps.Topology.IsSurvivalConditional(),
		Applies:     !ps.stage.IsNew(),
	}
	layout := regions.DeclaredLayout(ps.Topology)
	if ps.CheckManifests {
		layout = manifest.WorstCaseLayout(ps.Topology, ps.Desired)
		p.Guaranteed = guaranteeIfBelowDeclared(ps.Topology, layout)
	}
	b.members = regions.Membership{Layout: layout, Down: map[regions.ReplicaID]bool{}}
	if !ps.stage.IsNew() {
		b.members = regions.ObservedMembership(ps.fullTopology, ps.clusterStates, regions.SurplusCountsAsMember)
		if slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return len(s.AllPods()) > 0 }) {
			p.Source = goalBasisLive
		}
		p.Replication = regions.DistinctRules(EffectiveReplicationRules(ps.Input))
		b.members.Layout.Replication = p.Replication
	}
	shown := b.members
	if shown.Layout.Model == regions.ModelQuorumGroup { // a non-voting member does not affect quorum
		shown = shown.WithPendingChanges(ps.clusterStates, nil)
	}
	shown.Layout = ps.withRecordedGoal(shown.Layout)
	p.SteadyState, p.Now = shown.Layout.FaultTolerance(nil), shown.FaultTolerance()
	b.plan.Goal, b.plan.Stage = p, ps.stage
	b.lowerGoalToAchievable()
}

// SchedulingGuaranteeOf returns what the scheduling rules of the built manifests guarantee. It is nil if they guarantee the survival goal.
func SchedulingGuaranteeOf(t *regions.Topology, desired map[string][]map[string]any) *SchedulingGuarantee {
	return guaranteeIfBelowDeclared(t, manifest.WorstCaseLayout(t, desired))
}

func guaranteeIfBelowDeclared(t *regions.Topology, worst regions.Layout) *SchedulingGuarantee {
	declared := regions.DeclaredLayout(t)
	guarantee := func(l regions.Layout) (g SchedulingGuarantee) {
		g.Failure, g.WhileUpdating = manifest.GuaranteedSurvival(t, l)
		return g
	}
	if slices.Equal(worst.Members, declared.Members) ||
		guarantee(worst) == guarantee(declared) && guarantee(worst.Baseline()) == guarantee(declared.Baseline()) {
		return nil
	}
	g := guarantee(worst)
	return &g
}

// The values of SurvivalGoal.Source.
const (
	goalBasisDeclared = "declared"
	goalBasisLive     = "live"
)

// SurvivalGoalViolation describes how a fault tolerance falls short of the goal during updates, or returns "" if it meets the goal.
func SurvivalGoalViolation(e regions.FaultTolerance, goal regions.Failure) string {
	switch {
	case !e.HasQuorum():
		return fmt.Sprintf("the database would lose quorum (quorum margin %d)", e.QuorumMargin)
	case goal != "" && goal != regions.FailureNone && !e.Survives[goal]:
		return fmt.Sprintf("the database would not tolerate the loss of one %s (required by survive.whileUpdating)", goal)
	}
	return ""
}

// checkSurvivalGoal reports whether a step stays in the plan. While a cluster is unavailable, it defers a step that refuseQuorumLoss
// would refuse, so that the rest of the plan can run.
func (b *planBuilder) checkSurvivalGoal(s Step) bool {
	unavailable := strings.Join(b.plan.UnavailableClusters(), ", ")
	if unavailable == "" || b.plan.classAt(s, b.members).IsRepair() {
		return true
	}
	switch reason := b.plan.DisruptionViolation(*s.FaultTolerance); {
	case b.members.Layout.Model == regions.ModelNone:
		b.deferStep(s, "cannot determine whether the database stays available during this step. The state of the replicas in "+unavailable+
			" is unknown, so they count as down")
	case reason != "":
		b.deferStep(s, reason+", because the replicas in "+unavailable+" count as down"+b.describeWeakestRule())
	default:
		return true
	}
	return false
}

func (b *planBuilder) survivalGoalHint(ps *planState, s Step, e regions.FaultTolerance) string {
	limiting, isLimited := b.members.Layout.WeakestRule()
	weakest, found := b.members.Layout.Baseline().WeakestRule()
	others := lists.Difference(b.plan.Down, s.Disrupts)
	down := lists.Filter(others, func(id regions.ReplicaID) bool { return b.members.Down[id] })
	switch {
	case isLimited && e.LimitedBy != "" && (e.IsLimitedBelow(b.plan.Goal.WhileUpdating) || !e.HasQuorum()):
		return "restore any replicas that are down, or " + limitingRuleHint(b.members.Layout, limiting)
	case len(down) > 0:
		return cmp.Or(ps.lostNodeHint(down), "recover the replicas that are down first ("+joinIDs(down)+"): `quorate apply` starts "+
			"them, or says what they need. Alternatively, lower survive.whileUpdating in the topology")
	case !e.HasQuorum():
		return "add replicas or regions, and wait for them to become ready before restarting this replica"
	case found && weakest.Placement != nil:
		return "run `quorate apply` first, which waits until the data is replicated across regions; `quorate status` shows the progress"
	case found && weakest.OneRegion:
		return "configure the database to replicate " + weakest.Of + " across regions, or lower survive.whileUpdating in the topology"
	case found:
		return "in the database, raise the number of voters of " + weakest.Of + " to match survive.voters. Alternatively, lower " +
			"survive.whileUpdating in the topology"
	case b.scalesUp:
		return "add the new replicas first, in a separate `quorate apply` without the other changes. Alternatively, lower " +
			"survive.whileUpdating in the topology"
	}
	return "lower survive.whileUpdating in the topology, or add replicas or regions"
}

// describeWeakestRule names the database's weakest replication rule, if it is weaker than the topology declares.
func (b *planBuilder) describeWeakestRule() string {
	weakest, found := b.members.Layout.WeakestRule()
	switch {
	case !found:
		return ""
	case weakest.Placement != nil:
		return " (the database has " + weakest.Of + ")"
	case weakest.System || weakest.Constraints != nil:
		return ". The database has " + texts.SafeLine(weakest.Describe())
	case weakest.OneRegion:
		return fmt.Sprintf(". The database keeps all %d voters of %s in one region", weakest.Voters, weakest.Of)
	}
	return fmt.Sprintf(". The database has %d voters of %s, but survive.voters is %d", weakest.Voters, weakest.Of, b.members.Layout.Voters)
}

// noteUnmetSurvivalGoal adds a note if the goal is not met even with every replica ready.
func noteUnmetSurvivalGoal(ps *planState, b *planBuilder) {
	switch p := b.plan.Goal; {
	case noteAchievableGoal(b):
	case p.Source != goalBasisLive || p.Failure == "" || p.Failure == regions.FailureNone || p.SteadyState.Survives[p.Failure]:
	case ps.expandingRegions && b.members.Layout.FaultTolerance(nil).Survives[p.Failure]:
		b.addNote(fmt.Sprintf("the database does not tolerate the loss of one %s yet (required by survive.failure); it will at the end of "+
			"this plan", p.Failure))
	default:
		b.addNote(fmt.Sprintf("with the current replica placement, the database does not tolerate the loss of one %s (required by "+
			"survive.failure), even when all replicas are ready%s", p.Failure, b.describeWeakestRule()))
	}
}
