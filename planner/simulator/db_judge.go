package simulator

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator/judge"
	"quorate.dev/quorate/regions"
)

// This file connects the simulated databases to planner/simulator/judge, which alone decides whether they are available.

// judgedVoters is a database's voters, and the members that they were last updated from.
type judgedVoters struct {
	judge       judge.Database
	judged      []judge.Member // parallel to databaseState.members
	firstJudged *databaseMember
	rules       []judge.Rule // a buffer
	// hasData is set when the run that initialised the database ends. Until then, voters move at once.
	hasData       bool
	memberChanges int // counts the changes to judged
}

// timeUntilStoreDead is the default of CockroachDB's server.time_until_store_dead.
const timeUntilStoreDead = 5 * time.Minute

// rangeRules returns the rules of a database with the quorum model ranges. Data that must survive a region failure may keep a minority of
// its voters in a home region (cockroachlabs.com, "Multi-Region Survival Goals").
func (d *databaseState) rangeRules(voters, systemVoters int) judge.Config {
	user := judge.Rule{Voters: voters, System: systemVoters == 0}
	if d.sim.topology.Spec.Survive.Failure == regions.FailureRegion {
		user.InHomeRegion = (voters - 1) / 2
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

func (f *Simulator) judgedMember(e *databaseMember) judge.Member {
	d := f.database
	m := d.replicaStatuses[e.replica]
	return judge.Member{
		Region: f.clusters[e.replica.Cluster].region, Zone: e.zone, Leaving: e.decommissioning || e.draining,
		Live: (m != nil && m.up && m.member == e || d.votesInSidecar(e)) && !d.partitioned[e.replica] &&
			!f.network.isCutOff(e.replica),
		NonVoting: e.removed || !f.fakeDB.isVoting(e),
	}
}

func (f *Simulator) wasBootstrappedAgain() bool {
	d := f.database
	return len(d.members) < len(d.judged) || len(d.judged) > 0 && d.members[0] != d.firstJudged
}

// currentVoters returns the judge of the current database, after bringing it up to date.
func (f *Simulator) currentVoters() *judge.Database {
	d := f.database
	if f.wasBootstrappedAgain() {
		d.judgedVoters = judgedVoters{}
	}
	disrupted := false
	for i, e := range d.members {
		now := f.judgedMember(e)
		if i == len(d.judged) {
			d.judged, d.firstJudged, disrupted = append(d.judged, judge.Member{}), d.members[0], true
		}
		before := d.judged[i]
		if before == now {
			continue
		}
		if before.Live && !now.Live {
			e.wentDownAt, disrupted = f.now(), true
		}
		if !before.Live && now.Live {
			e.stoppedByRunAt = time.Time{} // a sidecar can vote again within decisionWindow
		}
		disrupted = disrupted || before.Leaving != now.Leaving || before.NonVoting != now.NonVoting
		d.judged[i], e.wasLive = now, now.Live
		d.memberChanges++
	}
	if disrupted && d.hasData && f.onDisruption != nil {
		f.onDisruption()
	}
	d.judge.Update(f.now(), d.judged, f.fakeDB.replication())
	return &d.judge
}

func (f *Simulator) hasQuorumModel() bool { return f.topology.Spec.Survive.Model != regions.ModelNone }

// hasQuorum reports whether every range has a quorum. It is always true for a database without a quorum model.
func (f *Simulator) hasQuorum() bool { return !f.hasQuorumModel() || f.currentVoters().Margin() >= 0 }

func domainOf(failure regions.Failure) judge.Domain {
	switch failure {
	case regions.FailureRegion:
		return judge.Region
	case regions.FailureZone:
		return judge.Zone
	default:
		return judge.Node
	}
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

// listGroups prints the output of hooks.groups.
func (d *databaseState) listGroups() rollout.ExecResult {
	lines, behind := []string{"name,voters,lagging"}, d.underReplicatingAt(d.sim.now())
	for i, group := range d.sim.currentVoters().Groups() {
		voters := lists.Map(group, func(member int) *databaseMember { return d.members[member] })
		lagging := lists.Filter(voters, func(e *databaseMember) bool {
			return slices.Contains(behind, e.replica) || d.laggingInGroups[e.replica]
		})
		lines = append(lines, fmt.Sprintf("group-%d,%s,%s", i, strings.Join(lists.Map(voters, (*databaseMember).decimalID), " "),
			strings.Join(lists.Map(lagging, (*databaseMember).decimalID), " ")))
	}
	return resultWithLines(lines...)
}
