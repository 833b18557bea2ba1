package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/replicas"
	"quorate.dev/quorate/regions"
)

// replica is one replica of a pool.
type replica struct {
	pool    *pool
	ordinal int
}

func (r replica) id() regions.ReplicaID { return r.pool.replicaID(r.ordinal) }

// stuckReplica is a replica that is down and that a new pod may repair.
type stuckReplica struct {
	replica
	// inPlace is set if the replica is repaired at its previous revision, because its controller would otherwise first replace a healthy
	// replica with a higher ordinal. It is updated later, in order.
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
		var here pendingUpdates
		for _, p := range s.pools {
			o := p.outdatedReplicasInPool(crashing)
			here.stuck, here.update = append(here.stuck, o.stuck...), append(here.update, o.update...)
		}
		if ps.Topology.HasStatefulSetPerZone() { // use the order of a single StatefulSet over all zones
			compare := func(a, b replica) int { return ps.Topology.CompareUpdateOrder(s.spec, a.id(), b.id()) }
			slices.SortStableFunc(here.stuck, func(a, b stuckReplica) int { return compare(a.replica, b.replica) })
			slices.SortStableFunc(here.update, compare)
		}
		all.stuck, all.update = append(all.stuck, here.stuck...), append(all.update, here.update...)
	}
	// A replica in which only a sidecar fails may have to keep voting until the others are repaired.
	first := func(r stuckReplica) bool {
		return slices.ContainsFunc(all.stuck, func(o stuckReplica) bool {
			pod := o.pool.findPod(o.ordinal)
			return o.pool == r.pool && (pod == nil || pod.Waiting == "" || replicas.IsCrashing(pod, ps.Now))
		})
	}
	all.stuck = slices.Concat(lists.Filter(all.stuck, first), slices.DeleteFunc(slices.Clone(all.stuck), first))
	return all
}

// outdatedReplicasInPool classifies a pool's outdated replicas. A repair applies the new template if no healthy outdated replica within
// spec.replicas has a higher ordinal. With OrderedReady, the controller creates a pod only when all lower ordinals are ready, so the
// lowest stuck replica is repaired first, and all but the highest are repaired in place. If there are crashing replicas, which have lost
// the quorum, no running one is repaired.
func (p *pool) outdatedReplicasInPool(crashing []replica) pendingUpdates {
	var out pendingUpdates
	healthyAbove := false
	for _, ordinal := range p.outdatedOrdinals() {
		r := replica{p, ordinal}
		switch {
		case !healthyAbove && slices.Contains(crashing, r):
			out.stuck = append(out.stuck, stuckReplica{replica: r, lacksQuorum: true})
		case !r.isStuck(), len(crashing) > 0 && p.findPod(ordinal).Running() && !slices.Contains(crashing, r):
			out.update = append(out.update, r)
			healthyAbove = healthyAbove || ordinal < p.liveReplicas()
		case !healthyAbove && (len(out.stuck) == 0 || p.live.Parallel):
			out.stuck = append(out.stuck, stuckReplica{replica: r})
		default:
			out.update = append(out.update, r)
			out.stuck = append(out.stuck, stuckReplica{replica: r, inPlace: true})
		}
	}
	if p.live != nil && !p.live.Parallel && !slices.ContainsFunc(out.stuck, func(r stuckReplica) bool { return r.lacksQuorum }) {
		slices.Reverse(out.stuck)
	}
	return out
}

// isStuck reports whether the replica's pod exists but is not ready, and a pod from another revision may fix that.
func (r replica) isStuck() bool {
	return !r.needsMembershipChange() && replicas.IsStuck(r.pool.live, r.pool.findPod(r.ordinal))
}

// needsMembershipChange reports whether a new pod alone cannot repair the replica.
func (r replica) needsMembershipChange() bool {
	return slices.Contains(r.pool.joins, r.ordinal) || r.pool.needsReplace[r.ordinal] != ""
}
