package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// turnToLeave is the point in a plan at which replicas are removed.
type turnToLeave int

const (
	// leaveFirst is before any apply, while no template has changed and the other replicas still accept the departing ones.
	leaveFirst turnToLeave = iota
	// leaveRepaired is after the remaining replicas have recovered, because the removal needs them.
	leaveRepaired
	// leaveLast is after the scale-up, so that the new replicas can take over the data and the votes.
	leaveLast
)

func (pic *picture) turnToLeave() turnToLeave {
	founding := slices.ContainsFunc(pic.sites, func(s *site) bool { return s.state.MemberList.Founds() })
	switch {
	case pic.spreading:
		return leaveLast
	case pic.lacksReplicas():
		return leaveRepaired
	case !pic.addsReplicas(), pic.halfOut(), pic.mustLeaveFirst(), founding:
		return leaveFirst
	}
	return leaveLast
}

// lacksReplicas reports whether the plan must start or join any of the remaining replicas.
func (pic *picture) lacksReplicas() bool {
	return slices.ContainsFunc(pic.pools(), func(p *pool) bool {
		return p.replicas() < p.members || p.members > 0 && !p.site.away() && FindSet(p.site.state, p.name) == nil || len(p.joins) > 0
	})
}

// mustLeaveFirst reports whether applying the overlays would obstruct a removal.
func (pic *picture) mustLeaveFirst() bool {
	return slices.ContainsFunc(pic.pools(), func(p *pool) bool { return p.templateChanged || p.site.leaves })
}

// halfOut reports whether an earlier run started to remove a replica. The database may then look unhealthy.
func (pic *picture) halfOut() bool { return slices.ContainsFunc(pic.departing(), replica.moves) }

// moves reports whether the replica has a recorded membership change that the database does not contradict. It affects only the order of
// steps.
func (r replica) moves() bool {
	return r.pool.move(r.ordinal) != nil && !isActiveMember(r.pool.site.state.Members, r.id())
}

// removalStarted reports whether the database confirms a recorded removal: the member is decommissioning, gone or a learner. Only such a
// removal may finish without the survival goal and capacity checks.
func (r replica) removalStarted() bool {
	members := r.pool.site.state.Members
	return r.pool.move(r.ordinal) != nil && members != nil &&
		!slices.ContainsFunc(members.Of(r.id()), func(m regions.DatabaseMember) bool { return !m.Leaving && !m.Learner })
}

// leaveAt returns an operation that scales down if this is the chosen phase.
func leaveAt(turn turnToLeave) operation {
	return func(pic *picture, d *draft) {
		if pic.turnToLeave() != turn {
			return
		}
		if turn != leaveRepaired {
			recall(pic, d)
		}
		scaleIn(pic, d)
		if turn == leaveFirst {
			d.beforeAll()
		}
	}
}

// recall keeps replicas that an earlier run started to remove, unless the plan already has this step.
func recall(pic *picture, d *draft) {
	ids := identities(pic.recalled())
	if len(ids) == 0 || slices.ContainsFunc(d.plan.Steps, func(s Step) bool { return s.ID == "recall" }) {
		return
	}
	d.link(Step{
		ID: "recall", Kind: KindRecall, Summary: "Cancel the removal of " + joinIDs(ids),
		Why:     "an earlier run started to remove " + itThem(len(ids)) + ", but the topology still includes " + itThem(len(ids)),
		Payload: Payload{Targets: ids},
	})
}

