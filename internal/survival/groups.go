package survival

import "slices"

// Group is one replication group, such as a range or a stream, as the database reports it now.
type Group struct {
	Name string
	// Voters has the zero ID for a voter that is no known replica.
	Voters []ReplicaID
	// Lagging are the voters that are down or have not caught up.
	Lagging []ReplicaID
}

// MaxDownInZone returns how many members, up to limit, may be down together in the availability zone of a member, so that every group
// keeps its quorum and tolerates a further failure of the goal's kind. If that is below limit, it also returns a group that allows no more.
//
// The result holds for any choice of members in that zone, so it stays valid if a voter moves within it. A group with a single voter is
// ignored, because it is unavailable while that member restarts, however many others do.
func (l Layout) MaxDownInZone(groups []Group, of ReplicaID, goal Failure, limit int) (int, Group) {
	members := make(map[ReplicaID]Member, len(l.Members))
	for _, m := range l.Members {
		members[m.ID] = m
	}
	var limiting Group
	for _, g := range groups {
		var current []Member
		for _, id := range g.Voters {
			if m, isMember := members[id]; isMember && !slices.Contains(g.Lagging, id) {
				current = append(current, m)
			}
		}
		spare := len(current) - (len(g.Voters)/2 + 1)
		if n := maxDownAmong(current, spare, members[of], goal, limit); n < limit && len(g.Voters) > 1 {
			limit, limiting = n, g
		}
	}
	return limit, limiting
}

// maxDownAmong judges a group that can lose spare of its current voters.
func maxDownAmong(current []Member, spare int, zone Member, goal Failure, limit int) int {
	isInZone := func(m Member) bool { return m.shares(FailureZone, zone) }
	if !slices.ContainsFunc(current, isInZone) {
		return limit
	}
	for _, failed := range current {
		left, exposed := spare, 0
		for _, m := range current {
			if m.shares(goal, failed) {
				left--
			} else if isInZone(m) {
				exposed++
			}
		}
		if exposed > left {
			limit = min(limit, max(0, left))
		}
	}
	return limit
}

// shares reports whether both members are in one failure domain of the given kind.
func (m Member) shares(kind Failure, other Member) bool {
	switch kind {
	case FailureNode:
		return m.ID == other.ID || m.Node != "" && m.Node == other.Node && m.ID.Cluster == other.ID.Cluster
	case FailureZone:
		return m.Region == other.Region && m.Zone == other.Zone
	case FailureRegion:
		return m.Region == other.Region
	default:
		return false
	}
}
