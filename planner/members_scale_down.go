package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// scaleDownPhase is the point in a plan at which replicas are removed.
type scaleDownPhase int

const (
	// scaleDownFirst is before any apply, while no template has changed and the other replicas still accept the departing ones.
	scaleDownFirst scaleDownPhase = iota
	// scaleDownAfterRepair is after the remaining replicas have recovered, because the removal needs them.
	scaleDownAfterRepair
	// scaleDownLast is after the scale-up, so that the new replicas can take over the data and the votes.
	scaleDownLast
)

func (ps *planState) chooseScaleDownPhase() scaleDownPhase {
	bootstrapping := slices.ContainsFunc(ps.clusters, func(s *targetCluster) bool { return s.state.MemberList.Bootstraps() })
	switch {
	case ps.expandingRegions:
		return scaleDownLast
	case ps.hasMissingReplicas():
		return scaleDownAfterRepair
	case !ps.addsReplicas(), ps.isRemovalInProgress(), ps.mustScaleDownBeforeApply(), bootstrapping:
		return scaleDownFirst
	}
	return scaleDownLast
}

// hasMissingReplicas reports whether the plan must start or join any of the remaining replicas.
func (ps *planState) hasMissingReplicas() bool {
	return slices.ContainsFunc(ps.allPools(), func(p *pool) bool {
		return p.liveReplicas() < p.members || p.members > 0 && !p.cluster.isUnavailable() && FindStatefulSet(p.cluster.state,
			p.name) == nil || len(p.joins) > 0
	})
}

// mustScaleDownBeforeApply reports whether applying the overlays would obstruct a removal.
func (ps *planState) mustScaleDownBeforeApply() bool {
	return slices.ContainsFunc(ps.allPools(), func(p *pool) bool { return p.templateChanged || p.cluster.beingRemoved })
}

// isRemovalInProgress reports whether an earlier run started to remove a replica. The database may then look unhealthy.
func (ps *planState) isRemovalInProgress() bool {
	return slices.ContainsFunc(ps.replicasToRemove(), replica.hasPendingChange)
}

// hasPendingChange reports whether the replica has a recorded membership change that the database does not contradict. It affects only
// the order of steps.
func (r replica) hasPendingChange() bool {
	return r.pool.pendingMembershipChange(r.ordinal) != nil && !isActiveMember(r.pool.cluster.state.Members, r.id()) ||
		r.isStoppedForRemoval() || slices.Contains(r.pool.draining, r.ordinal)
}

// removalStarted reports whether the database confirms a recorded removal: the member is decommissioning, gone or a learner, or its pod
// was stopped. Only such a removal may finish without the survival goal and capacity checks.
func (r replica) removalStarted() bool {
	members := r.pool.cluster.state.Members
	return r.isStoppedForRemoval() || r.pool.pendingMembershipChange(r.ordinal) != nil && members != nil &&
		!slices.ContainsFunc(members.ForReplica(r.id()), func(m regions.DatabaseMember) bool { return !m.Removing && !m.Learner })
}

// scaleDownAt returns an operation that scales down if this is the chosen phase.
func scaleDownAt(phase scaleDownPhase) planningPass {
	return func(ps *planState, b *planBuilder) {
		if ps.chooseScaleDownPhase() != phase {
			return
		}
		if phase != scaleDownAfterRepair {
			cancelRemovals(ps, b)
		}
		scaleDown(ps, b)
		if phase == scaleDownFirst {
			b.endChainAsBarrier()
		}
	}
}

// cancelRemovals keeps replicas that an earlier run started to remove, unless the plan already has this step.
func cancelRemovals(ps *planState, b *planBuilder) {
	ids := replicaIDs(ps.replicasWithCancelledChange())
	if len(ids) == 0 || slices.ContainsFunc(b.plan.Steps, func(s Step) bool { return s.ID == "recall" }) {
		return
	}
	b.chainStep(Step{
		ID: "recall", Kind: KindCancelRemoval, Summary: "Cancel the removal of " + joinIDs(ids),
		Why:     "an earlier run started to remove " + itOrThem(len(ids)) + ", but the topology still includes " + itOrThem(len(ids)),
		Payload: Payload{Targets: ids},
	})
}

