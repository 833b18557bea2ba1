package view

import (
	"encoding/json"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/planner/rollout"
)

// Loss prints a rehearsal with a simulated failure, including any re-runs.
type Loss struct {
	*Rehearsal
	runs int
}

// NewLoss continues the output of r.
func NewLoss(r *Rehearsal) *Loss { return &Loss{Rehearsal: r} }

// Event shows one event.
func (l *Loss) Event(e rollout.Event) {
	l.Rehearsal.Event(e)
	switch {
	case l.json:
	case e.Type == rollout.EventRunStart:
		if l.runs++; l.runs > 1 {
			l.say(e, "re-running the same command")
		}
	case e.Type == rollout.EventRunEnd && e.Message != "done":
		l.say(e, "run stopped: "+e.Message)
	}
}

// End prints the result of the simulated failure.
func (l *Loss) End(plan *planner.Plan, o fleet.Outcome) {
	if l.json {
		_ = json.NewEncoder(l.out).Encode(lossLine(o)) // write errors are reported when the command exits
		return
	}
	text := "Simulated the loss of " + o.Loss.Title() + " " + moment(plan, o) + ". " + Service(o)
	if o.Stuck == "" {
		text += fmt.Sprintf(" Fully recovered %s after the failure (%s later than without the failure)", Briefly(o.Whole), Briefly(o.Late))
		if o.Runs > 0 {
			text += fmt.Sprintf(", with %s of the same command", count(o.Runs, "re-run", "re-runs"))
		}
		text += "."
	}
	l.style.text(l.out, text, narrationHang)
}

func lossLine(o fleet.Outcome) any {
	return struct {
		FormatVersion string `json:"format_version"`
		Type          string `json:"type"`
		fleet.Outcome
	}{planner.FormatVersion, "loss", o}
}

func moment(plan *planner.Plan, o fleet.Outcome) string {
	at := slices.IndexFunc(plan.Steps, func(s planner.Step) bool { return s.ID == o.Step })
	if at < 0 {
		return "in steady state"
	}
	return fmt.Sprintf("at step %d/%d (%s)", at+1, len(plan.Steps), plan.Steps[at].Summary)
}

// Service reports whether the database kept quorum.
func Service(o fleet.Outcome) string {
	switch {
	case o.Exposure == nil:
		return "The database was not initialised yet."
	case o.Outage > 0:
		return fmt.Sprintf("The database lost quorum for %s.", Briefly(o.Outage))
	}
	return fmt.Sprintf("The database kept quorum. Lowest fault tolerance: %s.", o.Exposure)
}

// Losses prints the worst case of each failure, most severe first. trials is the number of simulated scenarios.
func Losses(t Terms, plan *planner.Plan, outcomes []fleet.Outcome, tried int) {
	if t.JSON {
		for _, o := range outcomes {
			_ = json.NewEncoder(t.Out).Encode(lossLine(o))
		}
		return
	}
	t.Style.text(t.Out, fmt.Sprintf("Simulated %s. Worst case for each failure, most severe first:",
		count(tried, "failure scenario", "failure scenarios")), 0)
	rows := [][]string{{"FAILURE", "QUORUM LOSS", "DELAY", "WORST TIMING"}}
	for i, o := range outcomes {
		alike := slices.DeleteFunc(slices.Clone(outcomes), func(other fleet.Outcome) bool { return other.Loss.Part != o.Loss.Part })
		what := o.Loss.Title()
		if len(alike) > 1 && !slices.ContainsFunc(alike, func(other fleet.Outcome) bool { return differ(o, other) }) {
			if i > 0 && outcomes[i-1].Loss.Part == o.Loss.Part {
				continue
			}
			what = fmt.Sprintf("any %s (of %d)", o.Loss.Part, len(alike))
		}
		rows = append(rows, []string{what, t.Style.outage(o), late(o), moment(plan, o)})
	}
	t.Style.headedTable(t.Out, "  ", rows)
}

func differ(a, b fleet.Outcome) bool {
	return a.Step != b.Step || a.Stuck != b.Stuck || (a.Exposure == nil) != (b.Exposure == nil) || Briefly(a.Outage) != Briefly(b.Outage) ||
		Briefly(a.Late) != Briefly(b.Late)
}

func (s Style) outage(o fleet.Outcome) string {
	switch {
	case o.Exposure == nil:
		return "not initialised"
	case o.Outage > 0:
		return s.paint(red, Briefly(o.Outage))
	}
	return "none"
}

func late(o fleet.Outcome) string {
	if o.Stuck != "" {
		return "never completes"
	}
	return Briefly(o.Late)
}
