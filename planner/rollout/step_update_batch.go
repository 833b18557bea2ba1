package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// updateBatchStep updates several replicas together. If the batch has become too large, it updates it in parts, each with its own guard,
// health check and soak.
type updateBatchStep struct{ updateReplicaStep }

// batchTooLargeError means that nothing was restarted.
type batchTooLargeError planner.BatchLimit

func (e batchTooLargeError) Error() string {
	return fmt.Sprintf("limiting the batch to %d, because %s", e.Size, e.Why)
}

func (u updateBatchStep) performStep(ctx context.Context) error {
	pending, size := u.step.Payload.Targets, len(u.step.Payload.Targets)
	for began := u.run.Now(); ; {
		part := u.partOfBatch(pending[:size])
		err := part.performStep(ctx)
		if tooLarge, is := errors.AsType[batchTooLargeError](err); is {
			u.emitNote(tooLarge.Error())
			size = tooLarge.Size
			continue
		}
		if errors.Is(err, errUpdateWithdrawn) && u.run.Now().Sub(began) < 2*u.waitTimeout() {
			continue
		}
		if err == nil {
			err = part.verifyStep(ctx)
		}
		if pending = pending[size:]; err != nil || len(pending) == 0 {
			return err
		}
		if err := u.checkHealthAndSoak(ctx); err != nil {
			return err
		}
		size, began = len(pending), u.run.Now()
	}
}

// verifyStep has nothing left to wait for.
func (u updateBatchStep) verifyStep(context.Context) error { return nil }

func (u updateBatchStep) partOfBatch(ids []regions.ReplicaID) stepAction {
	part := u.stepBase
	part.step.Disrupts, part.step.Payload.Targets, part.step.Summary = ids, ids, "Update "+planner.JoinOrdinals(ids)
	return newUpdateReplicaAction(part)
}

func (u updateBatchStep) checkHealthAndSoak(ctx context.Context) error {
	wait := stepBase{run: u.run, step: planner.Step{ID: u.step.ID, Kind: planner.KindSoak, Summary: u.step.Summary}}
	wait.step.Payload.Duration = u.run.Topology.Spec.Rollout.SoakDuration().String()
	if wait.healthChecker().isEnabled() {
		if err := wait.healthChecker().waitUntilHealthy(ctx); err != nil {
			return err
		}
	}
	u.run.releaseEvictionBlock(ctx)
	return soakStep{wait}.verifyStep(ctx)
}

// prepareBatch moves the leader out of the batch, and then judges the batch, so that the guard's final read follows that closely.
func (u updateReplicaStep) prepareBatch(ctx context.Context, seen clusterSnapshot) error {
	if err := u.requireUnchangedAddresses(ctx, seen); err != nil {
		return err
	}
	for _, id := range u.outdatedTargets(seen) {
		if u.run.Profile.Hooks.LeadershipTransfer == nil {
			break
		}
		if err := (leadershipTransfer{u.stepBase, id, u.step.Disrupts}).ensureNotLeader(ctx, seen); err != nil {
			return err
		}
	}
	return u.checkBatchLimit(ctx, seen)
}

func (u updateReplicaStep) checkBatchLimit(ctx context.Context, seen clusterSnapshot) error {
	in := u.plannerInput(seen)
	limit := u.newStepCheck().BatchLimit(u.newCollector().Collect(ctx, in, u.run.plan, planner.BatchEvidence(in)...))
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case limit.MustWait:
		return pendingError(limit.Why)
	case limit.Size < len(u.step.Disrupts):
		return batchTooLargeError(limit)
	}
	return nil
}

// requireUnchangedAddresses splits a batch that changes member addresses, because a member is unreachable until it has restarted with its
// new one.
func (u updateReplicaStep) requireUnchangedAddresses(ctx context.Context, seen clusterSnapshot) error {
	if !u.managesMemberAddresses() {
		return nil
	}
	list, err := u.databaseClient().execOnAnyPeer(ctx, seen, u.targetReplica(), u.run.Profile.Members.Address.Query, "")
	if err != nil {
		return pendingError("the database to list its members: " + err.Error())
	}
	for _, id := range u.step.Disrupts {
		if _, isCorrect, err := u.checkMemberAddress(seen, id, list); err != nil || !isCorrect {
			return batchTooLargeError{Size: 1, Why: "the update changes the member address of " + id.String()}
		}
	}
	return nil
}

// deleteReleasedPods restarts a batch that the partition has released. Without a feature gate, the controller would replace one pod at a
// time. If another replica has failed, or a volume is at risk, once the controller has observed the partition, it withdraws the remaining
// updates.
func (u updateReplicaStep) deleteReleasedPods(ctx context.Context) error {
	return u.statefulSetClient().retryOnFreshStatefulSet(ctx, u.step.Payload.Pool, func(ctx context.Context, own clusterSnapshot,
		sts *regions.StatefulSetState,
	) error {
		if sts.ObservedGeneration < sts.Generation { // it would recreate the pods at their old revision
			return pendingError("the StatefulSet controller to observe the latest generation of " + sts.Name)
		}
		outdated := u.outdatedTargets(own)
		if len(outdated) == 0 {
			return nil
		}
		seen, err := u.run.observeAll(ctx, u.run.activeClusters())
		others := u.run.expectedDown.filterProblems(downReplicaReasons(seen))
		for _, id := range u.step.Disrupts {
			delete(others, id)
		}
		isSafe := err == nil && len(others) == 0 && u.refuseVolumeLoss(seen, outdated) == nil
		if isSafe && sts.Partition <= outdated[len(outdated)-1].Ordinal {
			return u.deleteOutdatedPods(ctx, seen)
		}
		if err := u.statefulSetClient().setReplicasAndPartition(ctx, own, sts, sts.Replicas, outdated[0].Ordinal+1); err != nil {
			return err
		}
		return fmt.Errorf("%w, because another replica or a cluster has failed, or a volume is at risk", errUpdateWithdrawn)
	})
}

// outdatedTargets returns the targets whose pods exist and do not run the latest template, highest first.
func (u updateReplicaStep) outdatedTargets(v clusterSnapshot) []regions.ReplicaID {
	return lists.Filter(u.step.Payload.Targets, func(id regions.ReplicaID) bool {
		r := v.replica(id)
		return r.IsLive() && r.Set != nil && r.Pod.Revision != r.Set.UpdateRevision
	})
}

// deleteOutdatedPods deletes the targets' pods concurrently, so that all deletions follow the guard's read closely.
func (u updateReplicaStep) deleteOutdatedPods(ctx context.Context, seen clusterSnapshot) error {
	sts, err := requireStatefulSet(seen, u.step.Cluster, u.step.Payload.Pool)
	outdated := u.outdatedTargets(seen)
	if err != nil || len(outdated) == 0 {
		return err
	}
	if err := u.refuseVolumeLoss(seen, outdated); err != nil {
		return err
	}
	if err := u.run.checkTemplateUnchanged(u.step.Cluster, sts); err != nil {
		return err
	}
	if err := u.journalIntent(ctx, u.step.Summary, seen); err != nil {
		return err
	}
	group, errs := u.run.Clock.Group(), make([]error, len(outdated))
	for i, id := range outdated {
		group.Go(func() error { errs[i] = u.statefulSetClient().deletePod(ctx, *seen.replica(id).Pod); return nil })
	}
	_ = group.Wait() // errors are in errs
	return cmp.Or(errs...)
}
