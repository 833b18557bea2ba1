package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// releasePartitionStep stops pinning a partition, so that the controller rolls out template changes by itself. It records that first.
// After a crash in between the entry is ignored, because the partition still has its field manager.
type releasePartitionStep struct{ stepBase }

func (r releasePartitionStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := r.run.observeAll(ctx, []string{r.step.Cluster})
	if err != nil {
		return false, ""
	}
	state := v.states[r.step.Cluster]
	sts := planner.FindStatefulSet(state, r.step.Payload.Pool)
	if sts == nil || !planner.IsPartitionReleased(state, *sts) {
		return false, ""
	}
	return true, fmt.Sprintf("StatefulSet %s/%s is already released: quorate no longer pins its rolling-update partition",
		r.step.Cluster, sts.Name)
}

func (r releasePartitionStep) performStep(ctx context.Context) error {
	pool := r.step.Payload.Pool
	if err := r.statefulSetClient().retryOnFreshStatefulSet(ctx, pool, r.checkSafeToRelease); err != nil {
		return err
	}
	if err := r.journalIntent(ctx, fmt.Sprintf("record in %s that the partition of %s is released", r.step.Cluster, pool),
		clusterSnapshot{}); err != nil {
		return err
	}
	if err := r.statefulSetClient().recordPartitionReleased(ctx, pool, true); err != nil {
		return err
	}
	return r.statefulSetClient().retryOnFreshStatefulSet(ctx, pool, func(ctx context.Context, seen clusterSnapshot,
		sts *regions.StatefulSetState,
	) error {
		if err := r.checkSafeToRelease(ctx, seen, sts); err != nil {
			return err
		}
		detail := fmt.Sprintf("%s/%s: partition %d → released", r.step.Cluster, sts.Name, sts.Partition)
		if err := r.journalIntent(ctx, detail, seen); err != nil {
			return err
		}
		version, err := r.run.StatefulSets.Release(ctx, r.step.Cluster, sts.Name, sts.Replicas, sts.ResourceVersion)
		if err != nil {
			return fmt.Errorf("cannot update StatefulSet %s: %w", sts.Name, err)
		}
		return r.journalWrite("StatefulSet/"+sts.Name, version)
	})
}

// checkSafeToRelease fails if the release would restart a pod, or if a replica would lose its volume.
func (r releasePartitionStep) checkSafeToRelease(_ context.Context, seen clusterSnapshot, sts *regions.StatefulSetState) error {
	if sts.ObservedGeneration < sts.Generation {
		return pendingError("the StatefulSet controller to observe the latest generation of " + sts.Name)
	}
	if pending := planner.PendingUpdateReason(seen.states[r.step.Cluster], *sts); pending != "" {
		return stalePlanError(pending + ". Releasing the rolling-update partition now would make the StatefulSet controller restart pods " +
			"immediately")
	}
	return r.refuseVolumeLoss(seen, planner.ExpectedReplicas(seen.states[r.step.Cluster]))
}

func (r releasePartitionStep) verifyStep(ctx context.Context) error {
	return r.statefulSetClient().retryOnFreshStatefulSet(ctx, r.step.Payload.Pool, func(_ context.Context, _ clusterSnapshot,
		sts *regions.StatefulSetState,
	) error {
		if sts.Partition > 0 {
			r.emitNote(fmt.Sprintf("StatefulSet %s/%s still has rolling-update partition %d. quorate left "+
				"that value unchanged, because another field manager set it: %v", r.step.Cluster, sts.Name, sts.Partition,
				sts.PartitionManagers))
		}
		return nil
	})
}

// stillReleasedPools returns the recorded pools that no run has pinned again since.
func stillReleasedPools(state regions.ClusterState, recorded []string) []string {
	return slices.DeleteFunc(slices.Clone(recorded), func(pool string) bool {
		sts := planner.FindStatefulSet(state, pool)
		return sts == nil || slices.Contains(sts.PartitionManagers, planner.RolloutManager)
	})
}
