package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// FailureScenario specifies which failure to inject, and when.
type FailureScenario struct {
	Loss Failure
	Step string        // the step during which it happens; empty for steady state
	Away time.Duration // how long a region, zone or node stays down
	// Offset is the time from the start of the step to the failure (see RunTrace.Offsets). If it is zero, the failure happens as soon as
	// the step has taken a replica down, or at the start of a step that takes none down.
	Offset time.Duration
	// Usual is how long the plan takes without a failure.
	Usual time.Duration
	// Replaces is the replica that the plan replaces, or zero for the plan of an apply.
	Replaces regions.ReplicaID
}

// ScenarioOutcome is the result of a FailureScenario.
type ScenarioOutcome struct {
	Loss Failure `json:"loss"`
	Step string  `json:"step,omitempty"` // the step that was running
	// FaultTolerance is the lowest fault tolerance after the failure. It is nil if the database had no data yet.
	FaultTolerance *regions.FaultTolerance `json:"exposure,omitempty"`
	Outage         time.Duration           `json:"outage_ns"` // how long the database had no quorum
	Runs           int                     `json:"runs"`      // how often the command was re-run
	RecoveryTime   time.Duration           `json:"whole_ns"`  // from the failure until the deployment matched the topology
	Late           time.Duration           `json:"late_ns"`   // the delay that the failure added
	Stuck          string                  `json:"stuck,omitempty"`
	// NoQuorumModel is set if the topology has no quorum model, so that FaultTolerance and Outage say nothing about availability.
	NoQuorumModel bool `json:"no_quorum_model,omitempty"`
}

// CompareSeverity orders outcomes, worst first: those that never converge, then by downtime, quorum margin and delay.
func (o ScenarioOutcome) CompareSeverity(other ScenarioOutcome) int {
	stuck := func(o ScenarioOutcome) int { return min(len(o.Stuck), 1) }
	return cmp.Or(cmp.Compare(stuck(other), stuck(o)), cmp.Compare(other.Outage, o.Outage), cmp.Compare(o.quorumMargin(),
		other.quorumMargin()),
		cmp.Compare(other.Late, o.Late))
}

func (o ScenarioOutcome) quorumMargin() int {
	if o.FaultTolerance == nil {
		return 0
	}
	return o.FaultTolerance.QuorumMargin
}

// maxReruns is more than any failure needs.
const maxReruns = 20

// rehearsal is a FailureScenario in progress.
type rehearsal struct {
	*Simulator
	FailureScenario
	in           planner.Input
	emit         func(rollout.Event)
	began        time.Time
	failedAt     time.Time // zero until the failure is injected
	recoversAt   time.Time
	lastRunEnded time.Time
	runs         int
}

// RunWithFailure runs a plan and injects a failure. Then it re-runs the command as an operator would, immediately and again after the
// recovery, until the deployment matches the topology.
func (f *Simulator) RunWithFailure(ctx context.Context, in planner.Input, plan *planner.Plan, t FailureScenario,
	emit func(rollout.Event),
) (ScenarioOutcome, error) {
	p := &rehearsal{Simulator: f, FailureScenario: t, in: in, emit: emit, began: f.now()}
	f.mutateLocked(func() { f.opts.leaseTTL = defaultLeaseTTL }) // later runs must be able to acquire the lock
	f.mutateLocked(f.assumeWorstPlacement)
	var err error
	if t.Step == "" {
		f.mutateLocked(p.triggerFailure)
	} else {
		r := f.newRun(in, plan, "rehearsal")
		r.onEvent = func(e rollout.Event) { p.handleEvent(r, e) }
		err = r.runEngine(ctx, in, plan)
	}
	if p.failedAt.IsZero() && ctx.Err() == nil {
		return ScenarioOutcome{}, errors.Join(fmt.Errorf("the simulated run did not reach step %s", t.Step), err)
	}
	stuck := p.rerunUntilConverged(ctx, err)
	return p.buildOutcome(stuck), ctx.Err()
}

// handleEvent forwards an event, and schedules the failure when its step starts.
func (p *rehearsal) handleEvent(r *simulatedRun, e rollout.Event) {
	p.emit(e)
	if e.Step != p.Step || !p.failedAt.IsZero() {
		return
	}
	takesDown := slices.ContainsFunc(r.steps[e.Step].Disrupts, func(id regions.ReplicaID) bool {
		member := p.database.members.byReplica(id)
		return member != nil && member.wasLive
	})
	switch {
	case e.Type == rollout.EventStepStart && p.Offset == 0 && takesDown:
		p.onDisruption = func() { p.scheduleFailure(r) }
	case startsStep(e), endsStep(e):
		p.scheduleFailure(r)
	}
}

