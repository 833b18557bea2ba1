package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/regions"
)

// requiresArchive wraps an action's constructor so that it returns nil if the profile has no archive.
func requiresArchive(action func(stepBase) stepAction) func(stepBase) stepAction {
	return func(b stepBase) stepAction {
		if b.run.Profile.Archive == nil || b.step.Payload.Archive == nil {
			return nil
		}
		return action(b)
	}
}

// runArchiveJob runs the step's job in a replica. It waits for as long as the job advances.
func (b stepBase) runArchiveJob(ctx context.Context, id regions.ReplicaID) (result archive.Point, err error) {
	db, request, progress, advanced := b.databaseClient(), *b.step.Payload.Archive, int64(-1), false
	request.ID = b.run.Run
	spec := waitSpec{
		timeout: b.waitTimeout(), pollInterval: dbclient.JobPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			job, err := db.client().PollJob(ctx, b.run.Profile, dbclient.Pod{ID: id, Host: db.advertisedHost(id)}, request)
			switch {
			case errors.As(err, new(*dbclient.JobError)):
				return nil, err
			case err != nil: // the job does not depend on the connection
				return []string{id.String() + " (retrying after an error: " + texts.SafeLine(err.Error()) + ")"}, nil
			case job.State == archive.Done:
				result = job.Result
				return nil, nil
			}
			advanced, progress = advanced || progress >= 0 && job.Progress != progress, job.Progress
			return []string{id.String() + ": " + job.Message}, nil
		},
	}
	err = b.pollWhileAdvancing(ctx, spec, &advanced)
	if failed, is := errors.AsType[*dbclient.JobError](err); is && failed.Code != "" {
		return result, &CheckError{Refusals: []planner.Refusal{{
			Code: failed.Code, Cluster: id.Cluster, Step: b.step.ID, Message: failed.Message, Hint: archive.Hint(failed.Code),
		}}}
	} else if err != nil {
		return result, fmt.Errorf("the %s job in %s did not finish: %w", request.Operation, id, err)
	}
	return result, b.journalWrite("database", "")
}

// pollWhileAdvancing repeats a wait that has timed out, if its pending function has set advanced during that wait.
func (b stepBase) pollWhileAdvancing(ctx context.Context, spec waitSpec, advanced *bool) error {
	for {
		*advanced = false
		if err := b.waiter().pollUntil(ctx, spec); !*advanced || !errors.As(err, new(waitTimeoutError)) {
			return err
		}
	}
}

// initialiseFromJob runs a job that creates the database, and states the point that it has reached.
func (b stepBase) initialiseFromJob(ctx context.Context, id regions.ReplicaID) error {
	point, err := b.runArchiveJob(ctx, id)
	if err == nil {
		b.emitNote(strings.Join(append([]string{"restored " + point.String()}, point.Remarks()...), "; "))
	}
	return err
}

// backupStep takes a backup on the primary.
type backupStep struct{ stepBase }

func (s backupStep) performStep(ctx context.Context) error {
	var primary regions.ReplicaID
	err := s.waiter().pollUntil(ctx, waitSpec{
		timeout: s.waitTimeout(), pollInterval: configurationPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := s.run.observeAll(ctx, s.run.activeClusters())
			if err != nil {
				return nil, err
			}
			reports, err := s.databaseClient().client().ArchiveReports(ctx, s.run.Profile, seen.sortedStates(),
				archive.Request{Operation: archive.Status})
			for _, r := range reports {
				if r.Problem != "" { // it could not archive after a failover
					return []string{r.Replica.String() + ": " + texts.SafeLine(r.Problem)}, nil
				}
			}
			found := reports.Primary("")
			switch {
			case err != nil:
				return []string{"the replicas to report their archive (" + texts.SafeLine(err.Error()) + ")"}, nil
			case found == nil:
				return []string{"a primary"}, nil
			}
			primary = found.Replica
			return nil, s.journalIntent(ctx, s.step.Summary, seen)
		},
	})
	if err == nil {
		_, err = s.runArchiveJob(ctx, primary)
	}
	if err != nil && !errors.Is(err, ErrStopped) {
		return hintedError{err, "the database runs, but has no backup. Check spec.archive and its Secret, then run `quorate apply`"}
	}
	return err
}

// promoteStep initialises the database in the survivor whose volume the staging step has chosen. With a target, which is promoted
// already, the job only applies the user's options.
type promoteStep struct{ stepBase }

func (s promoteStep) performStep(ctx context.Context) error {
	var from regions.ReplicaID
	err := s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		if from = (regions.ReplicaID{}); len(s.step.Payload.Targets) > 0 {
			from = s.step.Payload.Targets[0]
			return s.journalIntent(ctx, s.step.Summary, seen)
		}
		for _, state := range seen.sortedStates() {
			record := state.Stored.Restore
			if !isRecordOf(s.run.plan.Recovery, record) || record.Data == nil || from.Cluster != "" && from != record.Data.From {
				return stalePlanError("the state ConfigMap in " + state.Cluster + " no longer records this recovery")
			}
			from = record.Data.From
		}
		if blocker := planner.ReadinessBlocker(seen.states[from.Cluster], from, planner.ConditionRunning); blocker != "" {
			return pendingError(blocker)
		}
		return s.journalIntent(ctx, s.step.Summary, seen)
	})
	if err != nil {
		return err
	}
	return s.initialiseFromJob(ctx, from)
}

// queryRestoreGap returns nil unless this run finishes a restore that has ended at a gap.
func (x *planExecution) queryRestoreGap(ctx context.Context) (*archive.GapError, error) {
	if x.Profile.Archive == nil || !x.plan.RestoresArchive() && !x.finishesFirstRun(ctx) {
		return nil, nil
	}
	origin, err := stepBase{run: x}.databaseClient().client().Origin(ctx, x.Profile)
	if origin == nil || !origin.StoppedAtGap {
		return nil, err
	}
	return &archive.GapError{Point: *origin}, nil
}

// finishesFirstRun reports whether this run takes the first backup of a deployment whose earlier runs have all stopped. One of them may
// have been a restore.
func (x *planExecution) finishesFirstRun(ctx context.Context) bool {
	if !x.plan.TakesFirstBackup() || x.plan.Lifecycle().IsNew() {
		return false
	}
	earlier := lists.FlatMap(x.observeReachable(ctx, x.activeClusters()).sortedStates(), func(s regions.ClusterState) []regions.RunRecord {
		runs, _ := s.Stored.Runs.List() // an unreadable history has no runs
		return lists.Filter(runs, func(r regions.RunRecord) bool { return r.ID != x.Run })
	})
	return len(earlier) > 0 && !slices.ContainsFunc(earlier, func(r regions.RunRecord) bool { return r.Outcome == regions.OutcomeDone })
}
