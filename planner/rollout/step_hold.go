package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// holdStep moves a partition without restarting a serving replica. It raises the partition to pin all pods, or lowers it so that down
// replicas get the new template.
type holdStep struct{ stepBase }

func (h holdStep) perform(ctx context.Context) error {
	if !h.plan.Promise.InForce {
		return h.first(ctx)
	}
	freed, err := h.freed(ctx)
	switch {
	case err != nil:
		return err
	case freed == nil:
		return h.pools().onFresh(ctx, h.step.Payload.Pool, h.raise)
	}
	return h.guard().run(ctx, []regions.ReplicaID{*freed}, func(ctx context.Context, seen view) error {
		set, err := poolIn(seen, h.step.Cluster, h.step.Payload.Pool)
		if err != nil {
			return err
		}
		if pod := planner.FindPod(seen.states[h.step.Cluster], *freed); pod != nil && pod.Up() {
			return nil // it has recovered, so a regular update step handles it
		}
		return h.pools().setRollout(ctx, seen, set, set.Replicas, *h.step.Payload.Partition)
	})
}

// freed returns the replica that the controller would replace at the planned partition, if it is down. A partition that would expose a
// serving replica was planned as a pin, when the StatefulSet was smaller.
func (h holdStep) freed(ctx context.Context) (*regions.ReplicaID, error) {
	var freed *regions.ReplicaID
	err := h.pools().onFresh(ctx, h.step.Payload.Pool, func(_ context.Context, seen view, set *regions.StatefulSetState) error {
		if *h.step.Payload.Partition >= set.Replicas {
			return nil
		}
		if set.ObservedGeneration < set.Generation {
			return notYet("the StatefulSet controller to observe the latest generation of " + set.Name)
		}
		lowered := *set
		lowered.Partition = *h.step.Payload.Partition
		state := seen.states[h.step.Cluster]
		ids := aboutToBeReplacedIn(state, lowered)
		down := planner.Down([]regions.ClusterState{state})
		if len(ids) == 1 && down[ids[0]] {
			freed = &ids[0]
		}
		return nil
	})
	return freed, err
}

// raise includes replicas that were added since planning.
func (h holdStep) raise(ctx context.Context, seen view, set *regions.StatefulSetState) error {
	if h.step.Payload.Condition == planner.ConditionSettled {
		if reason := unsettled(set); reason != "" {
			return notYet(reason)
		}
	}
	if err := h.pools().setRollout(ctx, seen, set, set.Replicas, max(*h.step.Payload.Partition, set.Replicas)); err != nil ||
		!h.step.Payload.TakeBack {
		return err
	}
	return h.pools().recordRelease(ctx, set.Name, false)
}

// first handles an uninitialised database, whose unready pods get a corrected template all at once.
func (h holdStep) first(ctx context.Context) error {
	if *h.step.Payload.Partition > 0 {
		return h.pools().onFresh(ctx, h.step.Payload.Pool, h.raise)
	}
	if err := h.database().stillEmpty(ctx); err != nil {
		return err
	}
	return h.pools().onFresh(ctx, h.step.Payload.Pool, func(ctx context.Context, seen view, set *regions.StatefulSetState) error {
		if servesOutdated(seen.states[h.step.Cluster], set) && h.database().serves(ctx) {
			return outdated(fmt.Sprintf("a pod of StatefulSet %s/%s has become ready since the plan was created, and this step would "+
				"restart it", h.step.Cluster, set.Name))
		}
		return h.pools().setRollout(ctx, seen, set, set.Replicas, 0)
	})
}

func servesOutdated(state regions.ClusterState, set *regions.StatefulSetState) bool {
	for _, pod := range state.Pods {
		if pod.ID.Pool == set.Name && pod.Up() && pod.Revision != set.UpdateRevision {
			return true
		}
	}
	return false
}

// unsettled returns why the partition may not be raised yet. If it is raised before the controller has counted the last replica, the old
// revision stays current.
func unsettled(set *regions.StatefulSetState) string {
	switch {
	case set.ObservedGeneration < set.Generation:
		return "the StatefulSet controller to observe the latest generation of " + set.Name
	case set.CurrentRevision != set.UpdateRevision:
		return fmt.Sprintf("StatefulSet %s to report %s as its current revision (currently %s)", set.Name, set.UpdateRevision,
			set.CurrentRevision)
	}
	return ""
}
