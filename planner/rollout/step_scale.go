package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// scaleStep raises a pool's replica count. During an installation the replicas start together; later they are added one at a time, and
// the step finishes when the new one is ready. Without a condition, it finishes after the write.
type scaleStep struct{ stepBase }

func (s scaleStep) satisfied(ctx context.Context) (bool, string) {
	v := s.observeAll(ctx, []string{s.step.Cluster})
	state := v.states[s.step.Cluster]
	set := planner.FindSet(state, s.step.Payload.Pool)
	if set == nil || set.Replicas < *s.step.Payload.Replicas {
		return false, ""
	}
	for _, id := range s.step.Payload.Targets {
		if s.step.Payload.Condition != "" && planner.Blocker(state, id, s.step.Payload.Condition) != "" {
			return false, ""
		}
	}
	if s.step.Payload.Condition == planner.ConditionReady && len(s.names().missing(ctx, v, s.step.Payload.Targets)) > 0 {
		return false, ""
	}
	return true, fmt.Sprintf("StatefulSet %s/%s already has %d replicas", s.step.Cluster, set.Name, set.Replicas)
}

func (s scaleStep) perform(ctx context.Context) error {
	if s.step.Payload.Missing {
		return missing{s}.start(ctx)
	}
	if s.step.Payload.Together {
		return s.pools().onFresh(ctx, s.step.Payload.Pool, s.grow)
	}
	if !s.plan.Promise.InForce {
		if err := s.database().stillEmpty(ctx); err != nil {
			return err
		}
		return s.pools().onFresh(ctx, s.step.Payload.Pool, s.grow)
	}
	return s.guard().run(ctx, nil, func(ctx context.Context, seen view) error {
		set, err := poolIn(seen, s.step.Cluster, s.step.Payload.Pool)
		if err != nil {
			return err
		}
		return s.grow(ctx, seen, set)
	})
}

// grow does nothing if an earlier run has already scaled the StatefulSet.
func (s scaleStep) grow(ctx context.Context, seen view, set *regions.StatefulSetState) error {
	want := *s.step.Payload.Replicas
	switch {
	case set.Replicas >= want:
		return nil
	case s.plan.Promise.InForce && !s.step.Payload.Together && set.Replicas != want-1:
		return outdated(fmt.Sprintf("StatefulSet %s/%s now has only %d replicas, so this step would add several replicas at once",
			s.step.Cluster, set.Name, set.Replicas))
	}
	return s.raise(ctx, seen, set, want)
}

func (s scaleStep) raise(ctx context.Context, seen view, set *regions.StatefulSetState, want int) error {
	partition := max(set.Partition, want)
	if s.step.Payload.Partition != nil {
		partition = *s.step.Payload.Partition
	}
	return s.pools().setRollout(ctx, seen, set, want, partition)
}

func (s scaleStep) verify(ctx context.Context) error {
	if s.step.Payload.Condition == "" {
		return nil
	}
	return s.waits().await(ctx, s.waits().forReplicas(s.step.Payload.Targets, s.step.Payload.Condition, nil))
}
