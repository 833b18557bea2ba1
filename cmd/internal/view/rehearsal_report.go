package view

import (
	"bytes"
	"fmt"
	"io"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
)

// RehearsalReport prints a simulated run for a reviewer, once it has ended: the verdict, what changes, the steps, and the assumptions.
type RehearsalReport struct {
	options  OutputOptions
	plan     *planner.Plan
	restart  time.Duration
	printer  *RehearsalPrinter
	log      bytes.Buffer             // one line per step
	doneAt   map[string]time.Duration // by step ID
	problems []rollout.Event
}

// NewRehearsalReport returns the report of a plan's rehearsal. JSON events are written as they occur.
func NewRehearsalReport(t OutputOptions, plan *planner.Plan, restart time.Duration) *RehearsalReport {
	t.Style = t.Style.fitted(plan)
	r := &RehearsalReport{options: t, plan: plan, restart: restart, doneAt: map[string]time.Duration{}}
	if !t.JSON {
		t.Out = &r.log
	}
	r.printer = newRehearsalPrinter(t, plan)
	return r
}

// Event records one event.
func (r *RehearsalReport) Event(e rollout.Event) {
	r.printer.Event(e)
	if e.Type == rollout.EventStepDone {
		r.doneAt[e.Step] = r.printer.state.elapsedSinceStart(e.Time)
	}
	if e.Type == rollout.EventStepFail || e.Type == rollout.EventNote {
		r.problems = append(r.problems, e)
	}
}

// Finish prints the report.
func (r *RehearsalReport) Finish(trace simulator.RunTrace, err error) {
	if r.options.JSON {
		return
	}
	w, s := r.options.Out, r.options.Style
	r.printer.out = w
	r.printer.Finish(trace, err)
	s.writeWrapped(w, describePlanCounts(r.plan)+describeDeferredCount(r.plan), 0)
	if e := r.plan.Estimate; e != nil && len(e.Undo.Final) > 0 {
		s.writeHeading(w, "Irreversible")
		for _, effect := range s.foldOrdinals(e.Undo.Final) {
			s.writeWrapped(w, "  "+s.colourise(ansiRed, "!")+" "+effect, 4)
		}
	}
	if !r.plan.Lifecycle().IsNew() {
		writePlanRemoval(w, s, r.plan.Removal)
		writePlanDefaults(w, s, r.plan.Defaults)
		writePlanChanges(w, s, r.plan)
		writePlanLoadBalancers(w, s, r.plan)
	}
	r.writeSteps(w, s)
	writeDeferredSteps(w, s, r.plan)
	fmt.Fprintln(w)
	writeAssumptions(r.options, r.plan, r.restart)
}

func (r *RehearsalReport) writeSteps(w io.Writer, s Style) {
	s.writeHeading(w, "Steps")
	if !s.isLarge(r.plan) {
		_, _ = r.log.WriteTo(w) // write errors are reported when the command exits
		return
	}
	s.writeStepRows(w, r.plan, func(row stepRow) string {
		at, isDone := r.doneAt[r.plan.Steps[row.last].ID]
		if !isDone {
			return ""
		}
		return formatElapsed(at)
	})
	progress := ProgressPrinter{style: s}
	for _, e := range r.problems {
		r.printer.printLine(e, progress.formatEvent(e))
	}
}
