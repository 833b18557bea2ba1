package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// moves has the ordinals of a pool whose membership an apply changes, or cannot repair.
type moves struct {
	// departs are removed permanently, highest first.
	departs []int
	// recalls have an unfinished removal or replacement that is cancelled.
	recalls []int
	// stale have a recorded change that matches nothing in the database or the cluster. They are cancelled too, which clears it.
	stale []int
	// joins have an unfinished join: the database expects them, or their pods run without being members.
	joins []int
	// out has the members that only `quorate replace` can recover, each with the reason.
	out map[int]string
}

func (pic *picture) canMove() bool {
	return pic.Profile.Members.CanRemove() && !pic.Topology.DeclaresMembers()
}

// withMoves determines the membership changes, and drops the removed replicas from their pools, so that other operations see the pools at
// their final size. During a multi-region expansion they stay, because they are updated too.
func (pic *picture) withMoves() *picture {
	pic.spreading = pic.isExpandingRegions()
	for _, p := range pic.pools() {
		if !pic.initialised || p.site.away() {
			continue
		}
		p.findStaleMoves(pic)
		if pic.canMove() && !p.scaledUpByHand() {
			p.findDepartures(pic)
		}
		p.findRecalls(pic)
		p.findOutsiders(pic)
	}
	return pic
}

// scaledUpByHand reports whether the StatefulSet was scaled beyond the topology outside quorate, perhaps in an emergency.
func (p *pool) scaledUpByHand() bool {
	state := p.site.state
	return p.want < p.members && p.replicas() == p.members && p.byHand() &&
		!slices.ContainsFunc(regions.Moving(state), func(m regions.Move) bool { return !isActiveMember(state.Members, m.Replica) })
}

// move returns a replica's unfinished membership change, or nil.
func (p *pool) move(ordinal int) *regions.Move {
	if m := p.site.state.Record.MoveOf(p.id(ordinal)); m != nil && !m.Ended && !slices.Contains(p.stale, ordinal) {
		return m
	}
	return nil
}

func (p *pool) moving() []regions.Move {
	return slices.DeleteFunc(regions.Moving(p.site.state), func(m regions.Move) bool {
		return m.Replica.Pool != p.name || !m.Replica.Possible()
	})
}

// findStaleMoves finds recorded changes that no step could finish, and that would block other commands permanently.
func (p *pool) findStaleMoves(pic *picture) {
	for _, m := range p.moving() {
		if p.isStaleMove(pic, m) {
			p.stale = append(p.stale, m.Replica.Ordinal)
		}
	}
}

func (p *pool) isStaleMove(pic *picture, m regions.Move) bool {
	members := pic.members()
	ordinal, listed := m.Replica.Ordinal, members.Of(m.Replica)
	unaddressed := slices.ContainsFunc(members.Among(m.Members), func(m regions.DatabaseMember) bool { return m.Address == "" })
	switch {
	case m.Kind == regions.MoveJoins && !pic.Topology.RunsListMembers(): // no joins are recorded for this database
		return true
	case members == nil || unaddressed:
		return false
	case len(listed) == 0 && ordinal >= p.members && p.pod(ordinal) == nil: // the replica does not exist
		skipsOrdinals := ordinal > p.members && p.move(ordinal-1) == nil
		return skipsOrdinals || m.Kind == regions.MoveLeaves && len(m.Disks) == 0
	}
	// Neither a volume nor a previous member is left to remove.
	return m.Kind == regions.MoveReplaced && len(m.Disks) == 0 && len(listed) == 1 && p.serves(ordinal) &&
		isActiveMember(members, m.Replica)
}

// findDepartures removes the highest ordinals from the pool. A member that has already left the database cannot return, whatever the
// topology says: it and all higher ordinals are removed before new replicas take their place.
func (p *pool) findDepartures(pic *picture) {
	all, stay := p.members, p.want
	for _, m := range p.moving() {
		ordinal := m.Replica.Ordinal
		if slices.Contains(p.stale, ordinal) {
			continue
		}
		if m.Kind == regions.MoveLeaves && pic.isGone(m) {
			stay = min(stay, ordinal)
		}
		all = max(all, ordinal+1)
	}
	for ordinal := all - 1; ordinal >= stay; ordinal-- {
		p.departs = append(p.departs, ordinal)
	}
	if len(p.departs) > 0 {
		if p.leftAlone = false; !pic.spreading {
			p.resize(stay)
		}
	}
}

// resize makes the pool look as if it never had more than n replicas.
func (p *pool) resize(n int) {
	p.members, p.created = min(p.members, n), min(p.created, n)
	if p.live != nil {
		live := *p.live
		live.Replicas, live.Partition = min(live.Replicas, n), min(live.Partition, n)
		p.live = &live
	}
}

// isGone reports whether the member of a change has left the database. The change comes from a single cluster, so it may name more
// members, but never hides one that the database lists for the replica. Without a member list, only a deleted PVC proves the removal.
func (pic *picture) isGone(m regions.Move) bool {
	members, state := pic.members(), pic.findCluster(m.Replica.Cluster).state
	hasOldVolume := slices.ContainsFunc(m.Disks, func(disk regions.GivenUp) bool { c := disk.In(state); return c != nil && !c.Terminating })
	if members == nil {
		hasVolume := slices.ContainsFunc(claimsOf(state, m.Replica), func(c regions.ClaimState) bool { return !c.Terminating })
		return len(m.Disks) > 0 && !hasVolume
	}
	isSuccessor := m.Kind == regions.MoveReplaced && !hasOldVolume // a replaced replica joins as a new member, on a new volume
	return len(members.Among(m.Members)) == 0 && (isSuccessor || len(members.Of(m.Replica)) == 0)
}

