package regions

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Voters may change and runs may crash at any point, but two runs that each see a majority must share a cluster. The engine in
// planner/rollout makes the transitions in the same order.
func TestNoTwoMajorities(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) { newElections(t, "").run() })
}

// One Lease may have arbitrary, changing content. It must never suffice alone, nor block a run that holds all Leases if the others agree.
// Two runs must share a cluster, unless only that Lease had stored a change of voters.
func TestNoTwoMajoritiesByALie(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) { newElections(t, "a").run() })
}

// elections simulates consecutive runs, each of which may crash at any point.
type elections struct {
	t     *rapid.T
	names []string
	liar  string // the cluster whose Lease is forged, if any
	known map[string]Term
	last  []string // the Leases of the last run that had a majority
	by    Standing // the lock quorum of that run
}

func newElections(t *rapid.T, liar string) *elections {
	e := &elections{t: t, liar: liar, names: []string{"a", "b", "c", "d"}, known: map[string]Term{}}
	for _, cluster := range e.names {
		e.known[cluster] = Term{Epoch: 1, Electorate: Electorate{Epoch: 1, Voters: e.names[:3]}}
	}
	return e
}

func (e *elections) some(what string, more ...string) []string {
	return rapid.SliceOfNDistinct(rapid.SampledFrom(append(more, e.names...)), 1, len(e.names), rapid.ID[string]).Draw(e.t, what)
}

func (e *elections) run() {
	for range rapid.IntRange(20, 40).Draw(e.t, "runs") {
		taken, wanted := e.some("taken"), slices.Sorted(slices.Values(e.some("wanted")))
		if e.liar != "" && slices.Equal(e.lie(), wanted) {
			continue // the topology confirms the forged voters
		}
		epoch, told := 0, map[string]Electorate{}
		for _, cluster := range taken {
			told[cluster] = e.known[cluster].Electorate
			epoch = max(epoch, e.known[cluster].Epoch)
		}
		standing := Stands(wanted, told)
		if !standing.Carries(func(cluster string) bool { return slices.Contains(taken, cluster) }) {
			e.mayKeepOut(taken, wanted, standing)
			continue
		}
		if slices.Equal(taken, []string{e.liar}) {
			if !slices.Equal(wanted, taken) { // otherwise the topology also makes it the only voter
				e.t.Fatalf("the faulty cluster alone is a majority: %+v by %+v", standing, e.known)
			}
			continue
		}
		e.meets(taken, standing)
		if e.last, e.by = taken, standing; e.misled(taken) {
			e.last = nil
		}
		e.move(taken, wanted, epoch+1, standing)
	}
}

// lie writes random voters into the forged Lease, some of which never existed.
func (e *elections) lie() (voters []string) {
	some := func(what string) []string { return slices.Sorted(slices.Values(e.some(what, "ghost", "phantom"))) }
	lie := Electorate{
		Epoch: rapid.IntRange(0, 60).Draw(e.t, "epoch"), Version: rapid.IntRange(1, 3).Draw(e.t, "version"), Voters: some("voters"),
	}
	if rapid.Bool().Draw(e.t, "moving") {
		lie.Former = some("former")
	}
	e.known[e.liar] = Term{Epoch: e.known[e.liar].Epoch, Electorate: lie}
	return lie.Voters
}

// mayKeepOut fails if a run with all Leases is locked out although the genuine Leases agree. If a run crashed while updating them, the
// topology must have the same voters too.
func (e *elections) mayKeepOut(taken, wanted []string, standing Standing) {
	honest := slices.DeleteFunc(slices.Clone(e.names), func(cluster string) bool { return cluster == e.liar })
	first := e.known[honest[0]].Electorate
	agree := !slices.ContainsFunc(honest, func(cluster string) bool {
		other := e.known[cluster].Electorate
		return !other.sameVoters(first) || !other.sameTime(first) && !other.sameVoters(Electorate{Voters: wanted})
	})
	without := first.Carries(func(cluster string) bool { return cluster != e.liar }) // a sole voter always decides
	if agree && without && len(taken) == len(e.names) {
		e.t.Fatalf("holding all Leases is not enough for %+v by %+v", standing, e.known)
	}
}

// misled reports whether a newer lock quorum exists in a genuine Lease that the run did not acquire.
func (e *elections) misled(taken []string) bool {
	return e.liar != "" && slices.ContainsFunc(e.names, func(cluster string) bool {
		return cluster != e.liar && !slices.Contains(taken, cluster) && !e.by.Newest(e.known[cluster].Electorate).sameTime(e.by.Electorate)
	})
}

func (e *elections) meets(taken []string, standing Standing) {
	if e.last == nil || slices.ContainsFunc(taken, func(cluster string) bool { return slices.Contains(e.last, cluster) }) {
		return
	}
	knows := func(cluster string) bool {
		return cluster != e.liar && !e.by.Newest(e.known[cluster].Electorate).sameTime(e.by.Electorate)
	}
	if e.liar == "" || slices.ContainsFunc(taken, knows) {
		e.t.Fatalf("%v and %v both have a majority, the latter by %+v: %+v", e.last, taken, standing, e.known)
	}
}

// move writes the run's epoch and lock quorum transitions to the Leases that it acquired.
func (e *elections) move(taken, wanted []string, epoch int, standing Standing) {
	tell := func(change func(*Term)) (lives bool) { // the run may crash partway
		took := taken[:rapid.IntRange(0, len(taken)).Draw(e.t, "took")]
		for _, cluster := range took {
			t := e.known[cluster]
			change(&t)
			e.known[cluster] = t
		}
		return len(took) == len(taken)
	}
	has := func(cluster string) bool { return slices.Contains(taken, cluster) }
	lives, done := tell(func(t *Term) { t.Epoch = epoch }), standing.Open
	for next := standing.Electorate.Named(epoch); lives && !done && next.Carries(has); next, done = next.Toward(wanted) {
		lives = tell(func(t *Term) { t.Electorate = next })
	}
}
