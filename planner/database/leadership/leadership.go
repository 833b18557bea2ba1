// Package leadership determines the leader, and each replica's role and replication lag, from what the replicas report about themselves.
// It also decides which replicas may become the leader.
package leadership

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// Role is a replica's part in replication. Its values are stable, and appear in JSON output and metrics.
type Role string

// The roles.
const (
	Leader       Role = "leader"
	Follower     Role = "follower"
	NonVoter     Role = "non-voter"    // a learner, or a replica of a non-voting pool
	Disconnected Role = "disconnected" // reports no leader, or another one than most replicas
	Unknown      Role = "unknown"      // the query failed
)

// Roles lists all roles.
func Roles() []Role { return []Role{Leader, Follower, NonVoter, Disconnected, Unknown} }

// Report is the result of the profile's leader query in one replica.
type Report struct {
	dboutput.Leadership
	ID  regions.ReplicaID
	Err error
}

// Replica is a report, compared with those of the other replicas.
type Replica struct {
	Report
	Role Role
	// Lag is the leader's position minus the replica's. It is nil unless both are known.
	Lag *int64
}

// Status describes the replicas that were queried.
type Status struct {
	// Leader is zero if none of them is the leader.
	Leader regions.ReplicaID
	// LeaderMember is the member ID that most replicas name as the leader, if any. That member may not have been queried.
	LeaderMember string
	Replicas     []Replica
	// LagUnit is empty if the profile has no replication position, and MaxLag is nil if it has no limit.
	LagUnit string
	MaxLag  *int64
}

// Assess compares the reports. A deposed leader may still claim the role, so the leader is the member that most replicas name.
func Assess(t *regions.Topology, profile *profiles.LeadershipTransfer, reports []Report) Status {
	s := Status{LeaderMember: mostNamedLeader(reports), LagUnit: profile.Query.PositionUnit, MaxLag: profile.MaxLag}
	var leader Report
	if claims := lists.Filter(reports, func(r Report) bool { return r.IsLeader && r.Leader == s.LeaderMember }); len(claims) == 1 {
		leader, s.Leader = claims[0], claims[0].ID
	}
	for _, r := range reports {
		replica := Replica{Report: r, Role: s.roleOf(t, r)}
		if r.HasPosition && leader.HasPosition {
			replica.Lag = new(max(0, leader.Position-r.Position))
		}
		s.Replicas = append(s.Replicas, replica)
	}
	return s
}

func (s Status) roleOf(t *regions.Topology, r Report) Role {
	switch {
	case r.Err != nil:
		return Unknown
	case r.ID == s.Leader:
		return Leader
	case r.NoLeader, r.IsLeader, r.Leader != "" && r.Leader != s.LeaderMember:
		return Disconnected
	case r.Learner, !t.IsVotingPool(r.ID.Pool):
		return NonVoter
	}
	return Follower
}

// mostNamedLeader returns "" for a tie.
func mostNamedLeader(reports []Report) (member string) {
	votes, most := map[string]int{}, 0
	for _, r := range lists.Filter(reports, func(r Report) bool { return r.Leader != "" }) {
		switch votes[r.Leader]++; cmp.Compare(votes[r.Leader], most) {
		case 1:
			member, most = r.Leader, most+1
		case 0:
			member = ""
		}
	}
	return member
}

// HasLeader reports whether one of the queried replicas is the leader.
func (s Status) HasLeader() bool { return s.Leader != regions.ReplicaID{} }

// Of returns the zero value for a replica that was not queried.
func (s Status) Of(id regions.ReplicaID) Replica {
	if at := slices.IndexFunc(s.Replicas, func(r Replica) bool { return r.ID == id }); at >= 0 {
		return s.Replicas[at]
	}
	return Replica{}
}

// ExceedsMaxLag reports whether a replica is known to be further behind than the profile allows a new leader to be.
func (s Status) ExceedsMaxLag(r Replica) bool {
	return s.MaxLag != nil && r.Lag != nil && *r.Lag > *s.MaxLag
}

