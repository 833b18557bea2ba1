package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// releaseStep stops pinning a partition, so that the controller rolls out template changes by itself. It records that first. After a
// crash in between the entry is ignored, because the partition still has its field manager.
type releaseStep struct{ stepBase }

func (r releaseStep) satisfied(ctx context.Context) (bool, string) {
	v := r.observeAll(ctx, []string{r.step.Cluster})
	state := v.states[r.step.Cluster]
	set := planner.FindSet(state, r.step.Payload.Pool)
	if set == nil || !planner.Released(state, *set) {
		return false, ""
	}
	return true, fmt.Sprintf("StatefulSet %s/%s is already released: quorate no longer pins its rolling-update partition",
		r.step.Cluster, set.Name)
}

func (r releaseStep) perform(ctx context.Context) error {
	pool := r.step.Payload.Pool
	if err := r.pools().onFresh(ctx, pool, r.harmless); err != nil {
		return err
	}
	if err := r.intend(fmt.Sprintf("record in %s that the partition of %s is released", r.step.Cluster, pool), view{}); err != nil {
		return err
	}
	if err := r.pools().recordRelease(ctx, pool, true); err != nil {
		return err
	}
	return r.pools().onFresh(ctx, pool, func(ctx context.Context, seen view, set *regions.StatefulSetState) error {
		if err := r.harmless(ctx, seen, set); err != nil {
			return err
		}
		detail := fmt.Sprintf("%s/%s: partition %d → released", r.step.Cluster, set.Name, set.Partition)
		if err := r.intend(detail, seen); err != nil {
			return err
		}
		version, err := r.StatefulSets.Release(ctx, r.step.Cluster, set.Name, set.Replicas, set.ResourceVersion)
		if err != nil {
			return fmt.Errorf("cannot update StatefulSet %s: %w", set.Name, err)
		}
		return r.wrote("StatefulSet/"+set.Name, version)
	})
}

// harmless fails if the release would restart a pod, or if a replica would lose its volume.
func (r releaseStep) harmless(_ context.Context, seen view, set *regions.StatefulSetState) error {
	if set.ObservedGeneration < set.Generation {
		return notYet("the StatefulSet controller to observe the latest generation of " + set.Name)
	}
	if pending := planner.Pending(seen.states[r.step.Cluster], *set); pending != "" {
		return outdated(pending + ". Releasing the rolling-update partition now would make the StatefulSet controller restart pods " +
			"immediately")
	}
	return r.keepsDisks(seen, planner.Expected(seen.states[r.step.Cluster]))
}

func (r releaseStep) verify(ctx context.Context) error {
	return r.pools().onFresh(ctx, r.step.Payload.Pool, func(_ context.Context, _ view, set *regions.StatefulSetState) error {
		if set.Partition > 0 {
			r.emit(r.stepEvent(EventNote, r.step, fmt.Sprintf("StatefulSet %s/%s still has rolling-update partition %d. quorate left "+
				"that value unchanged, because another field manager set it: %v", r.step.Cluster, set.Name, set.Partition,
				set.PartitionManagers)))
		}
		return nil
	})
}

// stillReleased returns the recorded pools that no run has pinned again since.
func stillReleased(state regions.ClusterState, recorded []string) []string {
	return slices.DeleteFunc(slices.Clone(recorded), func(pool string) bool {
		set := planner.FindSet(state, pool)
		return set == nil || slices.Contains(set.PartitionManagers, planner.RolloutManager)
	})
}
