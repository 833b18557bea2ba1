package planner

import (
	"fmt"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// lowerGoalToAchievable sets SurvivalGoal.Achievable from the plan's current layout and rules.
func (b *planBuilder) lowerGoalToAchievable() {
	p, layout := &b.plan.Goal, b.members.Layout
	layout.Replication = regions.RulesAfterRebalancing(layout.Replication) // unplaced ranges are a reason to wait
	steady, updating := layout.FaultTolerance(nil), layout.WorstFaultTolerance(1)
	p.Achievable = nil
	if isLimited(steady, p.Failure) || isLimited(updating, p.WhileUpdating) {
		p.Achievable = &AchievableGoal{Failure: steady.Cap(p.Failure), WhileUpdating: updating.Cap(p.WhileUpdating)}
	}
}

func isLimited(e regions.FaultTolerance, goal regions.Failure) bool {
	return e.LimitedBy != "" && e.Cap(goal) != goal
}

// enforced returns the goal that the fault tolerance must meet.
func (g SurvivalGoal) enforced() AchievableGoal {
	out := AchievableGoal{Failure: g.Failure, WhileUpdating: g.WhileUpdating}
	if g.Achievable != nil {
		out.Failure = g.Achievable.Failure
		if out.WhileUpdating.Covers(g.Achievable.WhileUpdating) { // a multi-region expansion may have lowered the goal further
			out.WhileUpdating = g.Achievable.WhileUpdating
		}
	}
	return out
}

// goalFor returns the goal that a fault tolerance must meet. The lowered goal excuses only a shortfall of the layout itself, not one
// that is caused by replicas being down or removed.
func goalFor(e regions.FaultTolerance, declared, lowered regions.Failure) regions.Failure {
	if e.IsLimitedBelow(declared) {
		return lowered
	}
	return declared
}

// DisruptionViolation describes how the fault tolerance during a disruptive step falls short of the plan's goal, or returns "". It is
// stricter than comparing it with GoalDuringDisruption: the layout's baseline must still meet survive.whileUpdating.
func (p *Plan) DisruptionViolation(e regions.FaultTolerance) string {
	goal := p.GoalDuringDisruption()
	if len(p.UnavailableClusters()) == 0 {
		goal = goalFor(e, p.Goal.WhileUpdating, goal)
	}
	return SurvivalGoalViolation(e, goal)
}

// noteAchievableGoal states the real fault tolerance of a layout that cannot meet its goal. It reports whether it covered survive.failure.
func noteAchievableGoal(b *planBuilder) bool {
	p, layout := b.plan.Goal, b.members.Layout
	layout.Replication = regions.RulesAfterRebalancing(layout.Replication)
	steady, updating := layout.FaultTolerance(nil), layout.WorstFaultTolerance(1)
	if !isLimited(steady, p.Failure) && !isLimited(updating, p.WhileUpdating) {
		if p.Achievable != nil {
			b.addNote(fmt.Sprintf("the survival goal is not met until this plan has finished. The database currently %s", p.SteadyState))
		}
		return p.Achievable != nil
	}
	advice := "Run `quorate validate` for a layout that meets the goal"
	if rule, found := layout.WeakestRule(); found {
		advice = fmt.Sprintf("The database has %s. To meet the goal, %s", texts.SafeLine(rule.Describe()), limitingRuleHint(layout, rule))
	}
	b.addNote(fmt.Sprintf("the survival goal is not met. With all replicas ready, the database %s; during a rollout, it %s. Runs enforce "+
		"`survive: {failure: %s, whileUpdating: %s}` instead. %s", steady, updating, steady.Cap(p.Failure), updating.Cap(p.WhileUpdating),
		advice))
	return true
}

// limitingRuleHint says how to make the weakest rule tolerate as much as the topology declares.
func limitingRuleHint(layout regions.Layout, rule regions.ReplicationRule) string {
	switch target := texts.SafeLine(rule.Target()); {
	case rule.Constraints != nil || rule.OneRegion:
		return "change the placement constraints of " + target + " in the database, so that they spread its voters across regions and zones"
	case rule.Voters < layout.Voters:
		return fmt.Sprintf("set the replication factor of %s to %d in the database", target, layout.Voters)
	default:
		return fmt.Sprintf("add or move replicas until no region or zone needs more than %d of the %d voters of %s", (rule.Voters-1)/2,
			rule.Voters, target)
	}
}
