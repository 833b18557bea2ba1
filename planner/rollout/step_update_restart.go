package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
)

// restartReplicaStep deletes one replica's pod, which its StatefulSet recreates unchanged.
type restartReplicaStep struct{ stepBase }

func (r restartReplicaStep) targetReplica() regions.ReplicaID { return r.step.Payload.Targets[0] }

// describePendingRestart returns "" unless the replica still has the pod that is recorded for a restart. The state ConfigMap is not
// watched, so this needs a fresh read.
func (r restartReplicaStep) describePendingRestart(state regions.ClusterState, id regions.ReplicaID) string {
	if pod := planner.FindPod(state, id); pod != nil && state.Stored.Restart.NeedsRestart(*pod) {
		return id.String() + ": pod has not been restarted yet"
	}
	return ""
}

func (r restartReplicaStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := r.run.observeAll(ctx, []string{r.step.Cluster})
	if err != nil {
		return false, ""
	}
	state := v.states[r.step.Cluster]
	if r.describePendingRestart(state, r.targetReplica()) != "" || planner.ReadinessBlocker(state, r.targetReplica(),
		planner.ConditionReady) != "" ||
		len(r.dnsChecker().describePendingRecords(ctx, v, r.step.Payload.Targets)) > 0 {
		return false, ""
	}
	return true, r.targetReplica().String() + " has already been restarted"
}

func (r restartReplicaStep) performStep(ctx context.Context) error {
	return r.disruptionGuard().prepareAndRunWhenSafe(ctx, r.step.Disrupts, r.transferLeadership, func(ctx context.Context,
		seen clusterSnapshot,
	) error {
		state := seen.states[r.step.Cluster]
		if r.describePendingRestart(state, r.targetReplica()) == "" {
			return nil // already restarted; verifyStep waits for the replica
		}
		return r.deleteUnchangedPod(ctx, seen)
	})
}

// deleteUnchangedPod fails if the pod would be recreated from another template.
func (r restartReplicaStep) deleteUnchangedPod(ctx context.Context, seen clusterSnapshot) error {
	state := seen.states[r.step.Cluster]
	pod := planner.FindPod(state, r.targetReplica())
	if pod == nil {
		return nil // it is being recreated
	}
	if changed := planner.RevisionChangeOnRestart(state, pod.ID); changed != "" {
		return stalePlanError(changed)
	}
	if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
		return err
	}
	return r.statefulSetClient().deletePod(ctx, *pod)
}

func (r restartReplicaStep) transferLeadership(ctx context.Context, seen clusterSnapshot) error {
	if r.run.Profile.Hooks.LeadershipTransfer == nil || r.skips(disruption.MoveLeader) {
		return nil
	}
	return leadershipTransfer{stepBase: r.stepBase, target: r.targetReplica()}.ensureNotLeader(ctx, seen)
}

func (r restartReplicaStep) verifyStep(ctx context.Context) error {
	return r.waiter().waitWithFreshRead(ctx, r.waiter().replicaWaitSpec(r.step.Payload.Targets, r.step.Payload.Condition,
		r.describePendingRestart))
}

// recordRestartsStep records in each cluster which of its pods are to be restarted. It replaces any recorded restart with a different
// scope.
type recordRestartsStep struct{ stepBase }

func (r recordRestartsStep) requestedRestart() planner.Restart {
	out := planner.Restart{Cluster: r.step.Cluster}
	if len(r.step.Payload.Targets) > 0 {
		out.Replica = r.step.Payload.Targets[0]
	}
	return out
}

func (r recordRestartsStep) performStep(ctx context.Context) error {
	clusters := r.run.plan.ReachableClusters()
	seen, err := r.run.observeAll(ctx, clusters)
	if err != nil {
		return fmt.Errorf("cannot list the pods to restart: %w", err)
	}
	if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
		return err
	}
	for _, cluster := range clusters {
		pending := r.restartRecordFor(seen.states[cluster])
		if pending == nil && seen.states[cluster].Stored.Restart == nil {
			continue
		}
		err := r.run.State.Update(ctx, cluster, func(record *regions.StateConfigMap) error {
			if pending == nil || record.Restart == nil || record.Restart.Scope != pending.Scope {
				record.Restart = pending // otherwise an earlier attempt or run has written it
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the pending pod restarts in %s: %w", cluster, err)
		}
	}
	return nil
}

// restartRecordFor returns nil if the restart does not include the cluster.
func (r recordRestartsStep) restartRecordFor(state regions.ClusterState) *regions.RestartRecord {
	wanted := r.requestedRestart()
	if wanted.Cluster != "" && wanted.Cluster != state.Cluster {
		return nil
	}
	out := &regions.RestartRecord{Scope: wanted.Scope(), Pods: map[string]string{}}
	for _, id := range wanted.ReplicasIn(r.run.Topology, state) {
		if pod := planner.FindPod(state, id); pod != nil {
			out.Pods[id.Pod()] = pod.UID
		}
	}
	return out
}

// clearRestartsStep removes the restarts from the state ConfigMaps once all are done.
type clearRestartsStep struct{ stepBase }

// performStep first marks the restart as finished in every cluster. Otherwise a crash while clearing would look like a crash while
// recording.
func (r clearRestartsStep) performStep(ctx context.Context) error {
	clusters := r.run.plan.ReachableClusters()
	seen, err := r.run.observeAll(ctx, clusters)
	if err != nil {
		return fmt.Errorf("cannot verify that all pods were restarted: %w", err)
	}
	for _, state := range seen.sortedStates() {
		for _, pod := range state.MemberPods() { // the plan may have left out a read replica
			if state.Stored.Restart.NeedsRestart(pod) {
				return stalePlanError("pod " + pod.ID.String() + " appeared during this run and has not been restarted yet")
			}
		}
	}
	if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
		return err
	}
	markEnded := func(record *regions.StateConfigMap) {
		ended := *record.Restart
		ended.Ended = true
		record.Restart = &ended
	}
	clears := func(record *regions.StateConfigMap) { record.Restart = nil }
	for _, change := range []func(*regions.StateConfigMap){markEnded, clears} {
		for _, cluster := range clusters {
			if err := r.updateRestartRecord(ctx, cluster, change); err != nil {
				return err
			}
		}
	}
	return nil
}

// updateRestartRecord does nothing if the cluster has no restart recorded.
func (r clearRestartsStep) updateRestartRecord(ctx context.Context, cluster string, change func(*regions.StateConfigMap)) error {
	err := r.run.State.Update(ctx, cluster, func(record *regions.StateConfigMap) error {
		if record.Restart == nil {
			return errNoRestartRecorded
		}
		change(record)
		return nil
	})
	if err != nil && !errors.Is(err, errNoRestartRecorded) {
		return fmt.Errorf("cannot record in %s that all pods were restarted: %w", cluster, err)
	}
	return nil
}

var errNoRestartRecorded = errors.New("no pending restarts are recorded")
