package simulator

import (
	"context"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// RunTiming is the duration and the downtime of a simulated run.
type RunTiming struct {
	Took   time.Duration
	Outage time.Duration // how long the database had no quorum
	// NoQuorumModel is set if the topology has no quorum model, so that Outage says nothing.
	NoQuorumModel bool
}

// RunTrace is what the simulator observed during a run without a failure.
type RunTrace struct {
	RunTiming
	// Lowest and Final are the fault tolerance during and after the run. Each is nil if the database had no data yet.
	Lowest, Final *regions.FaultTolerance
	// Offsets has, by step ID, the values of FailureScenario.Offset among which a failure has its worst effect. Until the next member
	// stops, joins or leaves, an earlier failure overlaps more of the step's disruption, and a later one wastes more of its progress.
	// They are therefore the start of the step, each such change, and the end of a step that takes at least a second.
	Offsets map[string][]time.Duration
}

// MeasureRun runs a plan and measures its duration and downtime.
func (f *Simulator) MeasureRun(ctx context.Context, in planner.Input, plan *planner.Plan) (RunTiming, error) {
	trace, err := f.TraceRun(ctx, in, plan, func(rollout.Event) {})
	return trace.RunTiming, err
}

// TraceRun is MeasureRun with more results. emit receives every event.
func (f *Simulator) TraceRun(ctx context.Context, in planner.Input, plan *planner.Plan, emit func(rollout.Event)) (RunTrace, error) {
	trace, began, running := RunTrace{Offsets: map[string][]time.Duration{}}, f.now(), map[string]time.Time{}
	record := func(step string, offset time.Duration) {
		if !slices.Contains(trace.Offsets[step], offset) {
			trace.Offsets[step] = append(trace.Offsets[step], offset)
		}
	}
	f.mutateLocked(func() {
		f.assumeWorstPlacement()
		f.startTrackingAvailability()
		f.onDisruption = func() {
			for step, start := range running {
				record(step, f.since(start)+time.Nanosecond)
			}
		}
	})
	err := f.Run(ctx, in, plan, "rehearsal", func(e rollout.Event) {
		emit(e)
		if start, found := running[e.Step]; found && endsStep(e) {
			if delete(running, e.Step); f.since(start) >= time.Second {
				record(e.Step, f.since(start)-time.Millisecond)
			}
		} else if e.Type == rollout.EventStepStart {
			running[e.Step] = f.now()
		}
		if startsStep(e) {
			record(e.Step, time.Nanosecond)
		}
	})
	f.mutateLocked(func() {
		f.onDisruption = nil
		trace.RunTiming = RunTiming{Took: f.since(began), Outage: f.totalDowntime(), NoQuorumModel: !f.hasQuorumModel()}
		if f.availability != nil {
			trace.Lowest = new(f.availability.worstTolerance)
		}
		if selectCurrentDatabase(f); f.database.initialised {
			trace.Final = new(f.actualFaultTolerance())
		}
	})
	return trace, err
}

func startsStep(e rollout.Event) bool {
	return e.Type == rollout.EventStepStart || e.Type == rollout.EventStepSkip
}

func endsStep(e rollout.Event) bool {
	return e.Type == rollout.EventStepDone || e.Type == rollout.EventStepFail || e.Type == rollout.EventStepSkip
}
