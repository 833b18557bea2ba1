package cli

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// failback restores the region that a drill evacuated, if the run failed before doing so. It returns the errors of both the run and the
// restore.
func (a drillCmd) failback(ctx context.Context, w *session.Clusters, plan *planner.Plan, region string, failed error) error {
	if failed == nil || region == "" {
		return failed
	}
	brought, err := a.bringBack(ctx, w, region, plan.Leaving())
	if err == nil && brought { // the state described by the run's error no longer applies
		if stopped, ok := errors.AsType[*rollout.Stopped](failed); ok {
			failed = stopped.Err
		}
		return failure.Advise(fmt.Errorf("%w; region %s has been restored", failed, region), "re-run the command to start a new drill")
	}
	if err == nil {
		return failed
	}
	return failure.Advise(fmt.Errorf("%w\nfailed to restore region %s: %w", failed, region, err),
		"run `quorate region restore "+region+"` to finish restoring the region")
}

func (a drillCmd) bringBack(
	ctx context.Context, w *session.Clusters, region string, replicas []regions.ReplicaID,
) (brought bool, err error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return false, err
	}
	plan := planner.BuildFailback(w.Input(observed), region, replicas)
	if err := session.Runnable(plan); err != nil || plan.Empty() {
		return false, err
	}
	fmt.Fprintf(a.err, "the drill was aborted: restoring region %s\n", region)
	w.Drilled = nil // the drill is over
	return true, a.change(ctx, change{
		consent: consent{approved: true}, plan: func(context.Context) (planned, error) { return planned{w, observed, plan}, nil },
	})
}
