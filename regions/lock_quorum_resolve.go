package regions

import (
	"maps"
	"slices"
)

// EffectiveLockQuorum is the lock quorum that applies, as far as the Leases show (docs/decisions/lock-and-state.md). Anyone with write
// access to one namespace can change its Lease, so a single Lease never makes the lock easier to acquire, and rarely makes it harder.
type EffectiveLockQuorum struct {
	LockQuorum
	// Second is a second lock quorum in which a majority is also needed, if any.
	Second *LockQuorum
	// Open is true if it is unknown which of the two is correct. A run with a majority of both may continue, but must not change the
	// voters.
	Open bool
	// By is the cluster whose Lease is the only one with this lock quorum; empty if others confirm it.
	By string
}

// ResolveLockQuorum determines the lock quorum that applies. byLease has the one in each readable Lease, with epoch 0 if it has none;
// declared are the topology's voters.
//
// The newest lock quorum applies if another Lease or the topology confirms it. Otherwise its Lease may be forged, a run may have crashed
// after writing only that Lease, or the other clusters that have it may be unreachable. A run needs a majority of the previous voters
// before it changes them, so the result depends on how many voters of the next newest lock quorum could have stored the change.
func ResolveLockQuorum(declared []string, byLease map[string]LockQuorum) EffectiveLockQuorum {
	newest, by := newestInLeases(byLease)
	if newest.Epoch == 0 {
		return EffectiveLockQuorum{LockQuorum: LockQuorum{Voters: declared}}
	}
	fromTopology := LockQuorum{Voters: declared}
	if newest.sameVoters(fromTopology) {
		return EffectiveLockQuorum{LockQuorum: newest}
	}
	others := maps.Clone(byLease)
	delete(others, by)
	rest, _ := newestInLeases(others)
	switch {
	case rest.sameVoters(newest):
		return EffectiveLockQuorum{LockQuorum: newest}
	case rest.Epoch == 0:
		return EffectiveLockQuorum{LockQuorum: newest, Second: &fromTopology, By: by}
	}
	mayKnow := func(cluster string) bool { _, wasRead := others[cluster]; return !wasRead }
	if isMajority(rest.Voters, mayKnow) || isMajority(rest.PreviousVoters, mayKnow) || !rest.sameVoters(fromTopology) &&
		!isNewestCorroborated(others) {
		return EffectiveLockQuorum{LockQuorum: newest, Second: &rest, Open: true, By: by}
	}
	return ResolveLockQuorum(declared, others)
}

// ObservedLockQuorum resolves the lock quorum from the states of the reachable clusters.
func ObservedLockQuorum(t *Topology, states []ClusterState) EffectiveLockQuorum {
	byLease := map[string]LockQuorum{}
	for _, s := range states {
		byLease[s.Cluster] = LockQuorum{}
		if s.Lease != nil && s.Lease.Term != nil {
			byLease[s.Cluster] = s.Lease.Term.Quorum
		}
	}
	return ResolveLockQuorumOrRecorded(t, byLease, NewestLockQuorum(t, states))
}

// ResolveLockQuorumOrRecorded is ResolveLockQuorum for a topology. If no Lease has a lock quorum yet, a run needs a majority of both the
// recorded and the declared voters.
func ResolveLockQuorumOrRecorded(t *Topology, byLease map[string]LockQuorum, recorded LockQuorum) EffectiveLockQuorum {
	declared := LockQuorum{Voters: DeclaredLockVoters(t)}
	if newest, _ := newestInLeases(byLease); newest.Epoch > 0 || len(recorded.Voters) == 0 || recorded.sameVoters(declared) {
		return ResolveLockQuorum(declared.Voters, byLease)
	}
	return EffectiveLockQuorum{LockQuorum: recorded, Second: &declared}
}

// newestInLeases returns the newest lock quorum, and the first cluster by name whose Lease has it.
func newestInLeases(byLease map[string]LockQuorum) (newest LockQuorum, by string) {
	for _, cluster := range slices.Sorted(maps.Keys(byLease)) {
		if next := newest.Newer(byLease[cluster]); by == "" || !next.sameVersion(newest) {
			newest, by = next, cluster
		}
	}
	return newest, by
}

// isNewestCorroborated reports whether at least two Leases have the newest lock quorum's voters.
func isNewestCorroborated(byLease map[string]LockQuorum) bool {
	newest, by := newestInLeases(byLease)
	others := maps.Clone(byLease)
	delete(others, by)
	second, _ := newestInLeases(others)
	return second.sameVoters(newest)
}

func (e LockQuorum) sameVersion(o LockQuorum) bool {
	return e.Epoch == o.Epoch && e.Version == o.Version
}

func (e LockQuorum) sameVoters(o LockQuorum) bool {
	return slices.Equal(e.Voters, o.Voters) && slices.Equal(e.PreviousVoters, o.PreviousVoters)
}

// HasMajority reports whether the clusters for which has returns true are a majority of every required lock quorum.
func (s EffectiveLockQuorum) HasMajority(has func(cluster string) bool) bool {
	return s.UnmetQuorum(has) == nil
}

// UnmetQuorum returns a lock quorum in which those clusters are not a majority, or nil.
func (s EffectiveLockQuorum) UnmetQuorum(has func(cluster string) bool) *LockQuorum {
	switch {
	case s.Second != nil && !s.Second.HasMajority(has):
		return s.Second
	case !s.LockQuorum.HasMajority(has):
		return &s.LockQuorum
	}
	return nil
}

// WithoutClusters removes the clusters that the user has temporarily excluded.
func (s EffectiveLockQuorum) WithoutClusters(clusters []string) EffectiveLockQuorum {
	s.LockQuorum = s.LockQuorum.WithoutClusters(clusters)
	if s.Second != nil {
		beside := s.Second.WithoutClusters(clusters)
		s.Second = &beside
	}
	return s
}
