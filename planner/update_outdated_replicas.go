package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// replica is one replica of a pool.
type replica struct {
	pool    *pool
	ordinal int
}

func (r replica) id() regions.ReplicaID { return r.pool.replicaID(r.ordinal) }

// stuckReplica is a replica that is down or sick, and that a new pod may repair.
type stuckReplica struct {
	replica
	// outOfOrder is set if the controller would first replace a replica with a higher ordinal, so that the repair needs OnDelete.
	outOfOrder bool
	// inPlace is set instead if the replica is repaired at its previous revision. It is updated later, in order.
	inPlace bool
	// lacksQuorum is set if the replica cannot become ready before others are repaired too (repair_crash_loop.go).
	lacksQuorum bool
}

// pendingUpdates has the replicas that do not run the desired template: stuck ones, which are repaired first, and those to update
// afterwards. Clusters are in rollout order, and the highest ordinal comes first.
type pendingUpdates struct {
	stuck  []stuckReplica
	update []replica
}

// countUpdatedByRepair counts the repairs that also apply the desired template. Such a replica can serve as the canary.
func (o pendingUpdates) countUpdatedByRepair() int {
	n := 0
	for _, r := range o.stuck {
		if !r.inPlace {
			n++
		}
	}
	return n
}

func (ps *planState) outdatedReplicas() pendingUpdates {
	var all pendingUpdates
	crashing := ps.crashingWithoutQuorum()
	for _, s := range ps.clusters {
		here := lists.FlatMap(ps.poolsIn(s), func(p *pool) []stuckReplica { return ps.replicasToRepair(p, crashing) })
		sortInUpdateOrder(ps, s, here, func(r stuckReplica) replica { return r.replica })
		all.stuck = append(all.stuck, here...)
	}
	sortByNeed(ps, all.stuck, func(r stuckReplica) replica { return r.replica })
	withoutQuorum := func(r stuckReplica) bool { return r.lacksQuorum }
	all.stuck = slices.Concat(lists.Filter(all.stuck, withoutQuorum), slices.DeleteFunc(slices.Clone(all.stuck), withoutQuorum))
	updated := map[replica]bool{}
	for i := range all.stuck {
		r := &all.stuck[i]
		r.chooseMethod(ps, updated)
		updated[r.replica] = !r.inPlace
	}
	for _, s := range ps.clusters {
		var here []replica
		for _, p := range ps.poolsIn(s) {
			outdated := lists.Map(p.outdatedOrdinals(), func(ordinal int) replica { return replica{p, ordinal} })
			here = append(here, lists.Filter(outdated, func(r replica) bool { return !updated[r] })...)
		}
		sortInUpdateOrder(ps, s, here, func(r replica) replica { return r })
		all.update = append(all.update, here...)
	}
	return all
}

// sortInUpdateOrder gives the StatefulSets of a cluster's zones the order of a single one.
func sortInUpdateOrder[R any](ps *planState, s *targetCluster, all []R, replicaOf func(R) replica) {
	if ps.Topology.HasStatefulSetPerZone() {
		slices.SortStableFunc(all, func(a, b R) int { return ps.Topology.CompareUpdateOrder(s.spec, replicaOf(a).id(), replicaOf(b).id()) })
	}
}

// replicasToRepair returns a pool's outdated replicas that are stuck or sick. With OrderedReady, the controller creates a pod only when
// all lower ordinals are ready, so the lowest comes first. If there are crashing replicas, which have lost the quorum, no running one is
// repaired.
func (ps *planState) replicasToRepair(p *pool, crashing []replica) (out []stuckReplica) {
	for _, ordinal := range p.outdatedOrdinals() {
		switch r := (replica{p, ordinal}); {
		case slices.Contains(crashing, r):
			out = append(out, stuckReplica{replica: r, lacksQuorum: true})
		case r.needsMembershipChange(), len(crashing) > 0 && p.observe(ordinal).IsRunning():
		case r.isStuck(), r.isBeingRecreated(), ordinal < p.liveReplicas() && ps.isSick(r.id()):
			out = append(out, stuckReplica{replica: r})
		}
	}
	if len(out) > 0 && !p.live.Parallel && !slices.ContainsFunc(out, func(r stuckReplica) bool { return r.lacksQuorum }) {
		slices.Reverse(out)
	}
	return out
}

// chooseMethod lets the partition update the replica if all higher ordinals are updated by then. Otherwise it prefers OnDelete, unless
// recreating the pod at the current revision is all that the replica needs, or all that is safe under GitOps.
func (r *stuckReplica) chooseMethod(ps *planState, updated map[replica]bool) {
	p := r.pool
	r.outOfOrder = r.isBeingRecreated() || slices.ContainsFunc(p.outdatedOrdinals(), func(ordinal int) bool {
		return ordinal > r.ordinal && ordinal < p.liveReplicas() && !updated[replica{p, ordinal}]
	})
	if r.outOfOrder && r.isStuck() && p.findPod(r.ordinal).Revision != p.live.CurrentRevision &&
		(p.targetRevision == p.live.CurrentRevision || p.gitOpsController() != "" && !ps.GitOpsSuspended) {
		r.outOfOrder, r.inPlace, r.lacksQuorum = false, true, false
	}
}

// isBeingRecreated reports whether an earlier run was killed after it had deleted the replica's pod under OnDelete.
func (r replica) isBeingRecreated() bool {
	process := r.pool.observe(r.ordinal).Process
	return r.pool.live.Repairing && r.ordinal < r.pool.live.Replicas &&
		(process == replicas.Terminating || process == replicas.Absent && r.pool.live.Parallel)
}

// isStuck reports whether the replica's pod exists but is not ready, and a pod from another revision may fix that.
func (r replica) isStuck() bool {
	return !r.needsMembershipChange() && r.pool.observe(r.ordinal).IsStuck()
}

// needsMembershipChange reports whether a new pod alone cannot repair the replica.
func (r replica) needsMembershipChange() bool {
	return slices.Contains(r.pool.joins, r.ordinal) || r.pool.needsReplace[r.ordinal] != ""
}
