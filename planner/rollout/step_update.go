package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// updateReplicaStep updates its targets, usually one, by lowering their pool's partition to the lowest ordinal.
type updateReplicaStep struct{ stepBase }

func (u updateReplicaStep) targetReplica() regions.ReplicaID { return u.step.Payload.Targets[0] }

func (u updateReplicaStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := u.run.observeAll(ctx, []string{u.step.Cluster})
	if err != nil {
		return false, ""
	}
	state := v.states[u.step.Cluster]
	sts := planner.FindStatefulSet(state, u.step.Payload.Pool)
	if sts == nil || slices.ContainsFunc(u.step.Payload.Targets, func(id regions.ReplicaID) bool {
		return describeRevisionMismatch(state, id) != "" || planner.ReadinessBlocker(state, id, planner.ConditionReady) != ""
	}) {
		return false, ""
	}
	if len(u.dnsChecker().describePendingRecords(ctx, v, u.step.Payload.Targets)) > 0 {
		return false, ""
	}
	return true, planner.JoinOrdinals(u.step.Payload.Targets) + " already runs revision " + sts.UpdateRevision
}

func (u updateReplicaStep) performStep(ctx context.Context) error {
	err := u.disruptionGuard().prepareAndRunWhenSafe(ctx, u.step.Disrupts, u.preparationFunc(), func(ctx context.Context,
		seen clusterSnapshot,
	) error {
		sts, err := requireStatefulSet(seen, u.step.Cluster, u.step.Payload.Pool)
		if err != nil {
			return err
		}
		state := seen.states[u.step.Cluster]
		if u.areTargetsUpdated(seen) {
			return nil // already updated; verifyStep waits for the replica
		}
		if sts.ObservedGeneration < sts.Generation {
			return ErrConflict // its update revision is stale
		}
		partition, err := u.partitionForTarget(state, sts)
		if err != nil {
			return err
		}
		return u.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, sts.Replicas, partition)
	})
	if err != nil || !u.step.IsBatch() {
		return err
	}
	return u.deleteReleasedPods(ctx)
}

func (u updateReplicaStep) areTargetsUpdated(v clusterSnapshot) bool {
	return !slices.ContainsFunc(u.step.Payload.Targets, func(id regions.ReplicaID) bool {
		return describeRevisionMismatch(v.states[id.Cluster], id) != ""
	})
}

// preparationFunc returns the function that transfers leadership and updates member addresses before the target is taken down. It returns
// nil if neither applies, or the database is not initialised.
func (u updateReplicaStep) preparationFunc() func(context.Context, clusterSnapshot) error {
	if u.step.IsBatch() {
		return u.prepareBatch
	}
	if u.run.Profile.Hooks.LeadershipTransfer == nil && !u.managesMemberAddresses() || u.skips(disruption.MoveLeader) {
		return nil
	}
	return func(ctx context.Context, seen clusterSnapshot) error {
		if u.disruptionGuard().updatesCrashingReplica(seen, u.step.Disrupts) {
			return nil // the database cannot respond
		}
		if updated := describeRevisionMismatch(seen.states[u.targetReplica().Cluster],
			u.targetReplica()) == ""; u.run.Profile.Hooks.LeadershipTransfer != nil && !updated {
			if err := (leadershipTransfer{stepBase: u.stepBase, target: u.targetReplica()}).ensureNotLeader(ctx, seen); err != nil {
				return err
			}
		}
		return u.prepareMemberAddress(ctx, seen, u.targetReplica())
	}
}

