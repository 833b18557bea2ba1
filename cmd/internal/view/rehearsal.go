package view

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

// RehearsalPrinter prints a simulated run: one line per step, with its fault tolerance.
type RehearsalPrinter struct {
	out             io.Writer
	style           Style
	json            bool
	state           runState
	steps           map[string]planner.Step
	lowestTolerance *regions.FaultTolerance // only tracked once the database is initialised
	soakTime        time.Duration
	lastEventAt     time.Time
	goalApplies     bool
}

// NewRehearsalPrinter returns a printer for a plan's rehearsal, and prints the simulation's assumptions.
func NewRehearsalPrinter(t OutputOptions, plan *planner.Plan, restart time.Duration) *RehearsalPrinter {
	if !t.JSON {
		writeAssumptions(t, plan, restart)
	}
	return newRehearsalPrinter(t, plan)
}

func newRehearsalPrinter(t OutputOptions, plan *planner.Plan) *RehearsalPrinter {
	r := &RehearsalPrinter{
		out: t.Out, style: t.Style, json: t.JSON, steps: map[string]planner.Step{}, goalApplies: plan.Goal.Applies,
		state: newRunState(plan),
	}
	for _, s := range plan.Steps {
		r.steps[s.ID] = s
	}
	return r
}

func writeAssumptions(t OutputOptions, plan *planner.Plan, restart time.Duration) {
	t.Style.writeWrapped(t.Out, fmt.Sprintf("The simulation of %s (%s) assumes that a replica restarts in %s, and uses the topology's "+
		"soak times.", plan.Deployment, texts.CountAs(len(plan.Clusters), "cluster", "clusters"), FormatDuration(restart)), 0)
	for _, note := range plan.Notes {
		t.Style.writeNote(t.Out, note)
	}
	if plan.Goal.Conditional {
		t.Style.writeNote(t.Out, "every result is conditional: the simulation assumes that the replicas form one database, which the "+
			"profile cannot verify")
	}
	writeOptimismNotes(t, plan)
}

// writeOptimismNotes names the respects in which the real deployment may tolerate less than the simulated one.
func writeOptimismNotes(t OutputOptions, plan *planner.Plan) {
	if p := plan.Goal; p.Guaranteed != nil {
		steady, updating := describeGuaranteedTolerance(p.Failure, p.WhileUpdating, p.Guaranteed)
		t.Style.writeNote(t.Out, fmt.Sprintf("the result may be too optimistic: the simulation spreads the replicas evenly, and the "+
			"manifests do not enforce an even spread. In steady state, database %s %s. During a rollout, it %s", plan.Deployment,
			steady, updating))
	}
	for _, rule := range plan.Goal.Replication {
		if rule.Constraints != nil {
			t.Style.writeNote(t.Out, "the result may be inaccurate: of the placement constraints of "+texts.SafeValue(rule.Target())+
				", the simulation uses only the number of voters in one region")
		}
	}
}

// weakestOf returns the fault tolerance that both guarantee. A nil argument is ignored.
func weakestOf(a, b *regions.FaultTolerance) *regions.FaultTolerance {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	out := *a
	if !b.LargestTolerated().Covers(a.LargestTolerated()) {
		out = *b
	}
	out.QuorumMargin = min(a.QuorumMargin, b.QuorumMargin)
	return &out
}

// Event shows one event.
func (r *RehearsalPrinter) Event(e rollout.Event) {
	if r.json {
		_ = json.NewEncoder(r.out).Encode(eventJSONLine(e)) // write errors are reported when the command exits
		return
	}
	r.state.applyEvent(e)
	r.lastEventAt = e.Time
	switch e.Type {
	case rollout.EventStepDone:
		r.printStepDone(e)
	case rollout.EventStepSkip, rollout.EventStepFail, rollout.EventNote, rollout.EventFault:
		p := ProgressPrinter{style: r.style}
		r.printLine(e, p.formatEvent(e))
	case rollout.EventStepStart, rollout.EventStepWait, rollout.EventHealth, rollout.EventRunStart, rollout.EventRunEnd:
	}
}

func (r *RehearsalPrinter) printStepDone(e rollout.Event) {
	step := r.steps[e.Step]
	if step.Traits().Soaks {
		r.soakTime += e.Elapsed
	}
	p := ProgressPrinter{style: r.style}
	line := p.formatEvent(e)
	if step.Traits().TestsInPod {
		line += r.style.colourise(ansiYellow, " (check not simulated)")
	}
	if tolerance := step.FaultTolerance; tolerance != nil && (step.Disruptive() || step.Traits().ChangesMemberCount) && r.goalApplies {
		r.lowestTolerance = weakestOf(r.lowestTolerance, tolerance)
		if step.Disruptive() {
			line += r.style.colourise(ansiYellow, "; during this step the database "+tolerance.String())
		} else {
			line += "; afterwards the database " + tolerance.String()
		}
	}
	r.printLine(e, line)
}

func (r *RehearsalPrinter) printLine(e rollout.Event, line string) {
	r.style.writeWrapped(r.out, r.style.colourise(ansiFaint, formatElapsed(r.state.elapsedSinceStart(e.Time)))+"  "+line,
		progressHangingIndent)
}

// Finish prints the run's duration, its soak time, and the lowest and final fault tolerance. Where the plan and the simulator
// disagree, it prints the weaker result.
func (r *RehearsalPrinter) Finish(trace simulator.RunTrace, err error) {
	var stopped *rollout.StoppedError
	switch {
	case r.json, err != nil && !errors.As(err, &stopped):
		return
	case err != nil:
		r.style.writeWrapped(r.out, r.style.colourise(ansiRed, "The run would stop at a failed step")+", after "+
			FormatDuration(r.state.elapsedSinceStart(r.lastEventAt))+".",
			progressHangingIndent)
		return
	}
	text := fmt.Sprintf("%s %s in %s of simulated time", r.style.colourise(ansiGreen, "Rehearsal complete:"),
		describeStepProgress(&r.state),
		FormatDuration(r.state.elapsedSinceStart(r.lastEventAt)))
	if r.soakTime > 0 {
		text += fmt.Sprintf(", including %s of soak time", FormatDuration(r.soakTime))
	}
	r.style.writeWrapped(r.out, text+".", progressHangingIndent)
	var rows [][]string
	if r.lowestTolerance != nil {
		rows = append(rows, []string{"Lowest fault tolerance:", weakestOf(r.lowestTolerance, trace.Lowest).String()})
	}
	switch health := r.state.health; {
	case health == nil:
	case health.IsUnknown:
		rows = append(rows, []string{"Final fault tolerance:", DescribeUnknownTolerance(health)})
	default:
		rows = append(rows, []string{"Final fault tolerance:", weakestOf(&health.FaultTolerance, trace.Final).String()})
	}
	r.style.writeIndentedTable(r.out, rows)
}
