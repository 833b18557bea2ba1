package rollout

import (
	"context"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbconfig"
)

// restartPodStep deletes a member's pod, unless the member reports that it has the fixes in its scripts and needs no other restart.
type restartPodStep struct{ configurationStep }

// isDue returns a pendingError if the member has not reported.
func (r restartPodStep) isDue(reports dbconfig.Reports) (bool, error) {
	id := r.step.Payload.Targets[0]
	at := slices.IndexFunc(reports, func(report dbconfig.Report) bool { return report.Replica == id })
	if at < 0 {
		return false, pendingError(id.String() + " to report whether it needs a restart")
	}
	own := reports[at].Restarts
	if all := reports.Restarts(); len(own) > 0 && all[0].Order < own[0].Order {
		return false, unplannedRestartError(all[0])
	}
	return reports[at].PodRestart != "" || len(own) > 0, nil
}

func (r restartPodStep) performStep(ctx context.Context) error {
	id, isDue := r.step.Payload.Targets[0], false
	prepare := func(ctx context.Context, seen clusterSnapshot) error {
		reports, err := r.compareLoaded(ctx, seen)
		if err != nil {
			return err
		}
		if isDue, err = r.isDue(reports); !isDue {
			return err
		}
		return restartReplicaStep{r.stepBase}.transferLeadership(ctx, seen)
	}
	return r.disruptionGuard().prepareAndRunWhenSafe(ctx, r.step.Disrupts, prepare, func(ctx context.Context, seen clusterSnapshot) error {
		if !isDue {
			r.emitNote(id.String() + " no longer needs this restart")
			return nil
		}
		return restartReplicaStep{r.stepBase}.deleteUnchangedPod(ctx, seen)
	})
}

func (r restartPodStep) verifyStep(ctx context.Context) error {
	ready := r.waiter().replicaWaitSpec(r.step.Payload.Targets, planner.ConditionReady, nil)
	if err := r.waiter().waitWithFreshRead(ctx, ready); err != nil {
		return err
	}
	id := r.step.Payload.Targets[0]
	return r.pollReports(ctx, func(reports dbconfig.Reports) error {
		if !slices.ContainsFunc(reports, func(report dbconfig.Report) bool { return report.Replica == id && report.PodRestart == "" }) {
			return pendingError(id.String() + " to report that it runs with the fixes in its scripts")
		}
		return nil
	})
}
