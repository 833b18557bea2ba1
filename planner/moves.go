package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// moves are the replicas of a pool whose membership an apply changes, or cannot mend.
type moves struct {
	// departs are the ordinals that leave for good, the highest first.
	departs []int
	// recalls were leaving, or about to be replaced, and stay after all.
	recalls []int
	// stale have a recorded move that matches nothing in the database or the cluster. They are recalled too, which clears it.
	stale []int
	// joins are half in: the database expects them, or their pods run without being members.
	joins []int
	// out are members that only `quorate replace` brings back, each with the reason.
	out map[int]string
}

// canMove reports whether members can leave the database.
func (pic *picture) canMove() bool {
	return pic.Profile.Members.CanRemove() && !pic.Topology.DeclaresMembers()
}

// withMoves finds out which members come and go, and takes those that leave out of their pools: all other operations then see the
// pools as they will be without them. While the database spreads they stay in, since they are updated too.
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

// scaledUpByHand reports whether somebody has given the StatefulSet more replicas than the topology has, perhaps in an emergency.
func (p *pool) scaledUpByHand() bool {
	state := p.site.state
	return p.want < p.members && p.replicas() == p.members && p.byHand() &&
		!slices.ContainsFunc(regions.Moving(state), func(m regions.Move) bool { return !isActiveMember(state.Members, m.Replica) })
}

// move returns the unfinished move of a replica; nil if it has none.
func (p *pool) move(ordinal int) *regions.Move {
	if m := p.site.state.Record.MoveOf(p.id(ordinal)); m != nil && !m.Ended && !slices.Contains(p.stale, ordinal) {
		return m
	}
	return nil
}

// moving returns the unfinished moves of the pool.
func (p *pool) moving() []regions.Move {
	return slices.DeleteFunc(regions.Moving(p.site.state), func(m regions.Move) bool {
		return m.Replica.Pool != p.name || !m.Replica.Possible()
	})
}

// findStaleMoves finds the recorded moves that no step could finish. They would otherwise block other commands for good.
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
	case m.Kind == regions.MoveJoins && !pic.Topology.RunsListMembers(): // runs record no joins for this database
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

// findDepartures takes the highest ordinals out of the pool. A member that is gone cannot come back, whatever the topology says by
// now: it leaves, and so do those above it, before new ones take their places.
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

// resize lets the pool look as if it never had more than so many replicas.
func (p *pool) resize(n int) {
	p.members, p.created = min(p.members, n), min(p.created, n)
	if p.live != nil {
		live := *p.live
		live.Replicas, live.Partition = min(live.Replicas, n), min(live.Partition, n)
		p.live = &live
	}
}

// isGone reports whether the member of a move has left the database. A move is one cluster's claim, so it can name more members but
// never hide one that the database lists for the replica. Without a member list, only a deleted PVC shows that the member is gone.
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

// findRecalls finds the moves that can be taken back: the replica is wanted, and has its member and its disk.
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

// untouched reports whether a replica that was to be replaced still serves with the member and the disks that were to go.
func (p *pool) untouched(pic *picture, m regions.Move) bool {
	goes := func(disk regions.GivenUp) bool { c := disk.In(p.site.state); return c == nil || c.Terminating }
	return p.serves(m.Replica.Ordinal) && len(m.Disks) > 0 && !slices.ContainsFunc(m.Disks, goes) &&
		(pic.Profile.Members.List == nil || pic.members() != nil && !pic.isGone(m))
}

// staysOut counts the replicas that the StatefulSet lacks, and that the plan does not start.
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

// findOutsiders finds the replicas of a database with a list of members that would not get in just by being started.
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
		p.resize(p.created) // nothing starts it
	}
}

// halfIn notes that a replica is about to join. From here on it counts among the pool's replicas.
func (p *pool) halfIn(ordinal int) {
	p.joins, p.members = append(p.joins, ordinal), max(p.members, ordinal+1)
	if p.live != nil && p.live.Replicas == ordinal {
		live := *p.live
		live.Replicas, live.Partition = ordinal+1, max(live.Partition, ordinal+1)
		p.live = &live
	}
}

// stillFounds reports whether the replica is a founder that has never run, and may still start as one.
func (p *pool) stillFounds(ordinal int, listed regions.DatabaseMembers) bool {
	return slices.Contains(p.site.state.MemberList.Founders(), p.id(ordinal)) && (len(listed) == 0 || !listed[0].Started)
}

// replicasOf returns some replicas of every pool.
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

// regroup notes that members have come or gone, and returns what may fail afterwards.
func (d *draft) regroup(pic *picture, come, leave []regions.ReplicaID) *regions.Exposure {
	layout := &d.members.Layout
	layout.Members = slices.DeleteFunc(slices.Clone(layout.Members), func(m regions.Member) bool { return slices.Contains(leave, m.ID) })
	for _, id := range come {
		if !slices.ContainsFunc(layout.Members, func(m regions.Member) bool { return m.ID == id }) {
			layout.Members = append(layout.Members, pic.declared(id))
		}
	}
	if layout.Model == regions.ModelQuorumGroup { // the number of voters that the database told is outdated
		layout.Replication, d.plan.Promise.Replication = nil, nil
	}
	d.recovered(slices.Concat(come, leave)...)
	exposure := d.members.Exposure()
	return &exposure
}

// declared returns the place of a replica that does not run yet.
func (pic *picture) declared(id regions.ReplicaID) regions.Member {
	members := regions.DeclaredLayout(pic.Topology).Members
	if i := slices.IndexFunc(members, func(m regions.Member) bool { return m.ID == id }); i >= 0 {
		return members[i]
	}
	return regions.Member{ID: id, Region: pic.Topology.RegionOf(id.Cluster)}
}

// inRegion counts the members of a region at this point of the plan.
func (d *draft) inRegion(region string) int {
	n := 0
	for _, m := range d.members.Layout.Members {
		if m.Region == region {
			n++
		}
	}
	return n
}
