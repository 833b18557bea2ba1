package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// scaleUpStep raises a pool's replica count. During an installation the replicas start together; later the step passes the guard, and
// finishes when the new one is ready. Without a condition, it finishes after the write.
type scaleUpStep struct{ stepBase }

func (s scaleUpStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := s.run.observeAll(ctx, []string{s.step.Cluster})
	if err != nil {
		return false, ""
	}
	state := v.states[s.step.Cluster]
	sts := planner.FindStatefulSet(state, s.step.Payload.Pool)
	if sts == nil || sts.Replicas < *s.step.Payload.Replicas {
		return false, ""
	}
	for _, id := range s.step.Payload.Targets {
		if s.step.Payload.Condition != "" && planner.ReadinessBlocker(state, id, s.step.Payload.Condition) != "" {
			return false, ""
		}
	}
	if s.step.Payload.Condition == planner.ConditionReady && len(s.dnsChecker().describePendingRecords(ctx, v,
		s.step.Payload.Targets)) > 0 {
		return false, ""
	}
	return true, fmt.Sprintf("StatefulSet %s/%s already has %d replicas", s.step.Cluster, sts.Name, sts.Replicas)
}

func (s scaleUpStep) performStep(ctx context.Context) error {
	if s.step.Payload.Missing {
		return missingReplicaStarter{s}.startReplicas(ctx)
	}
	if s.step.Payload.Together {
		return s.statefulSetClient().retryOnFreshStatefulSet(ctx, s.step.Payload.Pool, s.scaleUpIfNeeded)
	}
	if s.run.plan.Lifecycle().IsNew() && !s.step.Payload.ReadReplica {
		if err := s.databaseClient().requireNotInstalled(ctx); err != nil {
			return err
		}
		return s.statefulSetClient().retryOnFreshStatefulSet(ctx, s.step.Payload.Pool, s.scaleUpIfNeeded)
	}
	if err := s.dnsChecker().waitUntilNamesAreKnown(ctx, s.step.Payload.Targets); err != nil {
		return err
	}
	if s.step.Payload.Wave > 1 && !slices.Contains(s.run.Topology.Spec.Rollout.Approve, s.step.Region) {
		return s.statefulSetClient().retryOnFreshStatefulSet(ctx, s.step.Payload.Pool, s.scaleUpIfNeeded)
	}
	return s.disruptionGuard().runWhenSafe(ctx, nil, func(ctx context.Context, seen clusterSnapshot) error {
		sts, err := requireStatefulSet(seen, s.step.Cluster, s.step.Payload.Pool)
		if err != nil {
			return err
		}
		return s.scaleUpIfNeeded(ctx, seen, sts)
	})
}

// scaleUpIfNeeded does nothing if an earlier run has already scaled the StatefulSet.
func (s scaleUpStep) scaleUpIfNeeded(ctx context.Context, seen clusterSnapshot, sts *regions.StatefulSetState) error {
	want := *s.step.Payload.Replicas
	switch {
	case sts.Replicas >= want:
		return nil
	case !s.run.plan.Lifecycle().IsNew() && !s.step.Payload.Together && sts.Replicas < want-max(1, len(s.step.Payload.Targets)):
		return stalePlanError(fmt.Sprintf("StatefulSet %s/%s now has only %d replicas, so this step would add more replicas than planned",
			s.step.Cluster, sts.Name, sts.Replicas))
	}
	return s.setReplicaCount(ctx, seen, sts, want)
}

func (s scaleUpStep) setReplicaCount(ctx context.Context, seen clusterSnapshot, sts *regions.StatefulSetState, want int) error {
	partition := max(sts.Partition, want)
	if s.step.Payload.Partition != nil {
		partition = *s.step.Payload.Partition
	}
	return s.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, want, partition)
}

func (s scaleUpStep) verifyStep(ctx context.Context) error {
	if s.step.Payload.Condition == "" {
		return nil
	}
	return s.waiter().waitWithFreshRead(ctx, s.waiter().replicaWaitSpec(s.step.Payload.Targets, s.step.Payload.Condition, nil))
}
