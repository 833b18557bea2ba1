package rollout

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/evidence"
	"quorate.dev/quorate/internal/replicas"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// This file decides whether the guard waits for a healthy database. If it does not, the safety check `needed-replica` still keeps the step
// from stopping a replica that the database needs.

func isReady(v clusterSnapshot, id regions.ReplicaID) bool {
	pod := planner.FindPod(v.states[id.Cluster], id)
	return pod != nil && pod.IsUp()
}

func areAllUnready(v clusterSnapshot, targets []regions.ReplicaID) bool {
	return len(targets) > 0 && !slices.ContainsFunc(targets, func(id regions.ReplicaID) bool { return isReady(v, id) })
}

func (g disruptionGuard) isRecovery(v clusterSnapshot, targets []regions.ReplicaID) bool {
	return g.policy.recovery || (g.policy.recoveryIfDown || g.step.Payload.ReadReplica) && areAllUnready(v, targets)
}

// repairsSickTargets reports whether the step was planned as a repair, and its target is still sick. A pod that OrderedReady would not
// recreate is deleted only if the database has no quorum anyway.
func (g disruptionGuard) repairsSickTargets(v clusterSnapshot, targets []regions.ReplicaID) bool {
	return g.step.Payload.Repairs && (g.policy.isUnhealthy || areAllUnready(v, targets) && !g.releasesStartingPod(v)) &&
		(g.updatesWithoutQuorum() || !awaitsLowerOrdinal(v, g.step.Payload.Targets[0]))
}

// releasesStartingPod reports whether the step would lower the partition for a pod that may be serving when the controller deletes it.
func (g disruptionGuard) releasesStartingPod(v clusterSnapshot) bool {
	id := g.step.Payload.Targets[0]
	pod := planner.FindPod(v.states[id.Cluster], id)
	return g.step.Payload.Partition != nil && !g.step.Payload.OutOfOrder && !g.updatesWithoutQuorum() && !isReplicaStuck(v, id) &&
		(pod == nil || !pod.Running() || g.run.Now().Sub(pod.DownSince) < replicas.StartupGrace)
}

// describeUnverifiedStarts gives the other replicas time to rejoin after a restart, if no query can show whether they have.
func (g disruptionGuard) describeUnverifiedStarts(v clusterSnapshot, targets []regions.ReplicaID) (out []string) {
	if !slices.Contains(g.run.plan.AssumedSafe, "needed-replica") {
		return nil
	}
	for _, state := range v.sortedStates() {
		for _, pod := range state.MemberPods() {
			changed := pod.DownSince
			if pod.Ready {
				changed = pod.ReadySince
			}
			if !slices.Contains(targets, pod.ID) && g.run.Now().Sub(changed) < min(replicas.StartupGrace, g.waitTimeout()/2) {
				out = append(out, pod.ID.String()+" to have time to rejoin the database, because a quorum may need it")
			}
		}
	}
	return out
}

// isTargetUnhealthy queries the database if the target of a repair is ready.
func (g disruptionGuard) isTargetUnhealthy(ctx context.Context) bool {
	if !g.step.Payload.Repairs {
		return false
	}
	seen, err := g.run.observeAll(ctx, g.run.activeClusters())
	if err != nil || !isReady(seen, g.step.Payload.Targets[0]) {
		return false
	}
	return g.newStepCheck().IsUnhealthy(g.newCollector().Collect(ctx, g.plannerInput(seen), g.run.plan, evidence.Health))
}
