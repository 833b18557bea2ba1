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

// Trial is what is lost, and when.
type Trial struct {
	Loss Loss
	Step string        // the step under way then; empty: none is
	Away time.Duration // how long a region, a zone or a node is lost
	// Usual is how long the plan takes without a loss.
	Usual time.Duration
	// Replaces is the replica that the plan replaces; zero: it is the plan of an apply.
	Replaces regions.ReplicaID
}

// Outcome is how a loss ended.
type Outcome struct {
	Loss Loss   `json:"loss"`
	Step string `json:"step,omitempty"` // the step that was under way
	// Exposure is what could still fail at the worst moment from then on; absent if the database had no data yet.
	Exposure *regions.Exposure `json:"exposure,omitempty"`
	Outage   time.Duration     `json:"outage_ns"` // how long the database had no quorum
	Runs     int               `json:"runs"`      // how often the command was started afterwards
	Whole    time.Duration     `json:"whole_ns"`  // from the loss until everything was as the topology wants it
	Late     time.Duration     `json:"late_ns"`   // how much later than without the loss
	Stuck    string            `json:"stuck,omitempty"`
}

// Worse orders outcomes, the worst first: those that never end, then by how long there was no quorum, by how little
// could still fail, and by how late all was well.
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

// mostRuns is more than any loss needs.
const mostRuns = 20

// play is a trial under way.
type play struct {
	*Fleet
	Trial
	in     planner.Input
	tell   func(rollout.Event)
	began  time.Time
	struck time.Time // zero: not yet
	back   time.Time // when it will be back
	ended  time.Time // the last run
	runs   int
}

// Lose runs a plan and loses something meanwhile. Then it does what an operator would: it starts the same command
// again, at once and when what was lost is back, until everything is as the topology wants it.
func (f *Fleet) Lose(ctx context.Context, in planner.Input, plan *planner.Plan, t Trial, tell func(rollout.Event)) (Outcome, error) {
	p := &play{Fleet: f, Trial: t, in: in, tell: tell, began: f.now()}
	f.do(func() { f.opts.leaseTTL = leaseTTL }) // others want the lock now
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

// watch passes events on, and causes the loss once its step begins.
func (p *play) watch(r *run, e rollout.Event) {
	p.tell(e)
	if e.Step != p.Step || !p.struck.IsZero() || e.Type != rollout.EventStepStart && e.Type != rollout.EventStepSkip {
		return
	}
	p.struck = p.now()
	moment := time.Duration(0)
	if step := r.steps[e.Step]; step.Disruptive() {
		moment = p.opts.startTime // its replica is away by then
	}
	p.back = p.struck.Add(moment + time.Millisecond) // if the run ends before that, it has to be repeated
	p.after(moment, func() {
		p.strike()
		if p.Loss.Part == PartRunner {
			_ = r.crash()
		}
	})
}

// strike causes the loss. It runs under the lock.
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

// repeat starts the command again until there is nothing left to do. If that never happens, it returns why.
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
		case len(plan.Refusals) > 0 && settled: // until then it may only be refused for replicas that are coming back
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

// replan plans the same command again. After a replacement that has ended well, an apply tells whether anything is left to do.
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
