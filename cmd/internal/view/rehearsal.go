package view

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Rehearsal prints a simulated run: one line per step, with its fault tolerance.
type Rehearsal struct {
	out     io.Writer
	style   Style
	json    bool
	state   runState
	steps   map[string]planner.Step
	worst   *regions.Exposure // only tracked once the database is initialised
	soaks   time.Duration
	ended   time.Time
	inForce bool
}

// NewRehearsal returns a printer for a plan's rehearsal, and prints the simulation's assumptions.
func NewRehearsal(t Terms, plan *planner.Plan, restart time.Duration) *Rehearsal {
	r := &Rehearsal{
		out: t.Out, style: t.Style, json: t.JSON, steps: map[string]planner.Step{}, inForce: plan.Promise.InForce,
		state: newRunState(plan),
	}
	for _, s := range plan.Steps {
		r.steps[s.ID] = s
	}
	if !r.json {
		t.Style.text(t.Out, fmt.Sprintf("Simulating the plan for %s (%s). The simulation assumes that a replica restarts in %s, and "+
			"uses the topology's soak times.", plan.Deployment, count(len(plan.Clusters), "cluster", "clusters"), Briefly(restart)), 0)
		for _, note := range plan.Notes {
			t.Style.note(t.Out, note)
		}
		if p := plan.Promise; p.Guaranteed != nil {
			steady, updating := survivalClaims(p.Failure, p.WhileUpdating, p.Guaranteed)
			t.Style.note(t.Out, fmt.Sprintf("the result may be too optimistic: the simulation spreads the replicas evenly, and the "+
				"manifests do not enforce an even spread. In steady state, database %s %s. During a rollout, it %s", plan.Deployment,
				steady, updating))
		}
	}
	return r
}

// Event shows one event.
func (r *Rehearsal) Event(e rollout.Event) {
	if r.json {
		_ = json.NewEncoder(r.out).Encode(eventLine(e)) // write errors are reported when the command exits
		return
	}
	r.state.take(e)
	r.ended = e.Time
	switch e.Type {
	case rollout.EventStepDone:
		r.done(e)
	case rollout.EventStepSkip, rollout.EventStepFail, rollout.EventNote, rollout.EventFault:
		p := Progress{style: r.style}
		r.say(e, p.line(e))
	case rollout.EventStepStart, rollout.EventStepWait, rollout.EventHealth, rollout.EventRunStart, rollout.EventRunEnd:
	}
}

func (r *Rehearsal) done(e rollout.Event) {
	step := r.steps[e.Step]
	if step.Traits().Soaks {
		r.soaks += e.Elapsed
	}
	p := Progress{style: r.style}
	line := p.line(e)
	if exposure := step.Exposure; exposure != nil && (step.Disruptive() || step.Traits().Counts) && r.inForce {
		if r.worst == nil || exposure.Slack < r.worst.Slack {
			r.worst = exposure
		}
		if step.Disruptive() {
			line += r.style.paint(yellow, "; during this step the database "+exposure.String())
		} else {
			line += "; afterwards the database " + exposure.String()
		}
	}
	r.say(e, line)
}

func (r *Rehearsal) say(e rollout.Event, line string) {
	r.style.text(r.out, r.style.paint(faint, clock(r.state.elapsed(e.Time)))+"  "+line, narrationHang)
}

// End prints the run's duration, its soak time, and the lowest and final fault tolerance.
func (r *Rehearsal) End(err error) {
	var stopped *rollout.Stopped
	switch {
	case r.json, err != nil && !errors.As(err, &stopped):
		return
	case err != nil:
		r.style.text(r.out, r.style.paint(red, "The run would stop at this step")+", after "+Briefly(r.state.elapsed(r.ended))+".",
			narrationHang)
		return
	}
	text := fmt.Sprintf("%s %s in %s of simulated time", r.style.paint(green, "Rehearsal complete:"), steps(&r.state),
		Briefly(r.state.elapsed(r.ended)))
	if r.soaks > 0 {
		text += fmt.Sprintf(", including %s of soak time", Briefly(r.soaks))
	}
	r.style.text(r.out, text+".", narrationHang)
	var rows [][]string
	if r.worst != nil {
		rows = append(rows, []string{"Lowest fault tolerance:", r.worst.String()})
	}
	if r.state.health != nil && !r.state.health.Unsure {
		rows = append(rows, []string{"Final fault tolerance:", r.state.health.Exposure.String()})
	}
	r.style.table(r.out, rows)
}
