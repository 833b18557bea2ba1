package view

import (
	"fmt"
	"io"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func planPromise(w io.Writer, s Style, p *planner.Plan) {
	s.heading(w, "Promise")
	steady, updating := survivalClaims(p.Promise.Failure, p.Promise.WhileUpdating, p.Promise.Guaranteed)
	rows := [][]string{
		{"at rest", steady, s.paint(faint, placed(p.Promise)+p.Promise.AtRest.String())},
		{"during each step", updating, ""},
	}
	if p.Promise.InForce && p.Promise.Now.Slack != p.Promise.AtRest.Slack {
		rows = append(rows, []string{
			"now", s.paint(yellow, p.Promise.Now.String()), s.paint(faint, "some replicas are down or cannot be seen"),
		})
	}
	if text := Afterwards(p); text != "" {
		rows = append(rows, []string{"afterwards", text, s.paint(faint, "with the members that there are then")})
	}
	if text := weakestRule(p.Promise.Replication); text != "" {
		rows = append(rows, []string{"counted with", text, s.paint(faint, "as the database says")})
	}
	s.table(w, rows)
	if !p.Promise.InForce && len(p.Steps) > 0 {
		s.text(w, "  "+s.paint(faint, "this promise applies once the database is initialised; before that nothing is promised"), 2)
	}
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
		return fmt.Sprintf("%d voters of %s, all in one region", rule.Voters, rule.Of)
	}
	return fmt.Sprintf("%d voters of %s", rule.Voters, rule.Of)
}

// placed says where the zones and nodes come from.
func placed(p planner.Promise) string {
	if p.Basis == "live" {
		return "as the replicas are placed, if all are up: "
	}
	return "by the topology: "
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
			return "may not survive the loss of a node" + reason
		}
		return survive(actual) + reason
	}
	return claim(steady, guaranteed.Failure), claim(updating, guaranteed.WhileUpdating)
}

func survive(f regions.Failure) string {
	if f == regions.FailureNone {
		return "promises nothing"
	}
	return "survives the loss of any " + string(f)
}
