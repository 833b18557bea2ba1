package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// statefulSetClient changes the StatefulSets and pods of the step's cluster, and journals each write.
type statefulSetClient struct{ stepBase }

// setReplicasAndPartition writes both fields with a resourceVersion precondition, and journals the old and new values.
func (p statefulSetClient) setReplicasAndPartition(ctx context.Context, seen clusterSnapshot, sts *regions.StatefulSetState, replicas,
	partition int,
) error {
	if partition < sts.Partition || replicas > sts.Replicas { // the controller will create pods
		if err := p.run.checkTemplateUnchanged(p.step.Cluster, sts); err != nil {
			return err
		}
	}
	detail := fmt.Sprintf("%s/%s: replicas %d → %d, partition %d → %d", p.step.Cluster, sts.Name, sts.Replicas, replicas, sts.Partition,
		partition)
	if err := p.journalIntent(ctx, detail, seen); err != nil {
		return err
	}
	version, err := p.run.StatefulSets.SetRollout(ctx, p.step.Cluster, sts.Name, replicas, partition, sts.ResourceVersion)
	if err != nil {
		return fmt.Errorf("cannot update StatefulSet %s: %w", sts.Name, err)
	}
	return p.journalWrite("StatefulSet/"+sts.Name, version)
}

// retryOnFreshStatefulSet re-reads a StatefulSet and calls act, and retries on ErrConflict or a pendingError.
func (p statefulSetClient) retryOnFreshStatefulSet(ctx context.Context, pool string, act func(context.Context, clusterSnapshot,
	*regions.StatefulSetState) error,
) error {
	return p.pollStepCluster(ctx, time.Second, func(ctx context.Context, seen clusterSnapshot) error {
		sts, err := requireStatefulSet(seen, p.step.Cluster, pool)
		if err != nil {
			return err
		}
		return act(ctx, seen, sts)
	})
}

// pollStepCluster re-reads the step's cluster and calls do, until do returns neither ErrConflict nor a pendingError.
func (p statefulSetClient) pollStepCluster(ctx context.Context, recheck time.Duration, do func(context.Context,
	clusterSnapshot) error,
) error {
	clusters := []string{p.step.Cluster}
	return p.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: p.waitTimeout(), pollInterval: recheck,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := p.run.observeAll(ctx, clusters)
			if err != nil {
				return nil, err
			}
			return pendingIfRetryable(do(ctx, seen), p.step.Cluster)
		},
	})
}

func requireStatefulSet(v clusterSnapshot, cluster, pool string) (*regions.StatefulSetState, error) {
	sts := planner.FindStatefulSet(v.states[cluster], pool)
	if sts == nil {
		return nil, fmt.Errorf("StatefulSet %s/%s %s", cluster, pool, planner.DescribeMissingStatefulSet(v.states[cluster], pool))
	}
	return sts, nil
}

// recordPartitionReleased records whether a pool's partition is released or pinned.
func (p statefulSetClient) recordPartitionReleased(ctx context.Context, pool string, released bool) error {
	err := p.run.State.Update(ctx, p.step.Cluster, func(r *regions.StateConfigMap) error {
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
func (p statefulSetClient) deletePod(ctx context.Context, pod regions.PodState) error {
	if err := p.run.Pods.Delete(ctx, p.step.Cluster, pod); err != nil {
		return fmt.Errorf("cannot delete pod %s: %w", pod.ID, err)
	}
	return p.journalWrite("Pod/"+pod.ID.Pod(), "")
}
