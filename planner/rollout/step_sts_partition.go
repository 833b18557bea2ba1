package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// setPartitionStep moves a partition without restarting a serving replica. It raises the partition to pin all pods, or lowers it so that
// down replicas get the new template.
type setPartitionStep struct{ stepBase }

func (h setPartitionStep) performStep(ctx context.Context) error {
	if h.run.plan.Lifecycle().IsNew() {
		return h.setPartitionBeforeInit(ctx)
	}
	unpinned, err := h.findUnpinnedDownReplica(ctx)
	switch {
	case err != nil:
		return err
	case unpinned == nil:
		return h.statefulSetClient().retryOnFreshStatefulSet(ctx, h.step.Payload.Pool, h.pinAllReplicas)
	}
	return h.disruptionGuard().runWhenSafe(ctx, []regions.ReplicaID{*unpinned}, func(ctx context.Context, seen clusterSnapshot) error {
		sts, err := requireStatefulSet(seen, h.step.Cluster, h.step.Payload.Pool)
		if err != nil {
			return err
		}
		if pod := planner.FindPod(seen.states[h.step.Cluster], *unpinned); pod != nil && pod.IsUp() {
			return nil // it has recovered, so a regular update step handles it
		}
		return h.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, sts.Replicas, *h.step.Payload.Partition)
	})
}

// findUnpinnedDownReplica returns the replica that the controller would replace at the planned partition, if it is down. A partition that
// would expose a serving replica was planned as a pin, when the StatefulSet was smaller.
func (h setPartitionStep) findUnpinnedDownReplica(ctx context.Context) (*regions.ReplicaID, error) {
	var unpinned *regions.ReplicaID
	err := h.statefulSetClient().retryOnFreshStatefulSet(ctx, h.step.Payload.Pool, func(_ context.Context, seen clusterSnapshot,
		sts *regions.StatefulSetState,
	) error {
		if *h.step.Payload.Partition >= sts.Replicas {
			return nil
		}
		if sts.ObservedGeneration < sts.Generation {
			return pendingError("the StatefulSet controller to observe the latest generation of " + sts.Name)
		}
		state := seen.states[h.step.Cluster]
		ids := replicas.IDs(replicas.WithReadReplicas(state), func(r replicas.Replica) bool {
			return r.ID.Pool == sts.Name && r.UpdateAt(*h.step.Payload.Partition) == replicas.Imminent
		})
		down := planner.DownReplicas([]regions.ClusterState{state})
		if len(ids) == 1 && down[ids[0]] {
			unpinned = &ids[0]
		}
		return nil
	})
	return unpinned, err
}

// pinAllReplicas includes replicas that were added since planning.
func (h setPartitionStep) pinAllReplicas(ctx context.Context, seen clusterSnapshot, sts *regions.StatefulSetState) error {
	// Under OnDelete, the controller never completes the update.
	if h.step.Payload.Condition == planner.ConditionRolledOut && !sts.Repairing {
		if reason := describeUnfinishedUpdate(sts); reason != "" {
			return pendingError(reason)
		}
	}
	if err := h.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, sts.Replicas, max(*h.step.Payload.Partition,
		sts.Replicas)); err != nil ||
		!h.step.Payload.Undo {
		return err
	}
	return h.statefulSetClient().recordPartitionReleased(ctx, sts.Name, false)
}

// setPartitionBeforeInit handles an uninitialised database, whose unready pods get a corrected template all at once.
func (h setPartitionStep) setPartitionBeforeInit(ctx context.Context) error {
	if *h.step.Payload.Partition > 0 {
		return h.statefulSetClient().retryOnFreshStatefulSet(ctx, h.step.Payload.Pool, h.pinAllReplicas)
	}
	if err := h.databaseClient().requireNotInstalled(ctx); err != nil {
		return err
	}
	return h.statefulSetClient().retryOnFreshStatefulSet(ctx, h.step.Payload.Pool, func(ctx context.Context, seen clusterSnapshot,
		sts *regions.StatefulSetState,
	) error {
		if hasReadyOutdatedPod(seen.states[h.step.Cluster], sts) && h.databaseClient().mayBeServing(ctx) {
			return stalePlanError(fmt.Sprintf("a pod of StatefulSet %s/%s has become ready since the plan was created, and this step "+
				"would "+
				"restart it", h.step.Cluster, sts.Name))
		}
		return h.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, sts.Replicas, 0)
	})
}

func hasReadyOutdatedPod(state regions.ClusterState, sts *regions.StatefulSetState) bool {
	for _, pod := range state.AllPods() {
		if pod.ID.Pool == sts.Name && pod.IsUp() && pod.Revision != sts.UpdateRevision {
			return true
		}
	}
	return false
}

// describeUnfinishedUpdate returns why the partition may not be raised yet. If it is raised before the controller has counted the last
// replica, the old revision stays current.
func describeUnfinishedUpdate(sts *regions.StatefulSetState) string {
	switch {
	case sts.ObservedGeneration < sts.Generation:
		return "the StatefulSet controller to observe the latest generation of " + sts.Name
	case sts.CurrentRevision != sts.UpdateRevision:
		return fmt.Sprintf("StatefulSet %s to report %s as its current revision (currently %s)", sts.Name, sts.UpdateRevision,
			sts.CurrentRevision)
	}
	return ""
}
