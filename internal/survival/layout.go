package survival

import (
	"fmt"
	"slices"
)

// Member is one voting replica and where it is.
type Member struct {
	ID     ReplicaID
	Region string
	Zone   string // empty if it is not known
	Node   string // the Kubernetes node, unique within its cluster; empty means a node of its own
}

// Layout is the input of the survival arithmetic: the members of a deployment, where they are, and how the database places its
// voters on them.
//
// A group of N voters needs Q = ⌊N/2⌋+1 of them. Let F be the domains that are lost, D the replicas that are already down, and
// v(S) the number of the group's voters in a set S of members. Then its slack is N − v(F∪D) − Q, and the group is available as
// long as the slack is not negative (the majority rule of Raft, Ongaro and Ousterhout 2014, §5).
//
// Model quorum-group (etcd, ZooKeeper) has one group in which every member votes: N is the number of members and v(S) = |S|.
//
// Model ranges (CockroachDB) has many groups of N = Voters members. There v(S) is the largest number of voters that any group
// may have in S under the database's own placement rules, since with enough ranges some range is placed that way:
//
//   - A node has at most one voter of a range.
//   - A region has at most c_r voters. Under the promise region that is
//     f = ⌊(N−1)/2⌋: ALTER DATABASE … SURVIVE REGION FAILURE keeps five voters and puts
//     maxFailuresBeforeUnavailability(5) = 2 of them in the home region
//     (cockroach, pkg/sql/region_util.go; "Multi-Region Survival Goals" in the manual).
//     Under any weaker promise it is N: SURVIVE ZONE FAILURE keeps
//     all voters at home, so the loss of the home region is an outage.
//   - Within a region the allocator spreads voters over the zones, so a zone
//     has at most c_z = ⌈c_r / zones of the region⌉.
//   - Diversity is a preference, not a rule: if these bounds leave no room for N
//     voters, c_r is raised by one until they fit.
//
// These bounds are nested (node in zone in region), so the sets of members that one range may use are the independent sets of a
// laminar matroid, and v is its rank: v(S) = min(N, Σ_r min(c_r, Σ_z min(c_z, |S∩z|))). That makes the worst case over every
// choice of m further members exact and cheap to compute: it is min(v(all), v(S)+m), because one more voter can always be added
// to a smaller set.
//
// Model none promises nothing: it counts no failure as survived, and the slack is 0.
type Layout struct {
	Model  Model
	Voters int // N of model ranges; model quorum-group counts the members instead
	// Promise is survive.failure. It decides how model ranges places voters.
	Promise Failure
	// Replication is what the database itself reports, and counts instead of Voters and the number of members: for model ranges
	// its rules, each of which must survive, and for model quorum-group its one group.
	Replication []Replication
	told        bool // Voters is what the database reports
	Members     []Member
}

// Exposure returns what could still fail while the replicas in down are down. Its Slack is for the case that nothing else is
// lost. IDs that are not members are ignored.
func (l Layout) Exposure(down map[ReplicaID]bool) Exposure {
	return l.exposure(down, 0)
}

// WorstExposure returns the exposure in the worst case of any n replicas being down.
func (l Layout) WorstExposure(n int) Exposure { return l.exposure(nil, n) }

// Strongest returns the strongest failure that is survived while any maxDown other replicas are down. It is FailureNone if
// there is none, or if the loss of those replicas alone costs the quorum.
func (l Layout) Strongest(maxDown int) Failure { return l.WorstExposure(maxDown).Strongest() }

func (l Layout) exposure(down map[ReplicaID]bool, anyDown int) Exposure {
	if len(l.Replication) > 0 && (l.Model == ModelRanges || l.Model == ModelQuorumGroup) {
		worst := l.under(l.Replication[0]).exposure(down, anyDown)
		for _, rule := range l.Replication[1:] {
			worst = worst.both(l.under(rule).exposure(down, anyDown))
		}
		if len(Placed(l.Replication)) < len(l.Replication) {
			worst.Survives[FailureRegion] = false // they may have fewer voters than their rule says, too
		}
		return worst
	}
	e := Exposure{Survives: map[Failure]bool{}}
	for _, f := range Failures() {
		e.Survives[f] = false
	}
	if l.Model != ModelRanges && l.Model != ModelQuorumGroup {
		return e
	}
	p := newPlacement(l)
	lost := make([]bool, len(l.Members))
	for i, m := range l.Members {
		lost[i] = down[m.ID]
	}
	gone := p.tally(p.count(func(i int) bool { return lost[i] }))
	e.Slack = p.slack(lost, gone, nil, anyDown)
	for _, f := range Failures() {
		e.Survives[f] = len(l.Members) > 0 && !slices.ContainsFunc(p.domains(f), func(domain []int) bool {
			return p.slack(lost, gone, domain, anyDown) < 0
		})
	}
	return e
}

// String describes the fault tolerance as a predicate whose subject is the database, such as "tolerates the loss of one zone, but not a
// region (quorum margin 1)".
func (e Exposure) String() string {
	strongest := e.Strongest()
	var what string
	switch {
	case !e.Available():
		what = "has no quorum"
	case strongest == FailureNone:
		what = "tolerates no further failure"
	case strongest == FailureRegion:
		what = "tolerates the loss of one region"
	default:
		next := Failures()[slices.Index(Failures(), strongest)+1]
		what = fmt.Sprintf("tolerates the loss of one %s, but not a %s", strongest, next)
	}
	return fmt.Sprintf("%s (quorum margin %d)", what, e.Slack)
}
