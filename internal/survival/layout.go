package survival

import (
	"fmt"
	"slices"
)

// Member is one voting replica and its location.
type Member struct {
	ID     ReplicaID
	Region string
	Zone   string // empty if unknown
	Node   string // unique within its cluster; empty means a dedicated node
}

// Layout is the input of the fault tolerance calculation: a deployment's members, their locations, and how the database places its voters
// on them.
//
// A group of N voters needs a quorum of Q = ⌊N/2⌋+1. Let F be the failed domains, D the replicas that are already down, and v(S) the
// number of the group's voters in a set S of members. The quorum margin is N − v(F∪D) − Q, and the group is available while it is not
// negative (the majority rule of Raft, Ongaro and Ousterhout 2014, §5).
//
// Model quorum-group (etcd, ZooKeeper) has one group in which every member votes: N is the number of members and v(S) = |S|.
//
// Model ranges (CockroachDB) has many groups of N = Voters members. v(S) is the largest number of voters that the database's placement
// rules allow any group in S, because with enough ranges some range is placed that way:
//
//   - A node has at most one voter of a range.
//   - A region has at most c_r voters. With survival goal region, that is ⌊(N−1)/2⌋: ALTER DATABASE … SURVIVE REGION FAILURE keeps five
//     voters and puts maxFailuresBeforeUnavailability(5) = 2 of them in the home region (cockroach, pkg/sql/region_util.go; "Multi-Region
//     Survival Goals" in the manual). With a weaker goal it is N: SURVIVE ZONE FAILURE keeps all voters in the home region, whose loss is
//     then an outage.
//   - Within a region the allocator spreads voters across zones, so a zone has at most c_z = ⌈c_r / zones of the region⌉.
//   - Diversity is only a preference: if N voters do not fit within these bounds, c_r is raised until they do.
//   - A rule's constraints exclude members, and raise the bounds of the regions and zones that they force voters into.
//   - The system ranges have their own N, and are spread across regions whatever the survival goal. The whole database depends on them.
//
// The bounds are nested (node in zone in region), so the member sets that one range may use are the independent sets of a laminar
// matroid, and v is its rank: v(S) = min(N, Σ_r min(c_r, Σ_z min(c_z, |S∩z|))). The worst case over any m further members is therefore
// exactly min(v(all), v(S)+m), because one more voter can always be added to a smaller set.
//
// Model none tolerates no failure, and its quorum margin is 0.
type Layout struct {
	Model  Model
	Voters int // N of model ranges; model quorum-group counts the members instead
	// Goal is the survival goal, survive.failure. It determines how model ranges places voters.
	Goal Failure
	// Replication is what the database itself reports, and overrides Voters and the member count: for model ranges its rules, all of
	// which must tolerate a failure, and for model quorum-group its one group.
	Replication    []ReplicationRule
	votersReported bool // Voters comes from the database
	constraints    *PlacementConstraints
	// SystemVoters is N of the system ranges in model ranges, or 0 if there are none. It applies unless Replication has system rules.
	SystemVoters int
	Members      []Member
	// Unverified is true if no command of the profile confirms that the members form one database. Every result is then conditional.
	Unverified bool
}

// FaultTolerance returns the fault tolerance while the given replicas are down. Its quorum margin assumes no further failure. IDs of
// non-members are ignored.
func (l Layout) FaultTolerance(down map[ReplicaID]bool) FaultTolerance {
	return l.computeFaultTolerance(down, 0)
}

// WorstFaultTolerance returns the fault tolerance in the worst case of any n replicas being down.
func (l Layout) WorstFaultTolerance(n int) FaultTolerance { return l.computeFaultTolerance(nil, n) }

// LargestTolerated returns the largest failure that is tolerated while any maxDown other replicas are down, or FailureNone.
func (l Layout) LargestTolerated(maxDown int) Failure {
	return l.WorstFaultTolerance(maxDown).LargestTolerated()
}

// StrongestGoal returns the strongest value of survive.failure, up to limit, that the layout meets. It evaluates each goal separately,
// because the goal determines voter placement.
func (l Layout) StrongestGoal(limit Failure) Failure {
	for _, f := range slices.Backward(FailureKinds()) {
		if l.Goal = f; limit.Covers(f) && l.FaultTolerance(nil).Survives[f] {
			return f
		}
	}
	return FailureNone
}

func (l Layout) computeFaultTolerance(down map[ReplicaID]bool, anyDown int) FaultTolerance {
	groups := l.baselineGroups()
	worst := groups[0].groupFaultTolerance(down, anyDown)
	for _, group := range groups[1:] {
		worst = worst.intersect(group.groupFaultTolerance(down, anyDown))
	}
	if slices.ContainsFunc(l.Replication, func(r ReplicationRule) bool { return r.Placement != nil }) {
		worst.Survives[FailureRegion] = false // unbalanced ranges may also have fewer voters than their rule specifies
	}
	baseline := worst.LargestTolerated()
	for _, rule := range l.limitingRules() {
		before, group := worst, l.withRule(rule)
		hasSameVoters := func(g Layout) bool { return g.Voters == group.Voters }
		if rule.Constraints == nil && !rule.OneRegion && slices.ContainsFunc(groups, hasSameVoters) {
			continue // placed no worse than that group
		}
		worst = worst.intersect(group.groupFaultTolerance(down, anyDown))
		if worst.LargestTolerated() != before.LargestTolerated() || worst.HasQuorum() != before.HasQuorum() {
			worst.LimitedBy, worst.BaselineTolerates = LimitReplicationRules, baseline
			if rule.System {
				worst.LimitedBy = LimitSystemRanges
			}
		}
	}
	return worst
}

// groupFaultTolerance ignores Replication and SystemVoters.
func (l Layout) groupFaultTolerance(down map[ReplicaID]bool, anyDown int) FaultTolerance {
	e := FaultTolerance{Survives: map[Failure]bool{}}
	for _, f := range FailureKinds() {
		e.Survives[f] = false
	}
	if l.Model != ModelRanges && l.Model != ModelQuorumGroup {
		return e
	}
	e.Conditional = l.Unverified
	p := newVoterPlacement(l)
	lost := make([]bool, len(p.members))
	for i, m := range p.members {
		lost[i] = down[m.ID]
	}
	gone := p.newTally(p.countByZone(func(i int) bool { return lost[i] }))
	e.QuorumMargin = p.quorumMargin(lost, gone, nil, anyDown)
	for _, f := range FailureKinds() {
		e.Survives[f] = len(l.Members) > 0 && !slices.ContainsFunc(p.failureDomains(f), func(domain []int) bool {
			return p.quorumMargin(lost, gone, domain, anyDown) < 0
		})
	}
	return e
}

// String describes the fault tolerance as a predicate whose subject is the database, such as "tolerates the loss of one zone, but not a
// region (quorum margin 1)".
func (e FaultTolerance) String() string {
	strongest := e.LargestTolerated()
	var what string
	switch {
	case !e.HasQuorum():
		what = "has no quorum"
	case strongest == FailureNone:
		what = "tolerates no further failure"
	case strongest == FailureRegion:
		what = "tolerates the loss of one region"
	default:
		next := FailureKinds()[slices.Index(FailureKinds(), strongest)+1]
		what = fmt.Sprintf("tolerates the loss of one %s, but not a %s", strongest, next)
	}
	limit := ""
	if e.LimitedBy != "" {
		limit = ", limited by its " + e.LimitedBy
	}
	return fmt.Sprintf("%s (quorum margin %d%s)%s", what, e.QuorumMargin, limit, e.Condition())
}
