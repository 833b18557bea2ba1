package rollout

import (
	"context"
	"errors"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recheckPlanUnderLock repeats all safety checks before the first step, because another run may have finished since the plan was built.
func (x *planExecution) recheckPlanUnderLock(ctx context.Context) error {
	step := stepBase{run: x, step: planner.Step{ID: "recheck", Summary: "Repeat the safety checks under the deployment lock"}}
	err := x.checkOwnerUnderLock(ctx)
	if err == nil {
		err = step.recheckPlan(ctx, true)
	}
	if refused, ok := errors.AsType[*CheckError](err); ok {
		refused.Unchanged = !x.plan.HasStep(func(t planner.Traits) bool { return t.First })
	}
	return err
}

// recheckBeforeIrreversibleStep repeats all safety checks, because the earlier steps may have taken hours. Finalizing an upgrade also
// waits for a pause to end, because the user may be considering a rollback.
func (b stepBase) recheckBeforeIrreversibleStep(ctx context.Context) error {
	if !b.run.plan.IsCheckedAgainByReplanning(b.step) {
		return nil
	}
	if b.step.Traits().HistoryChange == regions.ChangeFinalized {
		if err := b.recoveryGuard().waitForApproval(ctx, nil); err != nil {
			return err
		}
	}
	if !b.run.hasProgressed.Load() {
		return nil
	}
	return b.recheckPlan(ctx, false)
}

// recheckPlan builds the plan again from the live state, and fails if it is refused or no longer fits the approved one. The run
// continues with the approved plan, so it performs no step that the user has not seen.
func (b stepBase) recheckPlan(ctx context.Context, beforeFirstStep bool) error {
	if !b.run.plan.IsRecheckedUnderLock() {
		return nil
	}
	var lastBuilt time.Time
	var missing []string
	return b.waiter().pollUntil(ctx, waitSpec{
		clusters: b.run.activeClusters(), timeout: max(b.waitTimeout(), 2*checkRetryWindow), pollInterval: guardPollInterval,
		interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) (_ []string, err error) {
			if len(missing) > 0 && b.run.Now().Sub(lastBuilt) < guardPollInterval {
				return missing, nil // every watch event ends up here
			}
			lastBuilt = b.run.Now()
			b.run.hasProgressed.Store(false)
			missing, err = b.compareWithFreshPlan(ctx, beforeFirstStep)
			return missing, err
		},
	})
}

func (b stepBase) compareWithFreshPlan(ctx context.Context, beforeFirstStep bool) ([]string, error) {
	fresh, err := b.run.Planner.Replan(ctx, b.run.plan)
	if err != nil && ctx.Err() != nil {
		return nil, err
	}
	if err != nil {
		return b.retryOrStop(planner.UnobservedResult(err.Error()))
	}
	if lost := lists.Difference(fresh.UnreachableClusters(), b.run.plan.UnreachableClusters()); len(lost) > 0 {
		if _, err := b.run.observeAll(ctx, b.run.activeClusters()); err != nil {
			return nil, err
		}
		at := slices.IndexFunc(fresh.Clusters, func(c planner.ClusterView) bool { return c.Name == lost[0] })
		return b.retryOrStop(planner.UnobservedResult(lost[0] + ": " + fresh.Clusters[at].Error))
	}
	result := planner.CompareWithApproved(b.run.plan, fresh, beforeFirstStep)
	if beforeFirstStep && len(result.Refusals) > 0 && !fresh.HasOnlyTransientRefusals() {
		b.run.recordHealthCheck(false)
		return nil, &CheckError{Refusals: result.Refusals}
	}
	return b.retryOrStop(result) // later, a replica may still be recovering from the run's own steps
}
