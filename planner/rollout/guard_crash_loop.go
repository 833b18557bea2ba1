package rollout

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/replicas"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// updatesWithoutQuorum reports whether the step updates a replica that cannot become ready before others are updated too.
func (b stepBase) updatesWithoutQuorum() bool {
	return b.run.plan.Promise.InForce && b.step.Traits().Renews && b.step.Payload.Ordinal != nil &&
		b.step.Payload.Condition == planner.ConditionRunning
}

// updatesCrashingReplica reports whether the step was planned for a replica that crashes while the database has no quorum, and still
// restarts no pod that runs.
func (g disruptionGuard) updatesCrashingReplica(v clusterSnapshot, targets []regions.ReplicaID) bool {
	return g.updatesWithoutQuorum() && len(targets) > 0 && !slices.ContainsFunc(targets, func(id regions.ReplicaID) bool {
		state := v.states[id.Cluster]
		pod := planner.FindPod(state, id)
		return pod != nil && !pod.Terminating && !replicas.IsCrashing(pod, g.run.Now()) && describeRevisionMismatch(state, id) != ""
	})
}

// allAwaitCrashRepair reports whether none of the down replicas recovers by itself. Each crashes, waits for a quorum, or has no pod
// because of OrderedReady.
func (g disruptionGuard) allAwaitCrashRepair(v clusterSnapshot, down map[regions.ReplicaID]string) bool {
	hasQuorum := planner.HasQuorum(regions.ObservedMembership(g.run.Topology, v.sortedStates(), regions.SurplusCountsAsMember))
	for id := range down {
		switch pod := planner.FindPod(v.states[id.Cluster], id); {
		case pod == nil && awaitsLowerOrdinal(v, id), pod != nil && pod.Running() && !hasQuorum:
		case isFailingToStart(v, id), replicas.IsCrashing(pod, g.run.Now()):
		default:
			return false
		}
	}
	return true
}

// describeNeededVotes keeps a repair from restarting a member that the quorum needs while others are down. A pod whose sidecar crashes is
// not ready, but its member still votes.
func (g disruptionGuard) describeNeededVotes(v clusterSnapshot, targets []regions.ReplicaID) []string {
	onlySidecarFails := func(id regions.ReplicaID) bool {
		return isFailingToStart(v, id) && !replicas.IsCrashing(planner.FindPod(v.states[id.Cluster], id), g.run.Now())
	}
	if g.step.Traits().Named || !slices.ContainsFunc(targets, onlySidecarFails) {
		return nil
	}
	members := regions.ObservedMembership(g.run.Topology, v.sortedStates(), regions.SurplusCountsAsMember)
	maps.DeleteFunc(members.Down, func(id regions.ReplicaID, down bool) bool {
		pod := planner.FindPod(v.states[id.Cluster], id)
		return !down || pod != nil && !pod.Terminating && pod.Container == regions.ContainerRunning &&
			!replicas.IsCrashing(pod, g.run.Now())
	})
	if len(members.Down) == 0 || !members.FaultTolerance().HasQuorum() || members.FaultTolerance(targets...).HasQuorum() {
		return nil
	}
	return []string{"other replicas to recover, because the quorum needs " + joinReplicaIDs(targets) + ", in which only a sidecar fails"}
}
