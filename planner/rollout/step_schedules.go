package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// scheduleTokensStep issues the tokens of a cluster's schedules and monitor.
type scheduleTokensStep struct{ stepBase }

func (s scheduleTokensStep) performStep(ctx context.Context) error {
	return s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		if err := s.journalIntent(ctx, s.step.Summary, seen); err != nil {
			return err
		}
		if err := s.run.Webhooks.IssueScheduleTokens(ctx, s.step.Cluster, s.step.Payload.Tasks, s.step.Payload.Peers); err != nil {
			return err
		}
		return s.journalWrite("the Secrets in namespace "+schedules.Namespace(s.run.plan.Deployment), "")
	})
}

// recordLeaderMove tells later Jobs who has moved the leader, so that they neither undo a user's switchover nor repeat their own too soon.
// Only a Job's own move depends on the record.
func (s switchoverStep) recordLeaderMove(ctx context.Context, seen clusterSnapshot, target regions.ReplicaID) error {
	t, chosen := s.run.Topology, ""
	if region := t.RegionOf(target.Cluster); s.isManual() && t.LeaderPreference(region) > 0 {
		chosen = region
	}
	for _, state := range seen.sortedStates() {
		if !s.step.Payload.IsScheduled && state.Stored.Schedules.ChosenLeaderRegion == chosen || !state.Stored.Exists {
			continue
		}
		err := s.journalIntent(ctx, "record the move of the leader in "+state.Cluster, seen)
		if err == nil {
			err = s.run.State.Update(ctx, state.Cluster, func(r *regions.StateConfigMap) error {
				if r.Schedules.ChosenLeaderRegion = chosen; s.step.Payload.IsScheduled {
					r.Schedules.LeaderReturns = append(planner.RecentLeaderReturns(r.Schedules, s.run.Now()), s.run.Now().UTC())
				}
				return nil
			})
		}
		if err != nil && s.step.Payload.IsScheduled {
			return fmt.Errorf("cannot record the move of the leader in %s: %w", state.Cluster, err)
		} else if err != nil {
			s.emitNote(fmt.Sprintf("cannot record the move of the leader in %s, so a Job may undo it: %v", state.Cluster, err))
		}
	}
	return nil
}

// isManual reports whether the user has asked for this transfer.
func (s switchoverStep) isManual() bool {
	return s.step.Payload.IsRequested && !s.step.Payload.IsScheduled
}

// splitScheduleRemains separates the objects that deleteScheduleRemains must delete after the others.
func splitScheduleRemains(deployment string, refs []regions.ObjectRef) (others, remains []regions.ObjectRef) {
	remains = lists.Filter(refs, func(ref regions.ObjectRef) bool {
		return schedules.IsNamespace(deployment, ref) || schedules.NeedsAdministrator(deployment, ref)
	})
	return lists.Difference(refs, remains), remains
}

// deleteScheduleRemains deletes the namespaces and cluster-scoped objects of removed schedules. Without their ServiceAccounts these grant
// nothing, so a role that may not delete them only gets a note.
func (b stepBase) deleteScheduleRemains(ctx context.Context, refs []regions.ObjectRef) error {
	for _, ref := range refs {
		if err := b.deleteManagedObject(ctx, ref); errors.Is(err, ErrDenied) {
			b.emitNote(fmt.Sprintf("%s in %s is no longer needed, but only an administrator can delete it", ref, b.step.Cluster))
		} else if err != nil {
			return err
		}
	}
	return nil
}