// partitionForTarget returns a partition at which the controller replaces only the targets: the current one if it qualifies, otherwise the
// lowest target's ordinal.
func (u updateReplicaStep) partitionForTarget(state regions.ClusterState, sts *regions.StatefulSetState) (int, error) {
	target := u.step.Payload.Targets[len(u.step.Payload.Targets)-1]
	partition := min(sts.Partition, target.Ordinal)
	for ordinal := partition; ordinal < sts.Replicas; ordinal++ {
		id := regions.ReplicaID{Cluster: target.Cluster, Pool: target.Pool, Ordinal: ordinal}
		pod := planner.FindPod(state, id)
		switch {
		case pod == nil || pod.Revision == sts.UpdateRevision || slices.Contains(u.step.Payload.Targets, id):
		case ordinal > target.Ordinal && u.step.Payload.ReadReplica && !pod.IsUp(): // nothing is lost if its controller replaces it
		case ordinal > target.Ordinal:
			return 0, stalePlanError(fmt.Sprintf("cannot update only %s: pod %s has a higher ordinal and is also outdated, so the "+
				"StatefulSet "+
				"controller would restart that pod first", target, id))
		default:
			partition = target.Ordinal // keeps this pod pinned
		}
	}
	return partition, nil
}

// verifyStep starts the step again if deleteStuckPod has withdrawn the update.
func (u updateReplicaStep) verifyStep(ctx context.Context) error {
	for began := u.run.Now(); ; {
		err := u.waitUntilUpdated(ctx)
		if !errors.Is(err, errUpdateWithdrawn) || u.run.Now().Sub(began) > 2*u.waitTimeout() {
			return err
		}
		if err := u.performStep(ctx); err != nil {
			return err
		}
	}
}

func (u updateReplicaStep) waitUntilUpdated(ctx context.Context) error {
	until := u.waiter().replicaWaitSpec(u.step.Payload.Targets, u.step.Payload.Condition, describeRevisionMismatch)
	updated := until.pending
	until.pending = func(ctx context.Context, v clusterSnapshot) ([]string, error) {
		if u.isUpdateStuck(v) {
			if err := u.deleteStuckPod(ctx); err != nil {
				return pendingIfRetryable(err, u.step.Cluster)
			}
		}
		if u.updatesWithoutQuorum() && awaitsLowerOrdinal(v, u.targetReplica()) &&
			planner.FindPod(v.states[u.step.Cluster], u.targetReplica()) == nil {
			return nil, nil // a later step updates the pod that it waits for
		}
		return updated(ctx, v)
	}
	if err := u.waiter().waitWithFreshRead(ctx, until); err != nil || u.updatesWithoutQuorum() {
		return err
	}
	return u.syncUpdatedMemberAddresses(ctx)
}

// isUpdateStuck reports whether the controller has observed that it may replace the target's pod, but the pod is outdated and not ready.
// Some controllers wait for such a pod to become ready first, which may never happen: with OrderedReady (kubernetes/kubernetes#67250),
// and with any policy in Kubernetes 1.35.0 to 1.35.3, or wherever MaxUnavailableStatefulSet is on before 1.37
// (kubernetes/kubernetes#137409). It also keeps a ready pod while another is not ready, which a repair cannot wait for.
func (u updateReplicaStep) isUpdateStuck(v clusterSnapshot) bool {
	r := v.replica(u.targetReplica())
	return r.IsLive() && r.Update != replicas.Current && r.Set.ObservedGeneration >= r.Set.Generation && r.Set.Partition <= r.ID.Ordinal &&
		(!r.IsUp() || u.step.Payload.Repairs || u.awaitsOtherReadReplica(v.states[u.step.Cluster]))
}

func (u updateReplicaStep) awaitsOtherReadReplica(state regions.ClusterState) bool {
	return u.step.Payload.ReadReplica && slices.ContainsFunc(planner.ExpectedReplicas(state), func(id regions.ReplicaID) bool {
		r := replicas.Of(state, id)
		return r.Role == replicas.ReadReplica && !r.IsUp()
	})
}

// deleteStuckPod decides on a fresh read. A watched state may predate the lower partition, without which the controller would recreate
// the pod at its old revision. An unready replica may still serve, and have become the leader, or necessary, since the step's checks.
func (u updateReplicaStep) deleteStuckPod(ctx context.Context) error {
	fresh, err := u.run.observeAll(ctx, []string{u.step.Cluster})
	if err == nil && u.isUpdateStuck(fresh) && !u.step.Payload.ReadReplica {
		if fresh, err = u.disruptionGuard().checkAgain(ctx, u.step.Disrupts, u.preparationFunc()); err != nil {
			return u.withdrawUpdate(ctx, err)
		}
	}
	if err != nil || !u.isUpdateStuck(fresh) {
		return err
	}
	state := fresh.states[u.step.Cluster]
	sts := planner.FindStatefulSet(state, u.targetReplica().Pool)
	if err := u.refuseVolumeLoss(fresh, u.step.Payload.Targets); err != nil {
		if sts.OnDelete {
			return err
		}
		return u.withdrawUpdate(ctx, err) // the controller could still replace the pod
	}
	if err := u.run.checkTemplateUnchanged(u.step.Cluster, sts); err != nil {
		return err
	}
	return u.statefulSetClient().deletePod(ctx, *planner.FindPod(state, u.targetReplica()))
}

