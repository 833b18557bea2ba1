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

// failBackIfAborted restores the region that a drill evacuated, if the run failed before doing so. It returns the errors of both the run
// and the restore.
func (a drillCmd) failBackIfAborted(ctx context.Context, w *session.Clusters, plan *planner.Plan, region string, runErr error) error {
	if runErr == nil || region == "" {
		return runErr
	}
	restored, err := a.restoreRegion(ctx, w, region, plan.EvacuatedReplicas())
	if err == nil && restored { // the state described by the run's error no longer applies
		if stopped, ok := errors.AsType[*rollout.StoppedError](runErr); ok {
			runErr = stopped.Err
		}
		return failure.WithHint(fmt.Errorf("%w; region %s has been restored", runErr, region), "re-run the command to start a new drill")
	}
	if err == nil {
		return runErr
	}
	return failure.WithHint(fmt.Errorf("%w\nfailed to restore region %s: %w", runErr, region, err),
		"run `quorate region restore "+region+"` to finish restoring the region")
}

func (a drillCmd) restoreRegion(ctx context.Context, w *session.Clusters, region string, ids []regions.ReplicaID) (done bool, err error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return false, err
	}
	plan := w.BuildPlan(ctx, observed, func(in planner.Input) *planner.Plan { return planner.BuildFailback(in, region, ids) })
	if err := session.CheckPlanRunnable(plan); err != nil || plan.Empty() {
		return false, err
	}
	fmt.Fprintf(a.err, "the drill was aborted: restoring region %s\n", region)
	w.Drill = nil // the drill is over
	return true, a.planAndRun(ctx, changeRequest{
		approvalOptions: approvalOptions{autoApprove: true}, buildPlan: func(context.Context) (preparedPlan,
			error,
		) {
			return preparedPlan{w, observed, plan}, nil
		},
	})
}
