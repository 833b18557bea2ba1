package view

import (
	"io"
	"slices"

	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// notInitialisedText stands in for the fault tolerance during a first installation.
const notInitialisedText = "not applicable until the database is initialised"

const quorumMarginLegend = "Quorum margin: how many more voting replicas can fail without losing quorum."

// writePlanFaultTolerance shows the survival goal, which is a target, separately from the fault tolerance, which is a fact.
func writePlanFaultTolerance(w io.Writer, s Style, p *planner.Plan) {
	s.writeHeading(w, "Fault tolerance")
	goal := p.Goal
	steady := goal.SteadyState.String()
	if isFailureDomain(goal.Failure) && !goal.SteadyState.Survives[goal.Failure] {
		steady = s.colourise(ansiYellow, steady+"; survival goal not met")
	}
	rows := [][]string{
		{"Survival goal", describeSurvivalGoal(goal.Failure, goal.WhileUpdating) + goalCondition(goal.Failure, goal.Conditional)},
		{steadyStateLabel(goal), steady},
	}
	if g := goal.Guaranteed; g != nil {
		rows = append(rows, []string{"Guaranteed", s.colourise(ansiYellow, describeSchedulingGuarantee(*g)) +
			goalCondition(g.Failure, goal.Conditional)})
	}
	if text := DescribeSplitBrainTolerance(p); text != "" {
		rows = append(rows, []string{"Now", s.colourise(ansiRed, text)})
	} else if goal.Applies && goal.Now.QuorumMargin != goal.SteadyState.QuorumMargin {
		text = DescribeObservedTolerance(goal.Now, len(p.UnreachableClusters()) > 0)
		rows = append(rows, []string{"Now", s.colourise(ansiYellow, text+"; some replicas are down or unreachable")})
	}
	if text := DescribeFinalFaultTolerance(p); text != "" {
		rows = append(rows, []string{"After this plan", text})
	}
	if text := describeWeakestReplicationRule(goal.Replication); text != "" {
		rows = append(rows, []string{"Based on", text + s.colourise(ansiFaint, " (reported by the database)")})
	}
	s.writeIndentedTable(w, rows)
	s.writeWrapped(w, "  "+s.colourise(ansiFaint, quorumMarginLegend), 2)
	if !goal.Applies && len(p.Steps) > 0 {
		s.writeWrapped(w, "  "+s.colourise(ansiFaint, "The survival goal applies once the database is initialised."), 2)
	}
}

// describeSurvivalGoal names the failures to survive in steady state and during a run.
func describeSurvivalGoal(steady, updating regions.Failure) string {
	switch {
	case !isFailureDomain(steady):
		return "none"
	case !isFailureDomain(updating):
		return "survive a " + string(steady) + " failure (not required during a rollout)"
	case steady == updating:
		return "survive a " + string(steady) + " failure, also during a rollout"
	}
	return "survive a " + string(steady) + " failure (a " + string(updating) + " failure during a rollout)"
}

// goalCondition returns the clause that follows a conditional survival goal, or "".
func goalCondition(goal regions.Failure, conditional bool) string {
	if !conditional || !isFailureDomain(goal) {
		return ""
	}
	return ", " + survival.MembershipCondition + " (the profile cannot verify this)"
}

func isFailureDomain(f regions.Failure) bool { return f != "" && f != regions.FailureNone }

// describeSchedulingGuarantee says which failures are tolerated wherever the scheduler places the pods.
func describeSchedulingGuarantee(g planner.SchedulingGuarantee) string {
	const rules = "the scheduling rules in the manifests guarantee "
	switch {
	case !isFailureDomain(g.Failure):
		return rules + "no fault tolerance"
	case !isFailureDomain(g.WhileUpdating):
		return rules + "only that a " + string(g.Failure) + " failure is tolerated in steady state. During a rollout, they guarantee no " +
			"fault tolerance"
	}
	return rules + "only that a " + string(g.Failure) + " failure is tolerated in steady state, and a " + string(g.WhileUpdating) +
		" failure during a rollout"
}

// describeWeakestReplicationRule says which data has the weakest guarantee, if the database does not treat all data alike.
func describeWeakestReplicationRule(rules []regions.ReplicationRule) string {
	placementIndex := slices.IndexFunc(rules, func(r regions.ReplicationRule) bool { return r.Placement != nil })
	switch {
	case placementIndex == 0:
		return rules[0].Of
	case placementIndex > 0:
		return rules[0].Describe() + ", and " + rules[placementIndex].Of
	case !slices.ContainsFunc(rules, func(r regions.ReplicationRule) bool {
		return r.OneRegion || r.Constraints != nil || r.Voters != rules[0].Voters
	}):
		return ""
	}
	return rules[0].Describe()
}

// steadyStateLabel indicates whether the zones and nodes are those of running pods, or those of the topology.
func steadyStateLabel(p planner.SurvivalGoal) string {
	if p.Source == "live" {
		return "All replicas up"
	}
	return "Planned layout"
}

// describeGuaranteedTolerance describes the survival goal in steady state and during an update, but claims no more than the manifests
// guarantee.
func describeGuaranteedTolerance(steady, updating regions.Failure, guaranteed *planner.SchedulingGuarantee) (steadyText,
	updatingText string,
) {
	if guaranteed == nil {
		return describeToleratedLoss(steady), describeToleratedLoss(updating)
	}
	claim := func(goal, actual regions.Failure) string {
		reason := " (the scheduling rules do not guarantee the goal of tolerating a " + string(goal) + " failure)"
		switch actual {
		case goal:
			return describeToleratedLoss(goal)
		case regions.FailureNone:
			return "may not tolerate the loss of a node" + reason
		default:
			return describeToleratedLoss(actual) + reason
		}
	}
	return claim(steady, guaranteed.Failure), claim(updating, guaranteed.WhileUpdating)
}

func describeToleratedLoss(f regions.Failure) string {
	if f == regions.FailureNone {
		return "tolerates no further failure"
	}
	return "tolerates the loss of one " + string(f)
}