// scaleDown decommissions members, together or one at a time according to the profile, and then scales down each StatefulSet.
func scaleDown(ps *planState, b *planBuilder) {
	remaining := ps.replicasToRemove()
	if len(remaining) == 0 {
		return
	}
	refuseUnsafeScaleDown(ps, b, remaining)
	if ps.chooseScaleDownPhase() != scaleDownLast && !ps.isRemovalInProgress() {
		addHealthCheck(ps, b, "leave")
		if ps.chooseScaleDownPhase() == scaleDownFirst && ps.unverifiedRun() != "" { // a run stopped between two removals
			addSoak(b, "leave", ps.Topology.Spec.Rollout.SoakDuration())
		}
	}
	// If the scale-up comes last only because a removal is in progress, it follows immediately, and the layout in between is temporary.
	b.temporaryLayout = slices.ContainsFunc(remaining, replica.removalStarted) && ps.addsReplicas() && !ps.mustScaleDownBeforeApply()
	for len(remaining) > 0 {
		group := remaining
		if !ps.Profile.Members.RemoveTogether {
			group = []replica{nextReplicaToRemove(ps, b, remaining)}
			prepareRemoval(ps, b, group[0])
		}
		remaining = slices.DeleteFunc(slices.Clone(remaining), func(r replica) bool { return slices.Contains(group, r) })
		step := ps.decommissionStep(group)
		step.Payload.Last = ps.expandingRegions
		step.FaultTolerance = b.applyMembershipChange(ps, nil, step.Payload.Targets)
		b.chainStep(step)
		for _, r := range group {
			b.chainStep(ps.scaleDownStep(r))
		}
		if !slices.ContainsFunc(remaining, replica.hasPendingChange) {
			addHealthCheck(ps, b, step.ID)
			addSoak(b, step.ID, ps.Topology.Spec.Rollout.SoakDuration())
		}
	}
}

// nextReplicaToRemove chooses among the pools' highest ordinals. It prefers a removal in progress, then a replica that is down, then the
// region with the most members, so that no region holds a majority of votes for longer than necessary.
func nextReplicaToRemove(ps *planState, b *planBuilder, remaining []replica) replica {
	highest := slices.DeleteFunc(slices.Clone(remaining), func(r replica) bool {
		return slices.Contains(remaining, replica{
			r.pool,
			r.ordinal + 1,
		})
	})
	urgency := func(r replica) int {
		switch {
		case r.hasPendingChange():
			return 2
		case !r.pool.isReady(r.ordinal):
			return 1
		}
		return 0
	}
	return slices.MaxFunc(highest, func(x, y replica) int {
		order := cmp.Or(urgency(x)-urgency(y), b.countMembersInRegion(x.pool.cluster.region)-b.countMembersInRegion(y.pool.cluster.region))
		if s := x.pool.cluster; order == 0 && s == y.pool.cluster {
			return ps.Topology.CompareScaleUpOrder(s.spec, x.id(), y.id())
		}
		return order
	})
}

func (ps *planState) decommissionStep(group []replica) Step {
	ids, s := replicaIDs(group), group[0].pool.cluster
	step := Step{
		ID: "remove", Kind: KindDecommission, Summary: "Decommission " + joinIDs(ids),
		Why: "data moves to the remaining replicas first, which can take hours", Payload: Payload{Targets: ids},
	}
	step.Payload.MovesData = ps.Profile.Members.List.DataCopies != ""
	if !ps.Profile.Members.RemoveTogether {
		step.ID, step.Why = s.name+"/remove/"+ids[0].Pod(), "transfers leadership first if it is the leader"
	}
	if step.Payload.Stopped = ps.Profile.Members.StopsBeforeRemoval(); step.Payload.Stopped {
		step.Why = "its pod has stopped"
	}
	if len(ClustersOfReplicas(ids)) == 1 {
		step.Cluster = s.name
	}
	if !slices.ContainsFunc(group, func(r replica) bool { return r.pool.cluster.region != s.region }) {
		step.Region = s.region
	}
	return step
}

func (ps *planState) scaleDownStep(r replica) Step {
	id, replicas := r.id(), r.ordinal
	step := Step{
		ID: id.Cluster + "/shrink/" + id.Pod(), Kind: KindScaleDown, Cluster: id.Cluster, Region: r.pool.cluster.region,
		Summary: "Delete pod " + id.String() + " and retain its PVC",
		Why:     fmt.Sprintf("replicas %d → %d, once another region confirms that the member is decommissioned", replicas+1, replicas),
		Payload: Payload{Pool: id.Pool, Replicas: &replicas, Targets: []regions.ReplicaID{id}},
	}
	if ps.KeepPVCNames && ps.retentionRefusal(r.pool.cluster) != nil {
		step.Summary, step.Payload.KeepPVCNames = "Delete pod "+id.String()+" and keep its PVC under the same name", true
	}
	if ps.Profile.Members.StopsBeforeRemoval() {
		step.Summary, step.Why = "Retain the PVC of "+id.String(), "once another region confirms that the member is decommissioned"
		if step.Payload.KeepPVCNames {
			step.Summary += " under the same name"
		}
	}
	return step
}

// keepsPVCNames reports whether a replaced replica keeps its PVC, because the user may not modify PVs.
func (ps *planState) keepsPVCNames(cluster string) bool {
	return ps.KeepPVCNames && slices.Contains(ps.VolumesDenied, cluster)
}

// RemovedReplicas returns the replicas that the plan removes permanently.
func (p *Plan) RemovedReplicas() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, s := range p.Steps {
		if t := s.Traits(); t.Removes && t.Replicas == EffectStops {
			out = append(out, s.Payload.Targets...)
		}
	}
	return out
}
