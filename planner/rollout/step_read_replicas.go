package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

func newScaleDownAction(b stepBase) stepAction {
	if b.step.Payload.ReadReplica {
		return removeReadReplicaStep{b}
	}
	return requiresMemberList(func(b stepBase) stepAction { return scaleDownStep{b} })(b)
}

// removeReadReplicaStep terminates a pool's highest read replica. Its PVC keeps its name, because the replica checks its data at startup.
type removeReadReplicaStep struct{ stepBase }

func (r removeReadReplicaStep) performStep(ctx context.Context) error {
	id, want := r.step.Payload.Targets[0], *r.step.Payload.Replicas
	return r.disruptionGuard().runWhenSafe(ctx, r.step.Payload.Targets, func(ctx context.Context, seen clusterSnapshot) error {
		state := seen.states[id.Cluster]
		if state.Stored.MembershipChangeOf(id) != nil { // an interrupted replacement
			if err := r.clearMembershipChange(ctx, id, func(*regions.StateConfigMap) {}); err != nil {
				return err
			}
		}
		switch sts := planner.FindStatefulSet(state, id.Pool); {
		case sts == nil || sts.Replicas <= want:
			return nil
		case sts.Replicas > want+1:
			return stalePlanError(fmt.Sprintf("StatefulSet %s/%s now has %d replicas", id.Cluster, id.Pool, sts.Replicas))
		default:
			return r.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, want, want)
		}
	})
}

// readReplicaTerminationWait limits how long a pod on a failed node can delay the members' steps.
const readReplicaTerminationWait = time.Minute

func (r removeReadReplicaStep) verifyStep(ctx context.Context) error {
	id, began := r.step.Payload.Targets[0], r.run.Now()
	return r.waiter().waitWithFreshRead(ctx, waitSpec{
		clusters: []string{id.Cluster}, timeout: readReplicaTerminationWait + r.waitTimeout(), pollInterval: guardPollInterval,
		pending: func(_ context.Context, v clusterSnapshot) ([]string, error) {
			switch {
			case planner.FindPod(v.states[id.Cluster], id) == nil:
			case r.run.Now().Sub(began) < readReplicaTerminationWait:
				return []string{"pod " + id.String() + " to terminate"}, nil
			default:
				r.emitNote("pod " + id.String() + " is still terminating. Check its node")
			}
			return nil, nil
		},
	})
}

// isStrandedReadReplica reports whether a read replica's pod cannot terminate, because its node has failed. No step waits for that. If
// it returns after a recovery, it finds that its data is from another generation, and does not serve.
func isStrandedReadReplica(state regions.ClusterState, id regions.ReplicaID) bool {
	pod := planner.FindPod(state, id)
	return pod != nil && state.IsReadReplica(id) && quorum.IsOnFailedNode(state, *pod)
}

// podsToAwait returns the pods whose termination a step waits for.
func podsToAwait(state regions.ClusterState) []regions.PodState {
	return lists.Filter(state.AllPods(), func(pod regions.PodState) bool { return !isStrandedReadReplica(state, pod.ID) })
}

// observeSoakTargets returns the pods of the read replicas that a soak watches besides the members, and why any of them is not ready.
func observeSoakTargets(v clusterSnapshot, targets []regions.ReplicaID) (pods []podInstance, down []string) {
	for _, id := range targets {
		if blocker := planner.ReadinessBlocker(v.states[id.Cluster], id, planner.ConditionReady); blocker != "" {
			down = append(down, blocker)
		} else {
			pods = append(pods, instanceOf(v.replica(id)))
		}
	}
	return pods, down
}

// deleteReadStatefulSet deletes the only kind of StatefulSet that is pruned: that of the read replicas, once it has none.
func (r pruneStep) deleteReadStatefulSet(ctx context.Context, ref regions.ObjectRef) error {
	return r.statefulSetClient().pollStepCluster(ctx, guardPollInterval, func(ctx context.Context, seen clusterSnapshot) error {
		switch sts := planner.FindStatefulSet(seen.states[r.step.Cluster], ref.Name); {
		case sts == nil:
			return nil
		case sts.Replicas > 0 || !r.run.Topology.IsReadPool(sts.Name):
			return stalePlanError("StatefulSet " + r.step.Cluster + "/" + sts.Name + " is still in use")
		default:
			return deleteStatefulSetsStep(r).deleteStatefulSet(ctx, seen, *sts)
		}
	})
}
