package regions

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Voters may change and runs may crash at any point, but two runs that each see a majority must share a cluster. The engine in
// planner/rollout makes the transitions in the same order.
func TestLockMajoritiesAlwaysIntersect(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) { newLockSimulation(t, "").simulateRuns() })
}

// One Lease may have arbitrary, changing content. It must never suffice alone, nor block a run that holds all Leases if the others agree.
// Two runs must share a cluster, unless only that Lease had stored a change of voters.
func TestLockMajoritiesIntersectWithForgedLease(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) { newLockSimulation(t, "a").simulateRuns() })
}

// lockSimulation simulates consecutive runs, each of which may crash at any point.
type lockSimulation struct {
	t             *rapid.T
	names         []string
	forgedCluster string // the cluster whose Lease is forged, if any
	leases        map[string]Term
	last          []string            // the Leases of the last run that had a majority
	lastQuorum    EffectiveLockQuorum // the lock quorum of that run
}

func newLockSimulation(t *rapid.T, forgedCluster string) *lockSimulation {
	e := &lockSimulation{t: t, forgedCluster: forgedCluster, names: []string{"a", "b", "c", "d"}, leases: map[string]Term{}}
	for _, cluster := range e.names {
		e.leases[cluster] = Term{Epoch: 1, Quorum: LockQuorum{Epoch: 1, Voters: e.names[:3]}}
	}
	return e
}

func (e *lockSimulation) drawClusters(what string, more ...string) []string {
	return rapid.SliceOfNDistinct(rapid.SampledFrom(append(more, e.names...)), 1, len(e.names), rapid.ID[string]).Draw(e.t, what)
}

func (e *lockSimulation) simulateRuns() {
	for range rapid.IntRange(20, 40).Draw(e.t, "runs") {
		acquired, wanted := e.drawClusters("taken"), slices.Sorted(slices.Values(e.drawClusters("wanted")))
		if e.forgedCluster != "" && slices.Equal(e.forgeLease(), wanted) {
			continue // the topology confirms the forged voters
		}
		epoch, reported := 0, map[string]LockQuorum{}
		for _, cluster := range acquired {
			reported[cluster] = e.leases[cluster].Quorum
			epoch = max(epoch, e.leases[cluster].Epoch)
		}
		effective := ResolveLockQuorum(wanted, reported)
		if !effective.HasMajority(func(cluster string) bool { return slices.Contains(acquired, cluster) }) {
			e.assertLockoutJustified(acquired, wanted, effective)
			continue
		}
		if slices.Equal(acquired, []string{e.forgedCluster}) {
			if !slices.Equal(wanted, acquired) { // otherwise the topology also makes it the only voter
				e.t.Fatalf("the faulty cluster alone is a majority: %+v by %+v", effective, e.leases)
			}
			continue
		}
		e.assertOverlapsPreviousRun(acquired, effective)
		if e.last, e.lastQuorum = acquired, effective; e.onlyForgedLeaseSawChange(acquired) {
			e.last = nil
		}
		e.writeQuorumTransitions(acquired, wanted, epoch+1, effective)
	}
}

// forgeLease writes random voters into the forged Lease, some of which never existed.
func (e *lockSimulation) forgeLease() (voters []string) {
	some := func(what string) []string {
		return slices.Sorted(slices.Values(e.drawClusters(what, "ghost", "phantom")))
	}
	lie := LockQuorum{
		Epoch: rapid.IntRange(0, 60).Draw(e.t, "epoch"), Version: rapid.IntRange(1, 3).Draw(e.t, "version"), Voters: some("voters"),
	}
	if rapid.Bool().Draw(e.t, "moving") {
		lie.PreviousVoters = some("former")
	}
	e.leases[e.forgedCluster] = Term{Epoch: e.leases[e.forgedCluster].Epoch, Quorum: lie}
	return lie.Voters
}

// assertLockoutJustified fails if a run with all Leases is locked out although the genuine Leases agree. If a run crashed while updating
// them, the topology must have the same voters too.
func (e *lockSimulation) assertLockoutJustified(acquired, wanted []string, effective EffectiveLockQuorum) {
	honest := slices.DeleteFunc(slices.Clone(e.names), func(cluster string) bool { return cluster == e.forgedCluster })
	first := e.leases[honest[0]].Quorum
	agree := !slices.ContainsFunc(honest, func(cluster string) bool {
		other := e.leases[cluster].Quorum
		return !other.sameVoters(first) || !other.sameVersion(first) && !other.sameVoters(LockQuorum{Voters: wanted})
	})
	without := first.HasMajority(func(cluster string) bool { return cluster != e.forgedCluster }) // a sole voter always decides
	if agree && without && len(acquired) == len(e.names) {
		e.t.Fatalf("holding all Leases is not enough for %+v by %+v", effective, e.leases)
	}
}

// onlyForgedLeaseSawChange reports whether a newer lock quorum exists in a genuine Lease that the run did not acquire.
func (e *lockSimulation) onlyForgedLeaseSawChange(acquired []string) bool {
	return e.forgedCluster != "" && slices.ContainsFunc(e.names, func(cluster string) bool {
		return cluster != e.forgedCluster && !slices.Contains(acquired,
			cluster) && !e.lastQuorum.Newer(e.leases[cluster].Quorum).sameVersion(e.lastQuorum.LockQuorum)
	})
}

func (e *lockSimulation) assertOverlapsPreviousRun(acquired []string, effective EffectiveLockQuorum) {
	if e.last == nil || slices.ContainsFunc(acquired, func(cluster string) bool { return slices.Contains(e.last, cluster) }) {
		return
	}
	knows := func(cluster string) bool {
		return cluster != e.forgedCluster && !e.lastQuorum.Newer(e.leases[cluster].Quorum).sameVersion(e.lastQuorum.LockQuorum)
	}
	if e.forgedCluster == "" || slices.ContainsFunc(acquired, knows) {
		e.t.Fatalf("%v and %v both have a majority, the latter by %+v: %+v", e.last, acquired, effective, e.leases)
	}
}

// writeQuorumTransitions writes the run's epoch and lock quorum transitions to the Leases that it acquired.
func (e *lockSimulation) writeQuorumTransitions(acquired, wanted []string, epoch int, effective EffectiveLockQuorum) {
	write := func(change func(*Term)) (survived bool) { // the run may crash partway
		took := acquired[:rapid.IntRange(0, len(acquired)).Draw(e.t, "took")]
		for _, cluster := range took {
			t := e.leases[cluster]
			change(&t)
			e.leases[cluster] = t
		}
		return len(took) == len(acquired)
	}
	has := func(cluster string) bool { return slices.Contains(acquired, cluster) }
	survived, done := write(func(t *Term) { t.Epoch = epoch }), effective.Open
	for next := effective.LockQuorum.WithEpoch(epoch); survived && !done && next.HasMajority(has); next,
		done = next.NextTransition(wanted) {
		survived = write(func(t *Term) { t.Quorum = next })
	}
}
