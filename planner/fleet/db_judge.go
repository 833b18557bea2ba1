package fleet

import (
	"math"
	"slices"
	"time"

	"quorate.dev/quorate/internal/judge"
	"quorate.dev/quorate/regions"
)

// This file connects the simulated databases to internal/judge, which alone decides whether they are available.

// judgedVoters is a database's voters, and the members that they were last updated from.
type judgedVoters struct {
	judge       judge.Database
	judged      []judge.Member // parallel to databaseState.members
	firstJudged *databaseMember
	rules       []judge.Rule // a buffer
	// hasData is set when the run that initialised the database ends. Until then, voters move at once.
	hasData bool
	// hasRegionalData is set if some data has a home region although it need not survive a region failure.
	hasRegionalData bool
}

// timeUntilStoreDead is the default of CockroachDB's server.time_until_store_dead.
const timeUntilStoreDead = 5 * time.Minute

// rangeRules returns the rules of a database with the quorum model ranges. Data that must survive a region failure keeps a minority of its
// voters in its home region, and other data with a home region keeps all of them there (cockroachlabs.com, "Multi-Region Survival Goals").
func (d *databaseState) rangeRules(voters, systemVoters int) judge.Config {
	user := judge.Rule{Voters: voters, System: systemVoters == 0}
	if d.sim.topology.Spec.Survive.Failure == regions.FailureRegion {
		user.InHomeRegion = (voters - 1) / 2
	} else if d.hasRegionalData {
		user.InHomeRegion = voters
	}
	if d.rules = append(d.rules[:0], user); systemVoters > 0 {
		d.rules = append(d.rules, judge.Rule{Voters: systemVoters, System: true})
	}
	config := judge.Config{Rules: d.rules, IgnoresZones: d.sim.topology.Spec.Locality.Zone == "none", DeadAfter: timeUntilStoreDead}
	if d.hasData {
		config.AddTime, config.MoveTime = d.sim.opts.catchUpTime/2, d.sim.opts.catchUpTime
	}
	return config
}

// currentVoters returns the judge of the current database, after bringing it up to date.
func (f *Simulator) currentVoters() *judge.Database {
	d := f.database
	if len(d.members) < len(d.judged) || len(d.judged) > 0 && d.members[0] != d.firstJudged { // it was bootstrapped again
		d.judgedVoters = judgedVoters{}
	}
	d.judged = d.judged[:0]
	for _, e := range d.members {
		m := d.replicaStatuses[e.replica]
		live := m != nil && m.up && m.member == e && !d.partitioned[e.replica] && !f.network.isCutOff(e.replica)
		if e.wasLive && !live {
			e.wentDownAt = f.now()
		}
		e.wasLive, d.firstJudged = live, d.members[0]
		d.judged = append(d.judged, judge.Member{
			Region: f.clusters[e.replica.Cluster].region, Zone: e.zone, Live: live, Leaving: e.decommissioning || e.draining,
			NonVoting: e.removed || !f.fakeDB.isVoting(e),
		})
	}
	d.judge.Update(f.now(), d.judged, f.fakeDB.replication())
	return &d.judge
}

// changeRulesRetroactively changes how the database replicates its data, as if it had always done so.
func (f *Simulator) changeRulesRetroactively(change func()) {
	f.mutateLocked(func() {
		f.currentVoters()
		hasData := f.database.hasData
		change()
		f.database.hasData = false
		f.currentVoters()
		f.database.hasData = hasData
	})
}

func (f *Simulator) hasQuorumModel() bool { return f.topology.Spec.Survive.Model != regions.ModelNone }

// hasQuorum reports whether every range has a quorum. It is always true for a database without a quorum model.
func (f *Simulator) hasQuorum() bool { return !f.hasQuorumModel() || f.currentVoters().Margin() >= 0 }

// toleratesLossIf reports whether the database keeps its quorum if any one such failure domain fails while the given members are down.
func (f *Simulator) toleratesLossIf(failure regions.Failure, isDown func(member int) bool) bool {
	domain := judge.Node
	switch failure {
	case regions.FailureRegion:
		domain = judge.Region
	case regions.FailureZone:
		domain = judge.Zone
	case regions.FailureNode, regions.FailureNone:
	}
	return f.hasQuorumModel() && f.currentVoters().ToleratesLoss(domain, isDown)
}

// actualFaultTolerance returns the judge's verdict in the type that plans use.
func (f *Simulator) actualFaultTolerance() regions.FaultTolerance {
	out := regions.FaultTolerance{Survives: map[regions.Failure]bool{}, Conditional: f.topology.IsSurvivalConditional()}
	for _, failure := range regions.FailureKinds() {
		out.Survives[failure] = f.toleratesLossIf(failure, func(i int) bool { return !f.database.members[i].wasLive })
	}
	if f.hasQuorumModel() {
		out.Slack = f.currentVoters().Margin()
	}
	return out
}

// holdsVoters reports whether any range has a voter on a replica.
func (f *Simulator) holdsVoters(id regions.ReplicaID) bool {
	voters, members := f.currentVoters(), f.database.members
	at := slices.Index(members, members.byReplica(id))
	return at < 0 || voters.HoldsVoters(at)
}

// countUnderReplicatedRanges counts the ranges that lack a voter, or had one that was catching up at the given time.
func (d *databaseState) countUnderReplicatedRanges(at time.Time) int {
	behind := d.underReplicatingAt(at)
	return countRanges(d.sim.currentVoters().UnderReplicated(func(i int) bool { return slices.Contains(behind, d.members[i].replica) }))
}

// countRanges converts a share of all ranges to a number.
func countRanges(share float64) int { return int(math.Ceil(share * rangeReplicasPerNode)) }