func (p *rehearsal) scheduleFailure(r *simulatedRun) {
	p.failedAt, p.onDisruption = p.now(), nil
	p.recoversAt = p.failedAt.Add(p.Offset + time.Millisecond) // a run that finishes earlier must be repeated
	p.runAfter(p.Offset, func() {
		p.triggerFailure()
		if p.Loss.Part == DomainRunner {
			_ = r.crashProcess()
		}
	})
}

// triggerFailure must be called with the mutex held.
func (p *rehearsal) triggerFailure() {
	p.startTrackingAvailability()
	p.failedAt = p.now()
	p.recoversAt = p.failedAt
	p.emitNote("simulated failure: " + p.Loss.Title() + " is down")
	p.injectFailure(p.Loss)
	if p.Loss.needsRecovery() {
		p.recoversAt = p.failedAt.Add(p.Away)
		p.runAfter(p.Away, func() {
			p.emitNote("simulated recovery: " + p.Loss.Title() + " is back up")
			p.revertFailure(p.Loss)
		})
	}
}

func (p *rehearsal) emitNote(message string) {
	p.emit(rollout.Event{Time: p.now(), Type: rollout.EventNote, Message: message})
}

// rerunUntilConverged re-runs the command until the plan is empty. If that never happens, it returns the reason.
func (p *rehearsal) rerunUntilConverged(ctx context.Context, failed error) (stuck string) {
	for ctx.Err() == nil {
		plan := p.rebuildPlan(failed)
		idle := plan.Empty() || len(plan.Refusals) > 0
		settled := !p.allUpSince.IsZero() || p.now().Sub(p.recoversAt) > p.topology.Spec.Rollout.TimeoutDuration()
		switch {
		case !idle && p.runs == maxReruns:
			return describeEndlessReruns(plan, failed)
		case !idle && p.mayRerunNow(failed):
			p.runs++
			failed = p.runPlan(ctx, plan)
		case p.now().Before(p.recoversAt):
			p.advanceClock(ctx, p.recoversAt.Sub(p.now()))
		case len(plan.Refusals) > 0 && settled: // an earlier refusal may be due to recovering replicas
			return plan.Refusals[0].Message
		case !p.allUpSince.IsZero():
			return ""
		case settled:
			return "some replicas did not recover"
		default:
			p.advanceClock(ctx, p.opts.startTime)
		}
	}
	return ctx.Err().Error()
}

// mayRerunNow is false if a re-run has failed, and the lost replicas have not returned yet.
func (p *rehearsal) mayRerunNow(failed error) bool {
	return failed == nil || p.runs == 0 || !p.now().Before(p.recoversAt)
}

func describeEndlessReruns(plan *planner.Plan, failed error) string {
	if failed != nil {
		return fmt.Sprintf("the command was re-run %d times; the last error was: %v", maxReruns, failed)
	}
	return fmt.Sprintf("the command was re-run %d times, and succeeded, but still plans this step: %s", maxReruns, plan.Steps[0].Summary)
}

// rebuildPlan plans the same command again. After a successful replacement, it plans an apply to find any remaining work.
func (p *rehearsal) rebuildPlan(failed error) (plan *planner.Plan) {
	if p.Replaces != (regions.ReplicaID{}) && failed != nil {
		p.in, plan = p.Replace(p.in, p.Replaces)
		return plan
	}
	p.in = p.Observe(p.in)
	return planner.Build(p.in)
}

func (p *rehearsal) runPlan(ctx context.Context, plan *planner.Plan) error {
	err := p.Run(ctx, p.in, plan, fmt.Sprint("rehearsal-", p.runs), p.emit)
	p.lastRunEnded = p.now()
	return err
}

func (p *rehearsal) advanceClock(ctx context.Context, d time.Duration) {
	p.clock.Run(func() { p.clock.Wait(ctx, nil, d) })
}

func (p *rehearsal) buildOutcome(stuck string) ScenarioOutcome {
	recovered := p.now()
	if stuck == "" {
		recovered = latestTime(p.failedAt, p.lastRunEnded, p.allUpSince)
	}
	out := ScenarioOutcome{
		Loss: p.Loss, Step: p.Step, Runs: p.runs, RecoveryTime: recovered.Sub(p.failedAt), Late: max(0, recovered.Sub(p.began)-p.Usual),
		Stuck: stuck, NoQuorumModel: !p.hasQuorumModel(),
	}
	if p.availability != nil {
		out.FaultTolerance, out.Outage = new(p.availability.worstTolerance), p.totalDowntime()
	}
	return out
}

func latestTime(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