// scaleIn decommissions members, together or one at a time according to the profile, and then scales down each StatefulSet.
func scaleIn(pic *picture, d *draft) {
	left := pic.departing()
	if len(left) == 0 {
		return
	}
	refuseRemoval(pic, d, left)
	if pic.turnToLeave() != leaveLast && !pic.halfOut() {
		checkHealth(pic, d, "leave")
		if pic.turnToLeave() == leaveFirst && pic.unverifiedRun() != "" { // a run stopped between two removals
			soak(d, "leave", pic.Topology.Spec.Rollout.SoakDuration())
		}
	}
	// If the scale-up comes last only because a removal is in progress, it follows immediately, and the layout in between is temporary.
	passing := slices.ContainsFunc(left, replica.removalStarted) && pic.addsReplicas() && !pic.mustLeaveFirst()
	for len(left) > 0 {
		group := left
		if !pic.Profile.Members.Together {
			group = []replica{nextToLeave(pic, d, left)}
		}
		left = slices.DeleteFunc(slices.Clone(left), func(r replica) bool { return slices.Contains(group, r) })
		step := pic.decommissionStep(group)
		step.Payload.Last = pic.spreading
		step.Exposure = d.regroup(pic, nil, step.Payload.Targets)
		refuseWeaker(pic, d, step, len(left) == 0 && !passing)
		d.link(step)
		for _, r := range group {
			d.link(pic.scaleDownStep(r))
		}
		if !slices.ContainsFunc(left, replica.moves) {
			checkHealth(pic, d, step.ID)
			soak(d, step.ID, pic.Topology.Spec.Rollout.SoakDuration())
		}
	}
}

// nextToLeave chooses among the pools' highest ordinals. It prefers a removal in progress, then a replica that is down, then the region
// with the most members, so that no region holds a majority of votes for longer than necessary.
func nextToLeave(pic *picture, d *draft, left []replica) replica {
	highest := slices.DeleteFunc(slices.Clone(left), func(r replica) bool { return slices.Contains(left, replica{r.pool, r.ordinal + 1}) })
	urgency := func(r replica) int {
		switch {
		case r.moves():
			return 2
		case !r.pool.serves(r.ordinal):
			return 1
		}
		return 0
	}
	return slices.MaxFunc(highest, func(a, b replica) int {
		order := cmp.Or(urgency(a)-urgency(b), d.inRegion(a.pool.site.region)-d.inRegion(b.pool.site.region))
		if s := a.pool.site; order == 0 && s == b.pool.site {
			return pic.Topology.CompareGrowth(s.cluster, a.id(), b.id())
		}
		return order
	})
}

func (pic *picture) decommissionStep(group []replica) Step {
	ids, s := identities(group), group[0].pool.site
	step := Step{
		ID: "remove", Kind: KindRemove, Summary: "Decommission " + joinIDs(ids),
		Why: "data moves to the remaining replicas first, which can take hours", Payload: Payload{Targets: ids},
	}
	step.Payload.MovesData = pic.Profile.Members.List.Holds != ""
	if !pic.Profile.Members.Together {
		step.ID, step.Why = s.name+"/remove/"+ids[0].Pod(), "transfers leadership first if it is the leader"
	}
	if len(ClustersWith(ids)) == 1 {
		step.Cluster = s.name
	}
	if !slices.ContainsFunc(group, func(r replica) bool { return r.pool.site.region != s.region }) {
		step.Region = s.region
	}
	return step
}

func (pic *picture) scaleDownStep(r replica) Step {
	id, replicas := r.id(), r.ordinal
	step := Step{
		ID: id.Cluster + "/shrink/" + id.Pod(), Kind: KindShrink, Cluster: id.Cluster, Region: r.pool.site.region,
		Summary: "Delete pod " + id.String() + " and retain its PVC",
		Why:     fmt.Sprintf("replicas %d → %d, once another region confirms that the member is decommissioned", replicas+1, replicas),
		Payload: Payload{Pool: id.Pool, Replicas: &replicas, Targets: []regions.ReplicaID{id}},
	}
	if pic.LeaveClaims && pic.retentionRefusal(r.pool.site) != nil {
		step.Summary, step.Payload.LeaveClaims = "Delete pod "+id.String()+" and keep its PVC under the same name", true
	}
	return step
}

// leavesClaims reports whether a replaced replica keeps its PVC, because the user may not modify PVs.
func (pic *picture) leavesClaims(cluster string) bool {
	return pic.LeaveClaims && slices.Contains(pic.VolumesDenied, cluster)
}

// Removed returns the replicas that the plan removes permanently.
func (p *Plan) Removed() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, s := range p.Steps {
		if t := s.Traits(); t.Removes && t.Replicas == Ends {
			out = append(out, s.Payload.Targets...)
		}
	}
	return out
}