// Rejection is why a replica may not become the leader.
type Rejection struct {
	ID regions.ReplicaID
	// Reason continues a sentence that starts with the replica's name.
	Reason  string
	Lagging bool
}

func (r Rejection) String() string { return texts.SafeLine(r.ID.String() + " " + r.Reason) }

// Reject returns nil if the replica's report allows it to become the leader.
func (s Status) Reject(id regions.ReplicaID) *Rejection {
	out := &Rejection{ID: id}
	switch r := s.Of(id); {
	case r.Role == "":
		out.Reason = "is not ready, or its cluster is unavailable"
	case r.Role == Unknown:
		out.Reason = "could not be queried: " + r.Err.Error()
	case r.Role == Disconnected:
		out.Reason = "does not follow the current leader"
	case r.Role == NonVoter:
		out.Reason = "is not a voter"
	case s.MaxLag != nil && r.Lag == nil:
		out.Reason = "has an unknown replication lag"
	case s.ExceedsMaxLag(r):
		out.Reason, out.Lagging = fmt.Sprintf("has a replication lag of %d %s; the profile's limit is %d", *r.Lag, s.LagUnit, *s.MaxLag),
			true
	default:
		return nil
	}
	return out
}

// Selection is the choice of a new leader.
type Selection struct {
	Status
	// Target is zero if no candidate qualifies. It equals Leader if no transfer is needed.
	Target regions.ReplicaID
	// Rejected are the candidates that were tried before the target.
	Rejected []Rejection
	// TakesOver is set if no leader can commit, so that the target must take the role instead of receiving it.
	TakesOver bool
}

// HasTarget reports whether a candidate qualifies.
func (s Selection) HasTarget() bool { return s.Target != regions.ReplicaID{} }

// Select chooses from the first group of candidates that has the leader or a qualified replica. checkHealth returns a candidate's problem,
// or "".
func (s Status) Select(groups [][]regions.ReplicaID, checkHealth func(regions.ReplicaID) string) Selection {
	out := Selection{Status: s}
	for _, group := range groups {
		if !s.HasLeader() || slices.Contains(group, s.Leader) {
			out.Target = s.Leader
			break
		}
		for _, id := range group {
			if rejection := s.Reject(id); rejection != nil {
				out.Rejected = append(out.Rejected, *rejection)
			} else if problem := checkHealth(id); problem != "" {
				out.Rejected = append(out.Rejected, Rejection{ID: id, Reason: "is not healthy: " + problem})
			} else {
				out.Target = id
				return out
			}
		}
	}
	return out
}

// Candidates returns the replicas of each region.
func Candidates(t *regions.Topology, names ...string) [][]regions.ReplicaID {
	all := lists.Map(t.MemberReplicas(), func(r regions.Replica) regions.ReplicaID { return r.ID })
	return lists.Map(names, func(region string) []regions.ReplicaID {
		return lists.Filter(all, func(id regions.ReplicaID) bool { return t.RegionOf(id.Cluster) == region })
	})
}

// DescribeDeviation returns "" unless the leader is known to be outside the first preferred region.
func (s Status) DescribeDeviation(t *regions.Topology) string {
	preferred, current := t.Spec.PreferredLeaderRegions, t.RegionOf(s.Leader.Cluster)
	if !s.HasLeader() || len(preferred) == 0 || current == preferred[0] {
		return ""
	}
	text := fmt.Sprintf("the leader %s is in region %s, but the preferred region is %s. ", s.Leader, current, preferred[0])
	best := s.Select(Candidates(t, preferred...), func(regions.ReplicaID) string { return "" })
	if !best.HasTarget() || best.Target == s.Leader {
		return text + "When that region has a healthy voter, run `quorate switchover " + preferred[0] + "`"
	}
	return text + "To move the leader, run `quorate switchover " + t.RegionOf(best.Target.Cluster) + "`"
}
