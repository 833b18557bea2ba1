package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// pools changes the StatefulSets and pods of the step's cluster, and journals each write.
type pools struct{ stepBase }

// setRollout writes both fields with a resourceVersion precondition, and journals the old and new values.
func (p pools) setRollout(ctx context.Context, seen view, set *regions.StatefulSetState, replicas, partition int) error {
	if partition < set.Partition || replicas > set.Replicas { // the controller will create pods
		if err := p.asPlanned(p.step.Cluster, set); err != nil {
			return err
		}
	}
	detail := fmt.Sprintf("%s/%s: replicas %d → %d, partition %d → %d", p.step.Cluster, set.Name, set.Replicas, replicas, set.Partition,
		partition)
	if err := p.intend(detail, seen); err != nil {
		return err
	}
	version, err := p.StatefulSets.SetRollout(ctx, p.step.Cluster, set.Name, replicas, partition, set.ResourceVersion)
	if err != nil {
		return fmt.Errorf("cannot update StatefulSet %s: %w", set.Name, err)
	}
	return p.wrote("StatefulSet/"+set.Name, version)
}

// onFresh re-reads a StatefulSet and calls act, and retries on ErrConflict or a pendingError.
func (p pools) onFresh(ctx context.Context, pool string, act func(context.Context, view, *regions.StatefulSetState) error) error {
	return p.until(ctx, time.Second, func(ctx context.Context, seen view) error {
		set, err := poolIn(seen, p.step.Cluster, pool)
		if err != nil {
			return err
		}
		return act(ctx, seen, set)
	})
}

// until re-reads the step's cluster and calls do, until do returns neither ErrConflict nor a pendingError.
func (p pools) until(ctx context.Context, recheck time.Duration, do func(context.Context, view) error) error {
	clusters := []string{p.step.Cluster}
	return p.waits().poll(ctx, wait{
		clusters: clusters, deadline: p.timeout(), recheck: recheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen := p.observeAll(ctx, clusters)
			if missing := seen.silent(clusters); len(missing) > 0 {
				return missing, nil
			}
			return retryChanged(do(ctx, seen), p.step.Cluster)
		},
	})
}

func poolIn(v view, cluster, pool string) (*regions.StatefulSetState, error) {
	set := planner.FindSet(v.states[cluster], pool)
	if set == nil {
		return nil, fmt.Errorf("StatefulSet %s/%s %s", cluster, pool, planner.MissingSet(v.states[cluster], pool))
	}
	return set, nil
}

// recordRelease records whether a pool's partition is released or pinned.
func (p pools) recordRelease(ctx context.Context, pool string, released bool) error {
	err := p.Records.Update(ctx, p.step.Cluster, func(r *regions.Record) error {
		pools := slices.DeleteFunc(slices.Clone(r.Database.Released), func(name string) bool { return name == pool })
		if released {
			pools = append(pools, pool)
		}
		slices.Sort(pools)
		r.Database.Released = pools
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot record in %s whether the rolling-update partition of StatefulSet %s is pinned: %w", p.step.Cluster,
			pool, err)
	}
	return nil
}

// deletePod deletes the pod with a UID precondition. The caller has journaled the intent.
func (p pools) deletePod(ctx context.Context, pod regions.PodState) error {
	if err := p.Pods.Delete(ctx, p.step.Cluster, pod); err != nil {
		return fmt.Errorf("cannot delete pod %s: %w", pod.ID, err)
	}
	return p.wrote("Pod/"+pod.ID.Pod(), "")
}