var errUpdateWithdrawn = errors.New("the replica was not updated")

// withdrawUpdate raises the partition above the stuck pod, which would otherwise count as about to restart, and block the repair of other
// replicas. It returns nil if the controller has replaced the pod meanwhile.
func (u updateReplicaStep) withdrawUpdate(ctx context.Context, cause error) error {
	fresh, err := u.run.observeAll(ctx, []string{u.step.Cluster})
	if err != nil || !u.isUpdateStuck(fresh) {
		return err
	}
	sts := planner.FindStatefulSet(fresh.states[u.step.Cluster], u.targetReplica().Pool)
	if sts.OnDelete { // a partition would let the controller replace the higher ordinals
		return pendingError(cause.Error())
	}
	if err := u.statefulSetClient().setReplicasAndPartition(ctx, fresh, sts, sts.Replicas, u.targetReplica().Ordinal+1); err != nil {
		return err
	}
	return fmt.Errorf("%w: %s", errUpdateWithdrawn, cause.Error()) // a pendingError must not be retried with the partition raised
}

// describeRevisionMismatch returns "" if the replica's pod is at its StatefulSet's update revision.
func describeRevisionMismatch(state regions.ClusterState, id regions.ReplicaID) string {
	sts, pod := planner.FindStatefulSet(state, id.Pool), planner.FindPod(state, id)
	switch {
	case sts == nil || pod == nil:
		return id.String() + ": pod does not exist yet"
	case sts.ObservedGeneration < sts.Generation:
		return id.String() + ": the StatefulSet controller has not observed the new pod template yet"
	case pod.Revision != sts.UpdateRevision:
		return fmt.Sprintf("%s: pod is at revision %s, expected %s", id, pod.Revision, sts.UpdateRevision)
	}
	return ""
}

// recreatePodsStep deletes pods that are not serving, so that the controller recreates them. A pod that has recovered is left alone,
// unless it is ready without a database to serve.
type recreatePodsStep struct{ stepBase }

func (r recreatePodsStep) performStep(ctx context.Context) error {
	if err := r.databaseClient().requireNotInstalled(ctx); err != nil {
		return err
	}
	return r.disruptionGuard().runWhenSafe(ctx, r.step.Disrupts, func(ctx context.Context, seen clusterSnapshot) error {
		if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
			return err
		}
		state := seen.states[r.step.Cluster]
		for _, id := range r.step.Payload.Targets {
			pod := planner.FindPod(state, id)
			if !seen.replica(id).IsLive() || describeRevisionMismatch(state, id) == "" || pod.IsUp() && r.databaseClient().hasData(seen) {
				continue
			}
			if err := r.run.checkTemplateUnchanged(r.step.Cluster, planner.FindStatefulSet(state, id.Pool)); err != nil {
				return err
			}
			if err := r.statefulSetClient().deletePod(ctx, *pod); err != nil {
				return err
			}
		}
		return nil
	})
}

func (r recreatePodsStep) verifyStep(ctx context.Context) error {
	check := func(state regions.ClusterState, id regions.ReplicaID) string {
		if !r.run.plan.Lifecycle().IsNew() {
			return ""
		}
		return describeRevisionMismatch(state, id)
	}
	if err := r.waiter().waitWithFreshRead(ctx, r.waiter().replicaWaitSpec(r.step.Payload.Targets, r.step.Payload.Condition,
		check)); err != nil {
		return err
	}
	return r.syncUpdatedMemberAddresses(ctx)
}
