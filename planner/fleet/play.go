package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Trial specifies which failure to inject, and when.
type Trial struct {
	Loss Loss
	Step string        // the step during which it happens; empty for steady state
	Away time.Duration // how long a region, zone or node stays down
	// Usual is how long the plan takes without a failure.
	Usual time.Duration
	// Replaces is the replica that the plan replaces, or zero for the plan of an apply.
	Replaces regions.ReplicaID
}

// Outcome is the result of a FailureScenario.
type Outcome struct {
	Loss Loss   `json:"loss"`
	Step string `json:"step,omitempty"` // the step that was running
	// Exposure is the lowest fault tolerance after the failure. It is nil if the database had no data yet.
	Exposure *regions.Exposure `json:"exposure,omitempty"`
	Outage   time.Duration     `json:"outage_ns"` // how long the database had no quorum
	Runs     int               `json:"runs"`      // how often the command was re-run
	Whole    time.Duration     `json:"whole_ns"`  // from the failure until the deployment matched the topology
	Late     time.Duration     `json:"late_ns"`   // the delay that the failure added
	Stuck    string            `json:"stuck,omitempty"`
}

// Worse orders outcomes, worst first: those that never converge, then by downtime, quorum margin and delay.
func (o Outcome) Worse(other Outcome) int {
	never := func(o Outcome) int { return min(len(o.Stuck), 1) }
	return cmp.Or(cmp.Compare(never(other), never(o)), cmp.Compare(other.Outage, o.Outage), cmp.Compare(o.slack(), other.slack()),
		cmp.Compare(other.Late, o.Late))
}

func (o Outcome) slack() int {
	if o.Exposure == nil {
		return 0
	}
	return o.Exposure.Slack
}

// mostRuns is more than any failure needs.
const mostRuns = 20

// play is a FailureScenario in progress.
type play struct {
	*Fleet
	Trial
	in     planner.Input
	tell   func(rollout.Event)
	began  time.Time
	struck time.Time // zero until the failure is injected
	back   time.Time
	ended  time.Time
	runs   int
}

// Lose runs a plan and injects a failure. Then it re-runs the command as an operator would, immediately and again after the recovery,
// until the deployment matches the topology.
func (f *Fleet) Lose(ctx context.Context, in planner.Input, plan *planner.Plan, t Trial, tell func(rollout.Event)) (Outcome, error) {
	p := &play{Fleet: f, Trial: t, in: in, tell: tell, began: f.now()}
	f.do(func() { f.opts.leaseTTL = leaseTTL }) // later runs must be able to acquire the lock
	var err error
	if t.Step == "" {
		f.do(p.strike)
	} else {
		r := f.process(in, plan, "rehearsal")
		r.on = func(e rollout.Event) { p.watch(r, e) }
		err = r.execute(ctx, in, plan)
	}
	if p.struck.IsZero() && ctx.Err() == nil {
		return Outcome{}, fmt.Errorf("the simulated run did not reach step %s: %w", t.Step, err)
	}
	stuck := p.repeat(ctx, err)
	return p.outcome(stuck), ctx.Err()
}

// watch forwards an event, and schedules the failure when its step starts.
func (p *play) watch(r *run, e rollout.Event) {
	p.tell(e)
	if e.Step != p.Step || !p.struck.IsZero() || e.Type != rollout.EventStepStart && e.Type != rollout.EventStepSkip {
		return
	}
	p.struck = p.now()
	moment := time.Duration(0)
	if step := r.steps[e.Step]; step.Disruptive() {
		moment = p.opts.startTime // the step's replica is down by then
	}
	p.back = p.struck.Add(moment + time.Millisecond) // a run that finishes earlier must be repeated
	p.after(moment, func() {
		p.strike()
		if p.Loss.Part == PartRunner {
			_ = r.crash()
		}
	})
}

// strike must be called with the mutex held.
func (p *play) strike() {
	p.serve()
	p.struck = p.now()
	p.back = p.struck
	p.note("simulated failure: " + p.Loss.Title() + " is down")
	p.lose(p.Loss)
	if p.Loss.lasts() {
		p.back = p.struck.Add(p.Away)
		p.after(p.Away, func() {
			p.note("simulated recovery: " + p.Loss.Title() + " is back up")
			p.giveBack(p.Loss)
		})
	}
}

func (p *play) note(message string) {
	p.tell(rollout.Event{Time: p.now(), Type: rollout.EventNote, Message: message})
}

// repeat re-runs the command until the plan is empty. If that never happens, it returns the reason.
func (p *play) repeat(ctx context.Context, failed error) (stuck string) {
	for p.runs < mostRuns && ctx.Err() == nil {
		plan := p.replan(failed)
		idle := plan.Empty() || len(plan.Refusals) > 0
		settled := !p.allUpSince.IsZero() || p.now().Sub(p.back) > p.topology.Spec.Rollout.TimeoutDuration()
		switch {
		case !idle && (failed == nil || p.runs == 0 || !p.now().Before(p.back)):
			p.runs++
			failed = p.execute(ctx, plan)
		case p.now().Before(p.back):
			p.wait(ctx, p.back.Sub(p.now()))
		case len(plan.Refusals) > 0 && settled: // an earlier refusal may be due to recovering replicas
			return plan.Refusals[0].Message
		case !p.allUpSince.IsZero():
			return ""
		case settled:
			return "some replicas did not recover"
		default:
			p.wait(ctx, p.opts.startTime)
		}
	}
	return fmt.Sprintf("the command was re-run %d times; the last error was: %v", p.runs, failed)
}

// replan plans the same command again. After a successful replacement, it plans an apply to find any remaining work.
func (p *play) replan(failed error) (plan *planner.Plan) {
	if p.Replaces != (regions.ReplicaID{}) && failed != nil {
		p.in, plan = p.Replace(p.in, p.Replaces)
		return plan
	}
	p.in = p.Observe(p.in)
	return planner.Build(p.in)
}

func (p *play) execute(ctx context.Context, plan *planner.Plan) error {
	err := p.Run(ctx, p.in, plan, fmt.Sprint("rehearsal-", p.runs), p.tell)
	p.ended = p.now()
	return err
}

func (p *play) wait(ctx context.Context, d time.Duration) {
	p.clock.Run(func() { p.clock.Wait(ctx, nil, d) })
}

func (p *play) outcome(stuck string) Outcome {
	whole := p.now()
	if stuck == "" {
		whole = latest(p.struck, p.ended, p.allUpSince)
	}
	out := Outcome{
		Loss: p.Loss, Step: p.Step, Runs: p.runs, Whole: whole.Sub(p.struck), Late: max(0, whole.Sub(p.began)-p.Usual), Stuck: stuck,
	}
	if p.service != nil {
		out.Exposure, out.Outage = &p.service.least, p.withoutQuorum()
	}
	return out
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
