package rollout

import (
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// UpdateStrategySwitcher lets a run update one pod of a StatefulSet before those with higher ordinals.
type UpdateStrategySwitcher interface {
	// SwitchToOnDelete sets updateStrategy OnDelete, which removes the partition, and returns the new resourceVersion. The write has a
	// resourceVersion precondition. StatefulSets.SetRollout restores the strategy and the partition in one write.
	SwitchToOnDelete(ctx context.Context, cluster, pool, resourceVersion string) (string, error)
}

// restoreStrategyTimeout limits the attempt to restore the update strategy after the run was interrupted.
const restoreStrategyTimeout = 20 * time.Second

// updateOutOfOrderStep updates replicas while higher ordinals stay outdated. Under OnDelete, the controller restarts no pod, and creates
// the deleted one from the latest template. That state is as safe as a pinned partition, so the run can be killed at any point.
type updateOutOfOrderStep struct{ updateReplicaStep }

func newUpdateReplicaAction(b stepBase) stepAction {
	if !b.step.Payload.OutOfOrder {
		return updateReplicaStep{b}
	}
	return updateOutOfOrderStep{updateReplicaStep{b}}
}

func (u updateOutOfOrderStep) performStep(ctx context.Context) error {
	err := u.disruptionGuard().prepareAndRunWhenSafe(ctx, u.step.Disrupts, u.prepareDeletion, u.deleteUnderOnDelete)
	if err == nil {
		err = u.waiter().waitWithFreshRead(ctx, waitSpec{
			clusters: []string{u.step.Cluster}, timeout: u.waitTimeout(), pending: u.describePendingPods,
		})
	}
	if err == nil && u.awaitsMembership() {
		return nil
	}
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = u.run.Clock.WithTimeout(context.WithoutCancel(ctx), restoreStrategyTimeout)
		defer cancel()
	}
	if restoreErr := u.statefulSetClient().retryOnFreshStatefulSet(ctx, u.step.Payload.Pool, u.restoreStrategy); restoreErr != nil {
		return errors.Join(err, fmt.Errorf("StatefulSet %s/%s may still have updateStrategy OnDelete, which `quorate apply` reverts: %w",
			u.step.Cluster, u.step.Payload.Pool, restoreErr))
	}
	return err
}

// awaitsMembership reports whether the replica can start only once it has joined the database. The StatefulSet then keeps OnDelete, because
// the join may recreate the pod. The next write of the partition ends that.
func (u updateOutOfOrderStep) awaitsMembership() bool { return u.step.Payload.Condition == "" }

func (u updateOutOfOrderStep) verifyStep(ctx context.Context) error {
	if u.awaitsMembership() {
		return nil
	}
	return u.updateReplicaStep.verifyStep(ctx)
}

// prepareDeletion precedes the guard's final read, so that no wait separates that read from the deletion.
func (u updateOutOfOrderStep) prepareDeletion(ctx context.Context, seen clusterSnapshot) error {
	id := u.targetReplica()
	switch {
	case u.areTargetsUpdated(seen):
		return nil
	case awaitsLowerOrdinal(seen, id):
		return pendingError("the replicas below " + id.String() + " to become ready (podManagementPolicy OrderedReady)")
	}
	if prepare := u.preparationFunc(); prepare != nil {
		if err := prepare(ctx, seen); err != nil {
			return err
		}
	}
	return u.statefulSetClient().retryOnFreshStatefulSet(ctx, id.Pool, u.switchToOnDelete)
}

func (u updateOutOfOrderStep) switchToOnDelete(ctx context.Context, seen clusterSnapshot, sts *regions.StatefulSetState) error {
	switched := pendingError("the StatefulSet controller to observe updateStrategy OnDelete")
	switch {
	case sts.OnDelete && sts.ObservedGeneration < sts.Generation:
		return switched
	case sts.OnDelete:
		return nil
	}
	if err := u.journalIntent(ctx, u.step.Cluster+"/"+sts.Name+": updateStrategy RollingUpdate → OnDelete", seen); err != nil {
		return err
	}
	version, err := u.run.Strategies.SwitchToOnDelete(ctx, u.step.Cluster, sts.Name, sts.ResourceVersion)
	if err != nil {
		return fmt.Errorf("cannot switch StatefulSet %s to updateStrategy OnDelete: %w", sts.Name, err)
	}
	if err := u.journalWrite("StatefulSet/"+sts.Name, version); err != nil {
		return err
	}
	return switched
}

func (u updateOutOfOrderStep) deleteUnderOnDelete(ctx context.Context, seen clusterSnapshot) error {
	sts, err := requireStatefulSet(seen, u.step.Cluster, u.step.Payload.Pool)
	if err != nil {
		return err
	}
	if !sts.OnDelete && len(u.outdatedTargets(seen)) > 0 {
		return u.strategyRevertedError()
	}
	return u.deleteOutdatedPods(ctx, seen)
}

func (u updateOutOfOrderStep) strategyRevertedError() error {
	return stalePlanError(fmt.Sprintf("another client has reverted the update strategy of StatefulSet %s/%s. If Argo CD or Flux manages "+
		"it, suspend reconciliation", u.step.Cluster, u.step.Payload.Pool))
}

// describePendingPods waits only for the new pods to exist, which fixes their template.
func (u updateOutOfOrderStep) describePendingPods(_ context.Context, v clusterSnapshot) (missing []string, _ error) {
	for _, id := range u.step.Payload.Targets {
		switch r := v.replica(id); {
		case r.Set != nil && r.IsLive() && r.Update == replicas.Current:
		case r.Set != nil && !r.Set.OnDelete:
			return nil, u.strategyRevertedError()
		default:
			missing = append(missing, "pod "+id.String()+" to be recreated from the new pod template")
		}
	}
	return missing, nil
}

// restoreStrategy also pins the partition if another client has reverted the strategy without one.
func (u updateOutOfOrderStep) restoreStrategy(ctx context.Context, seen clusterSnapshot, sts *regions.StatefulSetState) error {
	if !sts.OnDelete && len(sts.PartitionManagers) > 0 {
		return nil
	}
	return u.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, sts.Replicas, sts.Replicas)
}
