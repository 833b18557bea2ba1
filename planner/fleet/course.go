package fleet

import (
	"context"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// Course is the duration and the downtime of a simulated run.
type Course struct {
	Took   time.Duration
	Outage time.Duration // how long the database had no quorum
}

// Course runs a plan and measures its duration and downtime.
func (f *Fleet) Course(ctx context.Context, in planner.Input, plan *planner.Plan) (Course, error) {
	began := f.now()
	f.do(f.serve)
	err := f.Run(ctx, in, plan, "rehearsal", func(rollout.Event) {})
	return Course{Took: f.since(began), Outage: f.withoutQuorum()}, err
}
