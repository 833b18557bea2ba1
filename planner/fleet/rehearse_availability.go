package fleet

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// availabilityTracker measures how long the database has no quorum.
type availabilityTracker struct {
	*Simulator
	seenDownChanges int // downChanges at the last update
	worstTolerance  regions.FaultTolerance
	outageStart     time.Time     // zero while there is a quorum
	pastDowntime    time.Duration // the total of earlier outages
}

// startTrackingAvailability does nothing if the database has no data or no quorum yet.
func (f *Simulator) startTrackingAvailability() {
	if !f.database.initialised || !f.actualFaultTolerance().HasQuorum() {
		return
	}
	f.availability = &availabilityTracker{Simulator: f, seenDownChanges: -1, worstTolerance: f.actualFaultTolerance()}
}

// actualFaultTolerance includes unreachable clusters, and excludes non-voting members.
func (f *Simulator) actualFaultTolerance() regions.FaultTolerance {
	members := regions.ObservedMembership(f.topology, f.clusterStates(), regions.SurplusCountsAsMember)
	members.Layout.Replication = regions.DistinctRules(f.replicationRules)
	members.Layout.Members = slices.DeleteFunc(members.Layout.Members, func(m regions.Member) bool {
		own := f.database.members.byReplica(m.ID)
		return own != nil && own.learner ||
			own == nil && slices.ContainsFunc(f.database.members, func(e *databaseMember) bool { return e.replica == m.ID })
	})
	for _, e := range f.database.members {
		if e.decommissioning && f.database.isMemberLive(e) { // it votes until its range replicas have moved
			delete(members.Down, e.replica)
		}
	}
	return members.FaultTolerance()
}

// updateAvailability re-evaluates the quorum if the set of down replicas has changed.
func (s *availabilityTracker) updateAvailability() {
	if s == nil || s.seenDownChanges == s.downChanges {
		return
	}
	s.seenDownChanges = s.downChanges
	now := s.actualFaultTolerance()
	if now.Slack < s.worstTolerance.Slack {
		s.worstTolerance = now
	}
	switch {
	case !now.HasQuorum() && s.outageStart.IsZero():
		s.logf("there is no quorum")
		s.outageStart = s.now()
	case now.HasQuorum() && !s.outageStart.IsZero():
		s.logf("there is a quorum")
		s.pastDowntime += s.since(s.outageStart)
		s.outageStart = time.Time{}
	}
}

// totalDowntime returns how long the database has had no quorum since tracking started.
func (f *Simulator) totalDowntime() time.Duration {
	switch {
	case f.availability == nil:
		return 0
	case f.isInOutage():
		return f.availability.pastDowntime + f.since(f.availability.outageStart)
	}
	return f.availability.pastDowntime
}

func (f *Simulator) isInOutage() bool {
	return f.availability != nil && !f.availability.outageStart.IsZero()
}
