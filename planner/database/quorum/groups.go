package quorum

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Group is a set of replicas that have a quorum together.
type Group struct {
	// DatabaseID is empty, and Revision is 0, if no replica reported it. Revision is the highest one.
	DatabaseID string
	Revision   int64
	// Replicas are those that confirmed the quorum, sorted.
	Replicas []regions.ReplicaID
	// Members is the group's member list, or nil.
	Members regions.DatabaseMembers
}

// Clusters returns the clusters of the group's replicas, sorted.
func (g Group) Clusters() []string {
	return lists.SortedUnique(lists.Map(g.Replicas, func(id regions.ReplicaID) string { return id.Cluster }))
}

// Voters returns the replicas that vote according to the group's member list. A voter that is not a known replica has the zero ID.
func (g Group) Voters() []regions.ReplicaID {
	return lists.Map(votersOf(g.Members), func(m regions.DatabaseMember) regions.ReplicaID { return m.Replica })
}

// HasVotersOnlyIn reports whether the group's member list is known, and every voter is a replica in one of these clusters.
func (g Group) HasVotersOnlyIn(clusters []string) bool {
	return g.Members != nil &&
		!slices.ContainsFunc(g.Voters(), func(id regions.ReplicaID) bool { return !slices.Contains(clusters, id.Cluster) })
}

// IsStray reports whether a replica's report shows that it is not a member of the group.
func (g Group) IsStray(r regions.ReplicaReport) bool {
	if areDifferent(g.DatabaseID, r.DatabaseID) {
		return true
	}
	return g.Members != nil && r.MemberID != "" && !slices.Contains(g.Members.IDs(), r.MemberID) && !r.HasQuorum()
}

// findGroups partitions the replicas that have a quorum. A replica that reported too little to tell its group is left out.
func findGroups(reports []regions.ReplicaReport) []Group {
	reports = lists.Filter(reports, func(r regions.ReplicaReport) bool { return r.HasQuorum() && !r.Learner })
	slices.SortFunc(reports, func(a, b regions.ReplicaReport) int {
		return cmp.Or(countMissingFields(a)-countMissingFields(b), a.Replica.Compare(b.Replica))
	})
	var groups []Group
	for _, r := range reports {
		mayInclude := func(g Group) bool {
			return !areDifferent(g.DatabaseID, r.DatabaseID) && !areSeparate(g.Members, r.Members)
		}
		switch at := slices.IndexFunc(groups, mayInclude); {
		case at < 0:
			groups = append(groups, Group{r.DatabaseID, r.Revision, []regions.ReplicaID{r.Replica}, r.Members})
		case !slices.ContainsFunc(groups[at+1:], mayInclude):
			groups[at].Revision, groups[at].Replicas = max(groups[at].Revision, r.Revision), append(groups[at].Replicas, r.Replica)
			slices.SortFunc(groups[at].Replicas, regions.ReplicaID.Compare)
		}
	}
	slices.SortFunc(groups, func(a, b Group) int { return a.Replicas[0].Compare(b.Replicas[0]) })
	return groups
}

// countMissingFields orders reports so that the most complete one defines a group.
func countMissingFields(r regions.ReplicaReport) int {
	return len(lists.Filter([]bool{r.DatabaseID == "", r.Members == nil}, func(missing bool) bool { return missing }))
}

func areDifferent(a, b string) bool { return a != "" && b != "" && a != b }

// HasSeparateMemberLists reports whether two of the reported member lists allow independent quorums.
func HasSeparateMemberLists(reports []regions.ReplicaReport) bool {
	return slices.ContainsFunc(reports, func(a regions.ReplicaReport) bool {
		return slices.ContainsFunc(reports, func(b regions.ReplicaReport) bool { return areSeparate(a.Members, b.Members) })
	})
}

// areSeparate reports whether one list has a quorum of voters that the other does not list at all. Lists that were read before and after
// a membership change differ by one member, which is never a quorum.
func areSeparate(a, b regions.DatabaseMembers) bool {
	hasQuorumOutside := func(list, other regions.DatabaseMembers) bool {
		voters := votersOf(list).IDs()
		return 2*len(lists.Difference(voters, other.IDs())) > len(voters)
	}
	return a != nil && b != nil && (hasQuorumOutside(a, b) || hasQuorumOutside(b, a))
}

func votersOf(members regions.DatabaseMembers) regions.DatabaseMembers {
	return lists.Filter(members, func(m regions.DatabaseMember) bool { return !m.Removed && !m.Learner })
}
