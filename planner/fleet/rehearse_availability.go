package fleet

import (
	"time"

	"quorate.dev/quorate/regions"
)

// availabilityTracker measures how long the database has no quorum.
type availabilityTracker struct {
	worstTolerance regions.FaultTolerance
	outageStart    time.Time     // zero while there is a quorum
	pastDowntime   time.Duration // the total of earlier outages
}

// startTrackingAvailability does nothing if the database has no quorum, or is still being installed and lacks members.
func (f *Simulator) startTrackingAvailability() {
	d := f.database
	if d.initialised && f.hasQuorum() && (d.hasData || len(d.members) >= len(f.topology.Replicas())) {
		f.availability = &availabilityTracker{worstTolerance: f.actualFaultTolerance()}
	}
}

// updateAvailability must be called whenever a member starts, stops, joins or leaves, so that the judge knows when that happened.
func (f *Simulator) updateAvailability() {
	voters, s := f.currentVoters(), f.availability
	if s == nil || !f.hasQuorumModel() {
		return
	}
	margin := voters.Margin()
	if margin < s.worstTolerance.Slack {
		s.worstTolerance = f.actualFaultTolerance()
	}
	switch {
	case margin < 0 && s.outageStart.IsZero():
		f.logf("there is no quorum")
		s.outageStart = f.now()
	case margin >= 0 && !s.outageStart.IsZero():
		f.logf("there is a quorum")
		s.pastDowntime += f.since(s.outageStart)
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
