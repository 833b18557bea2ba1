package rollout

import (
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
