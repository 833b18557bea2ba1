package view

import (
	"encoding/json"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
)

// FailureRehearsalPrinter prints a rehearsal with a simulated failure, including any re-runs.
type FailureRehearsalPrinter struct {
	*RehearsalPrinter
	runs int
}

// NewFailureRehearsalPrinter continues the output of r.
func NewFailureRehearsalPrinter(r *RehearsalPrinter) *FailureRehearsalPrinter {
	return &FailureRehearsalPrinter{RehearsalPrinter: r}
}

// Event shows one event.
func (l *FailureRehearsalPrinter) Event(e rollout.Event) {
	l.RehearsalPrinter.Event(e)
	switch {
	case l.json:
	case e.Type == rollout.EventRunStart:
		if l.runs++; l.runs > 1 {
			l.printLine(e, "re-running the same command")
		}
	case e.Type == rollout.EventRunEnd && e.Message != "done":
		l.printLine(e, "run stopped: "+e.Message)
	}
}

// WriteOutcome prints the result of the simulated failure.
func (l *FailureRehearsalPrinter) WriteOutcome(plan *planner.Plan, o simulator.ScenarioOutcome) {
	if l.json {
		_ = json.NewEncoder(l.out).Encode(failureJSONLine(o)) // write errors are reported when the command exits
		return
	}
	text := "Simulated the loss of " + o.Loss.Title() + " " + describeFailureTiming(plan, o) + ". " + DescribeAvailability(o)
	if o.Stuck == "" {
		text += fmt.Sprintf(" Fully recovered %s after the failure (%s later than without the failure)", FormatDuration(o.RecoveryTime),
			FormatDuration(o.Late))
		if o.Runs > 0 {
			text += fmt.Sprintf(", with %s of the same command", texts.CountAs(o.Runs, "re-run", "re-runs"))
		}
		text += "."
	}
	l.style.writeWrapped(l.out, text, progressHangingIndent)
}

func failureJSONLine(o simulator.ScenarioOutcome) any {
	return struct {
		FormatVersion string `json:"format_version"`
		Type          string `json:"type"`
		simulator.ScenarioOutcome
	}{planner.FormatVersion, "loss", o}
}

func describeFailureTiming(plan *planner.Plan, o simulator.ScenarioOutcome) string {
	at := slices.IndexFunc(plan.Steps, func(s planner.Step) bool { return s.ID == o.Step })
	if at < 0 {
		return "in steady state"
	}
	return fmt.Sprintf("at step %d/%d (%s)", at+1, len(plan.Steps), plan.Steps[at].Summary)
}

const noQuorumModel = "the topology has no quorum model (survive.model)"

// DescribeAvailability reports whether the database kept quorum.
func DescribeAvailability(o simulator.ScenarioOutcome) string {
	switch {
	case o.FaultTolerance == nil:
		return "The database was not initialised yet."
	case o.NoQuorumModel:
		return "The effect on availability is unknown, because " + noQuorumModel + "."
	case o.Outage > 0:
		return fmt.Sprintf("The database lost quorum for %s.", FormatDuration(o.Outage))
	case o.FaultTolerance.Conditional:
		return fmt.Sprintf("The database kept quorum %s. Lowest fault tolerance: %s.", survival.MembershipCondition, o.FaultTolerance)
	}
	return fmt.Sprintf("The database kept quorum. Lowest fault tolerance: %s.", o.FaultTolerance)
}

// WriteSimulationAssumptions prints notes on the simulated database. In JSON, they are among the plan's notes.
func WriteSimulationAssumptions(t OutputOptions, notes []string) {
	for _, note := range notes {
		if !t.JSON {
			t.Style.writeNote(t.Out, note)
		}
	}
}

// WriteFailureScenarios prints the worst case of each failure, most severe first. trials is the number of simulated scenarios.
func WriteFailureScenarios(t OutputOptions, plan *planner.Plan, outcomes []simulator.ScenarioOutcome, trials int) {
	if t.JSON {
		for _, o := range outcomes {
			_ = json.NewEncoder(t.Out).Encode(failureJSONLine(o))
		}
		return
	}
	t.Style.writeWrapped(t.Out, fmt.Sprintf("Worst case of each failure, most severe first (%s; equivalent failures share one):",
		texts.CountAs(trials, "simulation", "simulations")), 0)
	rows := [][]string{{"FAILURE", "QUORUM LOSS", "DELAY", "WORST TIMING"}}
	for _, o := range outcomes {
		alike := slices.DeleteFunc(slices.Clone(outcomes), func(other simulator.ScenarioOutcome) bool {
			return other.Loss.Part != o.Loss.Part
		})
		what := o.Loss.Title()
		if len(alike) > 1 && !slices.ContainsFunc(alike, func(other simulator.ScenarioOutcome) bool {
			return rendersDifferently(o,
				other)
		}) {
			if o.Loss.Name != alike[0].Loss.Name {
				continue
			}
			what = fmt.Sprintf("any %s (of %d)", o.Loss.Part, len(alike))
		}
		rows = append(rows, []string{what, t.Style.describeQuorumLoss(o), describeDelay(o), describeFailureTiming(plan, o)})
	}
	t.Style.writeTableWithHeader(t.Out, "  ", rows)
	t.Style.writeNote(t.Out, "DELAY is how much later all replicas are ready and the run is complete. It includes the assumed "+
		"outage (--outage-duration), and is not downtime. The pause in writes during a failover is not simulated; a drill measures it")
	if plan.Goal.Conditional {
		t.Style.writeNote(t.Out, "these results hold only "+survival.MembershipCondition+", which the profile cannot verify")
	}
	writeOptimismNotes(t, plan)
}

func rendersDifferently(a, b simulator.ScenarioOutcome) bool {
	return a.Step != b.Step || a.Stuck != b.Stuck || (a.FaultTolerance == nil) != (b.FaultTolerance == nil) ||
		FormatDuration(a.Outage) != FormatDuration(b.Outage) ||
		FormatDuration(a.Late) != FormatDuration(b.Late)
}

func (s Style) describeQuorumLoss(o simulator.ScenarioOutcome) string {
	switch {
	case o.FaultTolerance == nil:
		return "not initialised"
	case o.NoQuorumModel:
		return "unknown"
	case o.Outage > 0:
		return s.colourise(ansiRed, FormatDuration(o.Outage))
	}
	return "none"
}

func describeDelay(o simulator.ScenarioOutcome) string {
	if o.Stuck != "" {
		return "never completes"
	}
	return FormatDuration(o.Late)
}