// isActiveMember reports whether the database lists the replica as a live voter that is not leaving.
func isActiveMember(members regions.DatabaseMembers, id regions.ReplicaID) bool {
	return slices.ContainsFunc(members.Of(id), func(m regions.DatabaseMember) bool { return m.Live && !m.Leaving && !m.Learner })
}

// findRecalls finds the changes that can be cancelled: the replica is in the topology, and still has its member and its volume.
func (p *pool) findRecalls(pic *picture) {
	for _, m := range p.moving() {
		ordinal := m.Replica.Ordinal
		switch {
		case slices.Contains(p.departs, ordinal):
		case m.Kind == regions.MoveLeaves, slices.Contains(p.stale, ordinal):
			p.recalls = append(p.recalls, ordinal)
		case m.Kind == regions.MoveJoins:
		case p.untouched(pic, m):
			p.recalls = append(p.recalls, ordinal)
		default:
			p.keepOut(ordinal, "`quorate replace "+m.Replica.String()+"` has not finished")
		}
	}
}

// untouched reports whether a replica marked for replacement is still ready with its old member and volumes.
func (p *pool) untouched(pic *picture, m regions.Move) bool {
	goes := func(disk regions.GivenUp) bool { c := disk.In(p.site.state); return c == nil || c.Terminating }
	return p.serves(m.Replica.Ordinal) && len(m.Disks) > 0 && !slices.ContainsFunc(m.Disks, goes) &&
		(pic.Profile.Members.List == nil || pic.members() != nil && !pic.isGone(m))
}

// staysOut counts the replicas above spec.replicas that the plan does not start.
func (p *pool) staysOut() int {
	n := 0
	for ordinal := range p.out {
		if ordinal >= p.replicas() {
			n++
		}
	}
	return n
}

func (p *pool) keepOut(ordinal int, why string) {
	if p.out == nil {
		p.out = map[int]string{}
	}
	p.out[ordinal] = why
}

// findOutsiders finds the replicas that would not join just by being started, if the database has dynamic membership.
func (p *pool) findOutsiders(pic *picture) {
	if !pic.Topology.RunsListMembers() {
		return
	}
	members := pic.members()
	for ordinal := range p.want {
		listed, move := members.Of(p.id(ordinal)), p.move(ordinal)
		switch {
		case p.out[ordinal] != "" || slices.Contains(p.departs, ordinal):
		case move != nil && move.Kind == regions.MoveJoins, len(listed) > 0 && listed[0].Learner,
			members != nil && len(listed) == 0 && ordinal < p.members:
			p.halfIn(ordinal)
		case ordinal >= p.created && ordinal < p.members && !p.stillFounds(ordinal, listed):
			p.keepOut(ordinal, "it is a database member, but its volume is lost")
		}
	}
	if _, lacks := p.out[p.members-1]; lacks {
		p.resize(p.created) // no step starts it
	}
}

// halfIn counts a joining replica as part of the pool from now on.
func (p *pool) halfIn(ordinal int) {
	p.joins, p.members = append(p.joins, ordinal), max(p.members, ordinal+1)
	if p.live != nil && p.live.Replicas == ordinal {
		live := *p.live
		live.Replicas, live.Partition = ordinal+1, max(live.Partition, ordinal+1)
		p.live = &live
	}
}

// stillFounds reports whether the replica is in the bootstrap member list and has never run.
func (p *pool) stillFounds(ordinal int, listed regions.DatabaseMembers) bool {
	return slices.Contains(p.site.state.MemberList.Founders(), p.id(ordinal)) && (len(listed) == 0 || !listed[0].Started)
}

func (pic *picture) replicasOf(ordinals func(*pool) []int) []replica {
	var out []replica
	for _, p := range pic.pools() {
		for _, ordinal := range ordinals(p) {
			out = append(out, replica{p, ordinal})
		}
	}
	return out
}

func (pic *picture) departing() []replica {
	if pic.removed {
		return nil
	}
	return pic.replicasOf(func(p *pool) []int { return p.departs })
}

func (pic *picture) recalled() []replica {
	return pic.replicasOf(func(p *pool) []int { return p.recalls })
}

func (pic *picture) joining() []replica {
	return pic.replicasOf(func(p *pool) []int { return p.joins })
}

func identities(replicas []replica) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, r := range replicas {
		out = append(out, r.id())
	}
	return out
}

// regroup updates the simulated membership, and returns the fault tolerance afterwards.
func (d *draft) regroup(pic *picture, come, leave []regions.ReplicaID) *regions.Exposure {
	layout := &d.members.Layout
	layout.Members = slices.DeleteFunc(slices.Clone(layout.Members), func(m regions.Member) bool { return slices.Contains(leave, m.ID) })
	for _, id := range come {
		if !slices.ContainsFunc(layout.Members, func(m regions.Member) bool { return m.ID == id }) {
			layout.Members = append(layout.Members, pic.declared(id))
		}
	}
	if layout.Model == regions.ModelQuorumGroup { // the voter count that the database reported no longer applies
		layout.Replication, d.plan.Promise.Replication = nil, nil
	}
	d.recovered(slices.Concat(come, leave)...)
	exposure := d.members.Exposure()
	return &exposure
}

// declared returns the declared placement of a replica that does not run yet.
func (pic *picture) declared(id regions.ReplicaID) regions.Member {
	members := regions.DeclaredLayout(pic.Topology).Members
	if i := slices.IndexFunc(members, func(m regions.Member) bool { return m.ID == id }); i >= 0 {
		return members[i]
	}
	return regions.Member{ID: id, Region: pic.Topology.RegionOf(id.Cluster)}
}

// inRegion counts at this point of the plan.
func (d *draft) inRegion(region string) int {
	n := 0
	for _, m := range d.members.Layout.Members {
		if m.Region == region {
			n++
		}
	}
	return n
}
