package view

import (
	"fmt"
	"io"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// notInitialised stands in for the fault tolerance during a first installation.
const notInitialised = "not applicable until the database is initialised"

const marginLegend = "Quorum margin: how many more voting replicas can fail without losing quorum."

// planPromise shows the survival goal, which is a target, separately from the fault tolerance, which is a fact.
func planPromise(w io.Writer, s Style, p *planner.Plan) {
	s.heading(w, "Fault tolerance")
	goal := p.Promise
	steady := goal.AtRest.String()
	if isFailure(goal.Failure) && !goal.AtRest.Survives[goal.Failure] {
		steady = s.paint(yellow, steady+"; survival goal not met")
	}
	rows := [][]string{
		{"Survival goal", survivalGoal(goal.Failure, goal.WhileUpdating)},
		{steadyLabel(goal), steady},
	}
	if g := goal.Guaranteed; g != nil {
		rows = append(rows, []string{"Guaranteed", s.paint(yellow, guaranteeText(*g))})
	}
	if goal.InForce && goal.Now.Slack != goal.AtRest.Slack {
		rows = append(rows, []string{"Now", s.paint(yellow, goal.Now.String()+"; some replicas are down or unreachable")})
	}
	if text := Afterwards(p); text != "" {
		rows = append(rows, []string{"After this plan", text})
	}
	if text := weakestRule(goal.Replication); text != "" {
		rows = append(rows, []string{"Based on", text + s.paint(faint, " (reported by the database)")})
	}
	s.table(w, rows)
	s.text(w, "  "+s.paint(faint, marginLegend), 2)
	if !goal.InForce && len(p.Steps) > 0 {
		s.text(w, "  "+s.paint(faint, "The survival goal applies once the database is initialised."), 2)
	}
}

// survivalGoal names the failures to survive in steady state and during a run.
func survivalGoal(steady, updating regions.Failure) string {
	switch {
	case !isFailure(steady):
		return "none"
	case !isFailure(updating):
		return "survive a " + string(steady) + " failure (not required during a rollout)"
	case steady == updating:
		return "survive a " + string(steady) + " failure, also during a rollout"
	}
	return "survive a " + string(steady) + " failure (a " + string(updating) + " failure during a rollout)"
}

func isFailure(f regions.Failure) bool { return f != "" && f != regions.FailureNone }

// guaranteeText says which failures are tolerated wherever the scheduler places the pods.
func guaranteeText(g planner.Guarantee) string {
	const rules = "the scheduling rules in the manifests guarantee "
	switch {
	case !isFailure(g.Failure):
		return rules + "no fault tolerance"
	case !isFailure(g.WhileUpdating):
		return rules + "only that a " + string(g.Failure) + " failure is tolerated in steady state. During a rollout, they guarantee no " +
			"fault tolerance"
	}
	return rules + "only that a " + string(g.Failure) + " failure is tolerated in steady state, and a " + string(g.WhileUpdating) +
		" failure during a rollout"
}

// weakestRule says which data has the weakest guarantee, if the database does not treat all data alike.
func weakestRule(rules []regions.Replication) string {
	placing := slices.IndexFunc(rules, func(r regions.Replication) bool { return r.Placing != nil })
	switch {
	case placing == 0:
		return rules[0].Of
	case placing > 0:
		return ruleText(rules[0]) + ", and " + rules[placing].Of
	case len(rules) == 0 || len(rules) == 1 && !rules[0].OneRegion:
		return ""
	}
	return ruleText(rules[0])
}

func ruleText(rule regions.Replication) string {
	if rule.OneRegion {
		return fmt.Sprintf("%d voting replicas for %s, all in one region", rule.Voters, rule.Of)
	}
	return fmt.Sprintf("%d voting replicas for %s", rule.Voters, rule.Of)
}

// steadyLabel says whether the zones and nodes are those of running pods, or those of the topology.
func steadyLabel(p planner.Promise) string {
	if p.Basis == "live" {
		return "All replicas up"
	}
	return "Planned layout"
}

// survivalClaims describes the survival goal in steady state and during an update, but claims no more than the manifests guarantee.
func survivalClaims(steady, updating regions.Failure, guaranteed *planner.Guarantee) (steadyText, updatingText string) {
	if guaranteed == nil {
		return survive(steady), survive(updating)
	}
	claim := func(goal, actual regions.Failure) string {
		reason := " (the scheduling rules do not guarantee the goal of tolerating a " + string(goal) + " failure)"
		switch actual {
		case goal:
			return survive(goal)
		case regions.FailureNone:
			return "may not tolerate the loss of a node" + reason
		default:
			return survive(actual) + reason
		}
	}
	return claim(steady, guaranteed.Failure), claim(updating, guaranteed.WhileUpdating)
}

func survive(f regions.Failure) string {
	if f == regions.FailureNone {
		return "is not required to tolerate any failure"
	}
	return "tolerates the loss of one " + string(f)
}
