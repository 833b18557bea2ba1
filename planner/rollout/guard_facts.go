package rollout

import (
	"context"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// This file observes the facts by which package disruption classifies an action.

// skips is for the checks that depend only on the plan.
func (b stepBase) skips(check disruption.Check) bool {
	return b.run.plan.DisruptionOf(b.step).Class().Skips(check)
}

func (g disruptionGuard) classify(v clusterSnapshot, targets []regions.ReplicaID) disruption.Class {
	return g.observeFacts(v, targets).Class()
}

// observeFacts replaces what the plan has predicted about the targets. It leaves out OthersStayDown, which needs DNS lookups.
func (g disruptionGuard) observeFacts(v clusterSnapshot, targets []regions.ReplicaID) disruption.Facts {
	f, areUnready := g.run.plan.DisruptionOf(g.step), v.areAll(targets, isDown)
	f.Harmless = f.Harmless && len(targets) == 0
	f.Recovers = g.policy.recovery || (g.policy.recoveryIfDown || f.ReadReplica) && areUnready
	// A pod that OrderedReady would not recreate is deleted only if the database has no quorum anyway.
	f.Sick = f.Sick && (g.policy.isUnhealthy || areUnready && !g.releasesStartingPod(v)) &&
		(g.updatesWithoutQuorum() || !awaitsLowerOrdinal(v, g.step.Payload.Targets[0]))
	if f.Planned {
		running := len(lists.Filter(targets, func(id regions.ReplicaID) bool {
			return slices.Contains(planner.ExpectedReplicas(v.states[id.Cluster]), id)
		}))
		f.Down, f.PartlyDown = running == 0, running < len(targets)
	} else {
		f.Down = v.areAll(targets, replicas.Replica.IsStuck) || g.updatesCrashingReplica(v, targets) || g.areNamedTargetsDown(v, targets)
	}
	return f
}

func isDown(r replicas.Replica) bool { return !r.IsUp() }

// areNamedTargetsDown reports whether the user named the targets, and their pods are not ready. They may be hung, or still serving.
func (g disruptionGuard) areNamedTargetsDown(v clusterSnapshot, targets []regions.ReplicaID) bool {
	return g.step.Traits().HasNamedTargets && v.areAll(targets, func(r replicas.Replica) bool { return r.Pod != nil && !r.IsUp() })
}

// releasesStartingPod reports whether the step would lower the partition for a pod that may be serving when the controller deletes it.
func (g disruptionGuard) releasesStartingPod(v clusterSnapshot) bool {
	r := v.replica(g.step.Payload.Targets[0])
	return g.step.Payload.Partition != nil && !g.step.Payload.OutOfOrder && !g.updatesWithoutQuorum() && !r.IsStuck() &&
		!r.HasOutlastedStartup(g.run.Now())
}

// updatesWithoutQuorum reports whether the step updates a replica that cannot become ready before others are updated too.
func (b stepBase) updatesWithoutQuorum() bool {
	return !b.run.plan.Lifecycle().IsNew() && b.step.Traits().UsesLatestTemplate && b.step.Payload.Ordinal != nil &&
		b.step.Payload.Condition == planner.ConditionRunning
}

// updatesCrashingReplica reports whether the step was planned for a replica that crashes while the database has no quorum, and still
// restarts no pod that runs.
func (g disruptionGuard) updatesCrashingReplica(v clusterSnapshot, targets []regions.ReplicaID) bool {
	return g.updatesWithoutQuorum() && v.areAll(targets, func(r replicas.Replica) bool {
		return !r.IsLive() || r.CannotRun(g.run.Now()) || describeRevisionMismatch(v.states[r.ID.Cluster], r.ID) == ""
	})
}

// doOthersStayDown reports whether waiting for the other replicas that are down would never end. A replica that is merely starting is
// waited for.
func (g disruptionGuard) doOthersStayDown(v clusterSnapshot, others map[regions.ReplicaID]string, targets []regions.ReplicaID) bool {
	members := regions.ObservedMembership(g.run.Topology, v.sortedStates(), regions.SurplusCountsAsMember)
	areAllOthers := func(matches func(replicas.Replica) bool) bool {
		return len(others) == 0 || v.areAll(slices.Collect(maps.Keys(others)), matches)
	}
	return g.areTargetsHung(v, targets) || v.areAll(targets, replicas.Replica.IsFailing) && areAllOthers(func(r replicas.Replica) bool {
		return r.IsFailing() || r.Process == replicas.Unready && !members.FaultTolerance().HasQuorum()
	}) || g.updatesCrashingReplica(v, targets) && areAllOthers(func(r replicas.Replica) bool {
		return r.IsFailing() || r.IsCrashing(g.run.Now()) || r.IsRunning() && !planner.HasQuorum(members) ||
			r.Process == replicas.Absent && awaitsLowerOrdinal(v, r.ID)
	})
}

// areTargetsHung reports whether each replica that the user named may need its own restart, and OrderedReady would recreate it.
func (g disruptionGuard) areTargetsHung(v clusterSnapshot, targets []regions.ReplicaID) bool {
	return g.step.Traits().HasNamedTargets && g.step.Payload.Condition == planner.ConditionRunning &&
		v.areAll(targets, func(r replicas.Replica) bool { return r.Set != nil && !awaitsLowerOrdinal(v, r.ID) })
}

// awaitsLowerOrdinal reports whether OrderedReady keeps the controller from creating the replica's pod.
func awaitsLowerOrdinal(v clusterSnapshot, id regions.ReplicaID) bool {
	sts, expected := v.replica(id).Set, planner.ExpectedReplicas(v.states[id.Cluster])
	return sts != nil && !sts.Parallel && slices.ContainsFunc(expected, func(below regions.ReplicaID) bool {
		return below.Pool == id.Pool && below.Ordinal < id.Ordinal && !v.replica(below).IsUp()
	})
}

// isTargetUnhealthy queries the database if the target of a repair is ready.
func (g disruptionGuard) isTargetUnhealthy(ctx context.Context) bool {
	if !g.step.Payload.Repairs {
		return false
	}
	seen, err := g.run.observeAll(ctx, g.run.activeClusters())
	if err != nil || !seen.replica(g.step.Payload.Targets[0]).IsUp() {
		return false
	}
	return g.newStepCheck().IsUnhealthy(g.newCollector().Collect(ctx, g.plannerInput(seen), g.run.plan, evidence.Health))
}
