package regions

import "slices"

// MembershipChangeKind is the kind of a MembershipChange.
type MembershipChangeKind string

// The kinds of membership change.
const (
	MemberJoining       MembershipChangeKind = "joins"    // added to the database and promoted to voter
	MemberLeaving       MembershipChangeKind = "leaves"   // removed from the database; its volume is retained
	MemberBeingReplaced MembershipChangeKind = "replaced" // its volume is retained, and it rejoins as a new member with an empty one
)

// MembershipChange is an unfinished addition, removal or replacement of a replica, recorded in that replica's cluster. It stores only the
// intent; progress is observed in the database and the clusters.
type MembershipChange struct {
	Replica ReplicaID            `json:"replica"`
	Kind    MembershipChangeKind `json:"kind"`
	// Members are the database IDs of the members to remove. Some databases forget the address of a member that has left.
	Members []string `json:"members,omitempty"`
	// Disks are the volumes to release.
	Disks []RetainedVolumeRef `json:"disks,omitempty"`
	// Ended is true if a replaced replica is back, and only the final database check remains.
	Ended bool `json:"ended,omitempty"`
}

// MembershipChangeOf returns a replica's recorded change, or nil.
func (r StateConfigMap) MembershipChangeOf(id ReplicaID) *MembershipChange {
	if i := slices.IndexFunc(r.MembershipChanges, func(m MembershipChange) bool { return m.Replica == id }); i >= 0 {
		return &r.MembershipChanges[i]
	}
	return nil
}

// SetMembershipChange records a change, replacing any earlier one for the same replica.
func (r *StateConfigMap) SetMembershipChange(change MembershipChange) {
	r.FinishMembershipChange(change.Replica)
	r.MembershipChanges = append(r.MembershipChanges, change)
	slices.SortFunc(r.MembershipChanges, func(a, b MembershipChange) int { return a.Replica.Compare(b.Replica) })
}

// FinishMembershipChange deletes a replica's change. Its PVs stay recorded in Retained, however far the change got.
func (r *StateConfigMap) FinishMembershipChange(id ReplicaID) {
	if change := r.MembershipChangeOf(id); change != nil {
		r.Retained = r.Retained.WithVolumes(change.Disks)
	}
	r.MembershipChanges = slices.DeleteFunc(slices.Clone(r.MembershipChanges), func(m MembershipChange) bool { return m.Replica == id })
	if len(r.MembershipChanges) == 0 {
		r.MembershipChanges = nil
	}
}

// PendingMembershipChanges returns the unfinished changes of the given clusters, in their order. It ignores entries about another
// cluster's replicas.
func PendingMembershipChanges(states ...ClusterState) []MembershipChange {
	var out []MembershipChange
	for _, s := range states {
		for _, m := range s.Stored.MembershipChanges {
			if !m.Ended && m.Replica.Cluster == s.Cluster && !s.IsReadReplica(m.Replica) {
				out = append(out, m)
			}
		}
	}
	return out
}

// DatabaseMember is a member as the database itself lists it.
type DatabaseMember struct {
	ID string
	// Address is the member's peer address in the database's format, and Host its host name. Both may be empty for a dead or removed
	// member.
	Address, Host string
	// Replica is the replica with that host name, or the zero value.
	Replica ReplicaID
	// Generation is the number at the end of its name, if the profile's names have one.
	Generation string
	// Started is true if the member has ever run. Live is true if the database reports it as running now.
	Started, Live bool
	// Learner is true if it has no vote yet.
	Learner bool
	// Removing is true while it is being decommissioned. Removed is true once it is permanently removed.
	Removing, Removed bool
	// Corrupt is true if the database has an active corruption alarm for it. The alarm outlasts the member, which is then listed as
	// Removed.
	Corrupt bool
	// DataCopies is the number of data replicas on it, if the database reports that.
	DataCopies int
}

// DatabaseMembers are all members that a database lists.
type DatabaseMembers []DatabaseMember

// ForReplica returns a replica's members that have not left, in the database's order (newest last).
func (all DatabaseMembers) ForReplica(id ReplicaID) DatabaseMembers {
	return slices.DeleteFunc(slices.Clone(all), func(m DatabaseMember) bool { return m.Removed || m.Replica != id })
}

// WithIDs returns the members with these IDs that have not left.
func (all DatabaseMembers) WithIDs(ids []string) DatabaseMembers {
	return slices.DeleteFunc(slices.Clone(all), func(m DatabaseMember) bool { return m.Removed || !slices.Contains(ids, m.ID) })
}

// IDs returns the members' IDs.
func (all DatabaseMembers) IDs() []string {
	var out []string
	for _, m := range all {
		out = append(out, m.ID)
	}
	return out
}

// UnstartedVoters returns the members that vote and have never run.
func (all DatabaseMembers) UnstartedVoters() DatabaseMembers {
	return slices.DeleteFunc(slices.Clone(all), func(m DatabaseMember) bool { return m.Removed || m.Started || m.Learner })
}

// MajorityMemberList returns the list that a majority of the answers agree on, ignoring the volatile fields Holds and Live. It returns
// false if there is none.
func MajorityMemberList(answers []DatabaseMembers) (DatabaseMembers, bool) {
	list, times := mostCommon(answers, func(a, b DatabaseMembers) bool {
		return slices.EqualFunc(a, b, func(x, y DatabaseMember) bool {
			x.DataCopies, x.Live = y.DataCopies, y.Live
			return x == y
		})
	})
	return list, 2*times > len(answers)
}
