package fleet

import (
	"context"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// RunTiming is the duration and the downtime of a simulated run.
type RunTiming struct {
	Took   time.Duration
	Outage time.Duration // how long the database had no quorum
}

// MeasureRun runs a plan and measures its duration and downtime.
func (f *Simulator) MeasureRun(ctx context.Context, in planner.Input, plan *planner.Plan) (RunTiming, error) {
	began := f.now()
	f.mutateLocked(f.startTrackingAvailability)
	err := f.Run(ctx, in, plan, "rehearsal", func(rollout.Event) {})
	return RunTiming{Took: f.since(began), Outage: f.totalDowntime()}, err
}
