package regions

// ReplicaReport is what one running replica reports about itself. Each replica is queried only at its own address, so a dead member
// cannot delay or spoil the report of another.
type ReplicaReport struct {
	Replica ReplicaID
	// HasQuorumRead is set if a read that needs a quorum succeeded. NoLeader is set if the replica itself reports that it has no quorum. If
	// neither is set, Problem says why.
	HasQuorumRead, NoLeader bool
	Problem                 string
	// Unqueried is set if no command could be run in the pod, so that nothing is known about the replica.
	Unqueried bool
	// HasLeader is set if the replica names a leader. That implies a quorum even if reads fail, as they do during a corruption alarm.
	HasLeader bool
	// Learner is set if the replica reports that it has no vote. A learner serves neither reads nor its member list.
	Learner bool
	// DatabaseID and MemberID are empty, and Revision is 0, if the replica did not report them.
	DatabaseID, MemberID string
	Revision             int64
	// Members is the replica's own member list; nil if it did not report one.
	Members DatabaseMembers
}

// HasQuorum reports whether the replica is part of a group that has a quorum.
func (r ReplicaReport) HasQuorum() bool { return r.HasQuorumRead || r.HasLeader }

// Responded reports whether the database process is known to be running.
func (r ReplicaReport) Responded() bool { return r.HasQuorum() || r.NoLeader || r.DatabaseID != "" }
