package simulator

import (
	"slices"
	"time"

	"quorate.dev/quorate/planner/simulator/judge"
	"quorate.dev/quorate/regions"
)

// availabilityTracker measures how long the database has no quorum, and its lowest fault tolerance.
type availabilityTracker struct {
	seenChanges    int // databaseState.memberChanges at the last update
	worstTolerance regions.FaultTolerance
	outageStart    time.Time     // zero while there is a quorum
	pastDowntime   time.Duration // the total of earlier outages
}

// assumedData is data that the simulated database does not report, but that the real one has or may have. It counts in the results of
// a rehearsal, and affects neither the run nor its invariants.
type assumedData struct {
	rules  []judge.Rule
	voters *judge.Database // nil until a rehearsal starts, and if there are no rules
}

// assumeWorstPlacement adds the data that a survival goal below region allows: it has all its voters in one region (cockroachlabs.com,
// "Multi-Region Survival Goals").
func (f *Simulator) assumeWorstPlacement() {
	f.currentVoters()
	config := f.fakeDB.replication()
	if len(config.Rules) == 0 || f.assumed.voters != nil {
		return
	}
	if goal := f.topology.Spec.Survive; goal.Failure != regions.FailureRegion {
		voters := max(config.Rules[0].Voters, goal.Voters)
		f.assumed.rules = append(f.assumed.rules, judge.Rule{Voters: voters, InHomeRegion: voters})
	}
	if len(f.assumed.rules) == 0 {
		return
	}
	members := slices.Clone(f.database.judged)
	for i, e := range f.database.members { // the data has left only the members that are dead
		members[i].Live = f.since(e.wentDownAt) < timeUntilStoreDead || e.wasLive
	}
	f.assumed.voters = &judge.Database{}
	f.assumed.voters.Update(f.now(), members, judge.Config{Rules: f.assumed.rules, IgnoresZones: config.IgnoresZones})
}

// rehearsedVoters returns the judges of the simulated and the assumed data, after bringing them up to date.
func (f *Simulator) rehearsedVoters() (simulated, assumed *judge.Database) {
	simulated = f.currentVoters()
	if f.assumed.voters == nil {
		return simulated, simulated
	}
	config := f.fakeDB.replication()
	config.Rules = f.assumed.rules
	f.assumed.voters.Update(f.now(), f.database.judged, config)
	return simulated, f.assumed.voters
}

// actualFaultTolerance returns the judge's verdict in the type that plans use.
func (f *Simulator) actualFaultTolerance() regions.FaultTolerance {
	return f.faultToleranceUpTo(regions.FailureRegion)
}

// faultToleranceUpTo saves time by reporting failures above the limit as not tolerated.
func (f *Simulator) faultToleranceUpTo(limit regions.Failure) regions.FaultTolerance {
	out := regions.FaultTolerance{Survives: map[regions.Failure]bool{}, Conditional: f.topology.IsSurvivalConditional()}
	simulated, assumed := f.rehearsedVoters()
	isDown := func(i int) bool { return !f.database.members[i].wasLive }
	for _, failure := range regions.FailureKinds() {
		out.Survives[failure] = f.hasQuorumModel() && limit.Covers(failure) && simulated.ToleratesLoss(domainOf(failure), isDown) &&
			(assumed == simulated || assumed.ToleratesLoss(domainOf(failure), isDown))
	}
	if f.hasQuorumModel() {
		out.QuorumMargin = min(simulated.Margin(), assumed.Margin())
	}
	return out
}

// startTrackingAvailability does nothing while the database is being installed and lacks members or a quorum.
func (f *Simulator) startTrackingAvailability() {
	if d := f.database; d.hasData || d.initialised && f.hasQuorum() && len(d.members) >= len(f.topology.MemberReplicas()) {
		f.availability = &availabilityTracker{worstTolerance: f.actualFaultTolerance()}
		f.updateAvailability()
	}
}

// updateAvailability must be called whenever a member starts, stops, joins or leaves, so that the judge knows when that happened.
func (f *Simulator) updateAvailability() {
	simulated, assumed := f.rehearsedVoters()
	s := f.availability
	if s == nil || !f.hasQuorumModel() {
		return
	}
	margin := min(simulated.Margin(), assumed.Margin())
	if margin < s.worstTolerance.QuorumMargin || s.seenChanges != f.database.memberChanges {
		s.seenChanges = f.database.memberChanges
		now := f.faultToleranceUpTo(s.worstTolerance.LargestTolerated())
		now.QuorumMargin = min(now.QuorumMargin, s.worstTolerance.QuorumMargin)
		s.worstTolerance = now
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
