package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// updateStep updates one replica by lowering its pool's partition to its ordinal.
type updateStep struct{ stepBase }

func (u updateStep) target() regions.ReplicaID { return u.step.Payload.Targets[0] }

func (u updateStep) satisfied(ctx context.Context) (bool, string) {
	v := u.observeAll(ctx, []string{u.step.Cluster})
	state := v.states[u.step.Cluster]
	set := planner.FindSet(state, u.step.Payload.Pool)
	if set == nil || onRevision(state, u.target()) != "" || planner.Blocker(state, u.target(), planner.ConditionReady) != "" {
		return false, ""
	}
	if len(u.names().missing(ctx, v, u.step.Payload.Targets)) > 0 {
		return false, ""
	}
	return true, u.target().String() + " already runs revision " + set.UpdateRevision
}

func (u updateStep) perform(ctx context.Context) error {
	return u.guard().runAfter(ctx, u.step.Disrupts, u.prepare(), func(ctx context.Context, seen view) error {
		set, err := poolIn(seen, u.step.Cluster, u.step.Payload.Pool)
		if err != nil {
			return err
		}
		state := seen.states[u.step.Cluster]
		if onRevision(state, u.target()) == "" {
			return nil // already updated; verifyStep waits for the replica
		}
		if set.ObservedGeneration < set.Generation {
			return ErrChanged // its update revision is stale
		}
		partition, err := u.partition(state, set)
		if err != nil {
			return err
		}
		return u.pools().setRollout(ctx, seen, set, set.Replicas, partition)
	})
}

// prepare returns the function that transfers leadership and updates member addresses before the target is taken down. It returns nil if
// neither applies, or the database is not initialised.
func (u updateStep) prepare() func(context.Context, view) error {
	if u.Profile.Hooks.Handover == nil && !u.hasAddresses() || !u.plan.Promise.InForce {
		return nil
	}
	return func(ctx context.Context, seen view) error {
		if updated := onRevision(seen.states[u.target().Cluster], u.target()) == ""; u.Profile.Hooks.Handover != nil && !updated {
			if err := (handover{stepBase: u.stepBase, target: u.target()}).moveAway(ctx, seen); err != nil {
				return err
			}
		}
		return u.readdress(ctx, seen, u.target())
	}
}

// partition returns a partition at which the controller replaces only the target: the current one if it qualifies, otherwise the target's
// ordinal.
func (u updateStep) partition(state regions.ClusterState, set *regions.StatefulSetState) (int, error) {
	target := u.target()
	partition := min(set.Partition, target.Ordinal)
	for ordinal := partition; ordinal < set.Replicas; ordinal++ {
		id := regions.ReplicaID{Cluster: target.Cluster, Pool: target.Pool, Ordinal: ordinal}
		pod := planner.FindPod(state, id)
		switch {
		case pod == nil || pod.Revision == set.UpdateRevision || id == target:
		case ordinal > target.Ordinal:
			return 0, outdated(fmt.Sprintf("cannot update only %s: pod %s has a higher ordinal and is also outdated, so the StatefulSet "+
				"controller would restart that pod first", target, id))
		default:
			partition = target.Ordinal // keeps this pod pinned
		}
	}
	return partition, nil
}

func (u updateStep) verify(ctx context.Context) error {
	until := u.waits().forReplicas(u.step.Payload.Targets, u.step.Payload.Condition, onRevision)
	updated := until.stillMissing
	until.stillMissing = func(ctx context.Context, v view) ([]string, error) {
		if u.isStuck(v) {
			if err := u.free(ctx); err != nil {
				return retryChanged(err, u.step.Cluster)
			}
		}
		return updated(ctx, v)
	}
	if err := u.waits().await(ctx, until); err != nil {
		return err
	}
	return u.readdressUpdated(ctx)
}

// isStuck reports whether the controller has observed that it may replace the target's pod, but the pod is outdated and not ready. Some
// controllers wait for such a pod to become ready first, which may never happen: with OrderedReady (kubernetes/kubernetes#67250), and
// with any policy in Kubernetes 1.35.0 to 1.35.3, or wherever MaxUnavailableStatefulSet is on before 1.37 (kubernetes/kubernetes#137409).
func (u updateStep) isStuck(v view) bool {
	state := v.states[u.step.Cluster]
	set, pod := planner.FindSet(state, u.target().Pool), planner.FindPod(state, u.target())
	return set != nil && pod != nil && set.ObservedGeneration >= set.Generation && set.Partition <= u.target().Ordinal &&
		pod.Revision != set.UpdateRevision && !pod.Terminating && !pod.Up()
}

// free decides on a fresh read. A watched state may predate the lower partition, without which the controller would recreate the pod at
// its old revision.
func (u updateStep) free(ctx context.Context) error {
	fresh := u.observeAll(ctx, []string{u.step.Cluster})
	if !u.isStuck(fresh) {
		return nil
	}
	state := fresh.states[u.step.Cluster]
	if err := u.keepsDisks(fresh, u.step.Payload.Targets); err != nil {
		return err
	}
	if err := u.asPlanned(u.step.Cluster, planner.FindSet(state, u.target().Pool)); err != nil {
		return err
	}
	return u.pools().deletePod(ctx, *planner.FindPod(state, u.target()))
}

// onRevision returns "" if the replica's pod is at its StatefulSet's update revision.
func onRevision(state regions.ClusterState, id regions.ReplicaID) string {
	set, pod := planner.FindSet(state, id.Pool), planner.FindPod(state, id)
	switch {
	case set == nil || pod == nil:
		return id.String() + ": pod does not exist yet"
	case set.ObservedGeneration < set.Generation:
		return id.String() + ": the StatefulSet controller has not observed the new pod template yet"
	case pod.Revision != set.UpdateRevision:
		return fmt.Sprintf("%s: pod is at revision %s, expected %s", id, pod.Revision, set.UpdateRevision)
	}
	return ""
}

// replaceStep deletes pods that are not serving, so that the controller recreates them. A pod that has recovered is left alone, unless it
// is ready without a database to serve.
type replaceStep struct{ stepBase }

func (r replaceStep) perform(ctx context.Context) error {
	if err := r.database().stillEmpty(ctx); err != nil {
		return err
	}
	return r.guard().run(ctx, r.step.Disrupts, func(ctx context.Context, seen view) error {
		if err := r.intend(r.step.Summary, seen); err != nil {
			return err
		}
		state := seen.states[r.step.Cluster]
		for _, id := range r.step.Payload.Targets {
			pod := planner.FindPod(state, id)
			if pod == nil || pod.Terminating || onRevision(state, id) == "" || pod.Up() && r.database().hasData(seen) {
				continue
			}
			if err := r.asPlanned(r.step.Cluster, planner.FindSet(state, id.Pool)); err != nil {
				return err
			}
			if err := r.pools().deletePod(ctx, *pod); err != nil {
				return err
			}
		}
		return nil
	})
}

func (r replaceStep) verify(ctx context.Context) error {
	check := func(state regions.ClusterState, id regions.ReplicaID) string {
		if r.plan.Promise.InForce {
			return ""
		}
		return onRevision(state, id)
	}
	if err := r.waits().await(ctx, r.waits().forReplicas(r.step.Payload.Targets, r.step.Payload.Condition, check)); err != nil {
		return err
	}
	return r.readdressUpdated(ctx)
}
