package regions

import (
	"maps"
	"slices"
)

// Standing is the lock quorum that applies, as far as the Leases show (decision 26). Anyone with write access to one namespace can change
// its Lease, so a single Lease never makes the lock easier to acquire, and rarely makes it harder.
type Standing struct {
	Electorate
	// Beside is a second lock quorum in which a majority is also needed, if any.
	Beside *Electorate
	// Open is true if it is unknown which of the two is correct. A run with a majority of both may continue, but must not change the
	// voters.
	Open bool
	// By is the cluster whose Lease is the only one with this lock quorum; empty if others confirm it.
	By string
}

// Stands determines the lock quorum that applies. byLease has the one in each readable Lease, with epoch 0 if it has none; declared are
// the topology's voters.
//
// The newest lock quorum applies if another Lease or the topology confirms it. Otherwise its Lease may be forged, a run may have crashed
// after writing only that Lease, or the other clusters that have it may be unreachable. A run needs a majority of the previous voters
// before it changes them, so the result depends on how many voters of the next newest lock quorum could have stored the change.
func Stands(declared []string, told map[string]Electorate) Standing {
	newest, by := newestTold(told)
	if newest.Epoch == 0 {
		return Standing{Electorate: Electorate{Voters: declared}}
	}
	file := Electorate{Voters: declared}
	if newest.sameVoters(file) {
		return Standing{Electorate: newest}
	}
	others := maps.Clone(told)
	delete(others, by)
	rest, _ := newestTold(others)
	switch {
	case rest.sameVoters(newest):
		return Standing{Electorate: newest}
	case rest.Epoch == 0:
		return Standing{Electorate: newest, Beside: &file, By: by}
	}
	mayKnow := func(cluster string) bool { _, heard := others[cluster]; return !heard }
	if majority(rest.Voters, mayKnow) || majority(rest.Former, mayKnow) || !rest.sameVoters(file) && !toldTwice(others) {
		return Standing{Electorate: newest, Beside: &rest, Open: true, By: by}
	}
	return Stands(declared, others)
}

// StandingNow resolves the lock quorum from the states of the reachable clusters.
func StandingNow(t *Topology, states []ClusterState) Standing {
	told := map[string]Electorate{}
	for _, s := range states {
		told[s.Cluster] = Electorate{}
		if s.Lease != nil && s.Lease.Term != nil {
			told[s.Cluster] = s.Lease.Term.Electorate
		}
	}
	return StandsOr(t, told, ElectorateNow(t, states))
}

// StandsOr is ResolveLockQuorum for a topology. If no Lease has a lock quorum yet, a run needs a majority of both the recorded and the
// declared voters.
func StandsOr(t *Topology, told map[string]Electorate, recorded Electorate) Standing {
	declared := Electorate{Voters: Voters(t)}
	if newest, _ := newestTold(told); newest.Epoch > 0 || len(recorded.Voters) == 0 || recorded.sameVoters(declared) {
		return Stands(declared.Voters, told)
	}
	return Standing{Electorate: recorded, Beside: &declared}
}

// newestTold returns the newest lock quorum, and the first cluster by name whose Lease has it.
func newestTold(told map[string]Electorate) (newest Electorate, by string) {
	for _, cluster := range slices.Sorted(maps.Keys(told)) {
		if next := newest.Newest(told[cluster]); by == "" || !next.sameTime(newest) {
			newest, by = next, cluster
		}
	}
	return newest, by
}

// toldTwice reports whether at least two Leases have the newest lock quorum's voters.
func toldTwice(told map[string]Electorate) bool {
	newest, by := newestTold(told)
	others := maps.Clone(told)
	delete(others, by)
	second, _ := newestTold(others)
	return second.sameVoters(newest)
}

func (e Electorate) sameTime(o Electorate) bool { return e.Epoch == o.Epoch && e.Version == o.Version }

func (e Electorate) sameVoters(o Electorate) bool {
	return slices.Equal(e.Voters, o.Voters) && slices.Equal(e.Former, o.Former)
}

// Carries reports whether the clusters for which has returns true are a majority of every required lock quorum.
func (s Standing) Carries(has func(cluster string) bool) bool { return s.Lacking(has) == nil }

// Lacking returns a lock quorum in which those clusters are not a majority, or nil.
func (s Standing) Lacking(has func(cluster string) bool) *Electorate {
	switch {
	case s.Beside != nil && !s.Beside.Carries(has):
		return s.Beside
	case !s.Electorate.Carries(has):
		return &s.Electorate
	}
	return nil
}

// Without removes the clusters that the user has temporarily excluded.
func (s Standing) Without(clusters []string) Standing {
	s.Electorate = s.Electorate.Without(clusters)
	if s.Beside != nil {
		beside := s.Beside.Without(clusters)
		s.Beside = &beside
	}
	return s
}
