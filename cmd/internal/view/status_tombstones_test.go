package view

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recoverInEurope leaves the state of a recovery without the two US clusters, which the topology still lists.
func (s *statusFixture) recoverInEurope() {
	s.useThreeEtcdMembers()
	survivor := &s.observationOf("euw1").State.Stored
	for _, name := range []string{"use1", "usw1"} {
		state := &s.observationOf(name).State
		state.UID, state.Namespace = survivor.Clusters[name], "bank"
		survivor.ForgetCluster(name)
		survivor.Tombstones = survivor.Tombstones.With(regions.Tombstone{
			Name: name, Region: state.Region, Context: name, Namespace: "bank", UID: state.UID, Run: "run", At: s.minutesAgo(60),
		})
	}
	s.report("euw1", true, "euw1")
}

// separateTombstones returns the input of a status, as a session prepares it.
func (s *statusFixture) separateTombstones() planner.Input {
	in := planner.SeparateTombstonedClusters(planner.Input{Topology: s.topology, Observed: s.observed})
	reportsIn := func(matches func(cluster string) bool) []regions.ReplicaReport {
		return lists.Filter(s.reports, func(r regions.ReplicaReport) bool { return matches(r.Replica.Cluster) })
	}
	in.Reports = reportsIn(func(cluster string) bool { return in.Topology.RegionOf(cluster) != "" })
	for i, c := range in.Tombstoned {
		in.Tombstoned[i].Reports, in.Tombstoned[i].HasCAKey = reportsIn(func(cluster string) bool { return cluster == c.Name }), new(true)
		if s.omitsTombstoned {
			in.Tombstoned[i].ListedAs = ""
		}
	}
	return in
}

func (s *statusFixture) removeTombstonedFromFile() {
	s.omitsTombstoned = true
	s.topology.Spec.Survive.Failure, s.topology.Spec.Survive.WhileUpdating = regions.FailureNone, regions.FailureNone
}

func tombstoneStatusCases() map[string]statusCase {
	return map[string]statusCase{
		"tombstone-listed": {condition.TombstoneListed, func(s *statusFixture) {
			s.recoverInEurope()
			s.markUnreachable("use1", "usw1")
		}},
		"tombstone-unreachable": {condition.Healthy, func(s *statusFixture) {
			s.recoverInEurope()
			s.markUnreachable("use1", "usw1")
			s.removeTombstonedFromFile()
		}},
		"tombstone-reachable": {condition.TombstoneReachable, func(s *statusFixture) {
			s.recoverInEurope()
			s.markUnreachable("usw1")
			s.report("use1", false)
			s.removeTombstonedFromFile()
		}},
		"tombstone-reachable-and-listed": {condition.TombstoneReachable, func(s *statusFixture) {
			s.recoverInEurope()
			s.stopReplicas("use1", "usw1")
		}},
		"tombstone-split-brain": {condition.SplitBrain, func(s *statusFixture) {
			s.recoverInEurope()
			s.report("use1", true)
			s.report("usw1", true)
		}},
		"tombstone-serves-alone": {condition.SplitBrain, func(s *statusFixture) {
			s.recoverInEurope()
			s.stopReplicas("euw1")
			s.reports = nil
			s.report("use1", true)
		}},
		"tombstone-conflict": {condition.TombstoneListed, func(s *statusFixture) {
			s.recoverInEurope()
			s.reports = nil
			for _, name := range []string{"use1", "usw1"} {
				record := &s.observationOf(name).State.Stored
				record.Tombstones = regions.Tombstones{{Name: "euw1", Region: "europe-west1", Namespace: "bank"}}
			}
		}},
	}
}

func TestStatusSuggestsKeepingTheSurvivors(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	tombstoneStatusCases()["tombstone-split-brain"].edit(s)
	status := s.buildStatus()
	assert.Equal(t, status.collectFacts().Tombstones.KeepCommand, "quorate recover --keep euw1")
	assert.Assert(t, len(status.Clusters) == 1 && len(status.Quorum.Groups) == 2)
	got := status.Tombstones[0]
	assert.Assert(t, got.State == tombstoneReachable && got.ListedAs == "use1" && got.HasQuorum && got.RunningReplicas == 1 && *got.CAKey)
}

func TestUnqueriedTombstonedReplicasMayBeASplitBrain(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	tombstoneStatusCases()["tombstone-reachable"].edit(s)
	assert.Equal(t, summariseCheck(s), "met none ")

	last := &s.reports[len(s.reports)-1]
	*last = regions.ReplicaReport{Replica: last.Replica, Unqueried: true, Problem: "timed out"}
	assert.Equal(t, summariseCheck(s), "unknown none tombstone-not-queried")
	assert.Equal(t, s.buildStatus().Tombstones[0].UnqueriedReplicas, 1)
}

// Pod readiness says nothing about a second database.
func TestRunningTombstonedReplicasAreNeverAssumedHarmless(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(s *statusFixture, last *regions.ReplicaReport){
		"queries are disabled": func(_ *statusFixture, r *regions.ReplicaReport) {
			*r = regions.ReplicaReport{Replica: r.Replica, Unqueried: true}
		},
		"the database does not respond": func(_ *statusFixture, r *regions.ReplicaReport) {
			*r = regions.ReplicaReport{Replica: r.Replica, Problem: "context deadline exceeded"}
		},
		"the profile has no quorum check": func(s *statusFixture, _ *regions.ReplicaReport) { s.reports = nil },
	} {
		s := newStatusFixture(t)
		tombstoneStatusCases()["tombstone-reachable"].edit(s)
		edit(s, &s.reports[len(s.reports)-1])
		status := s.buildStatus()
		assert.Check(t, status.CheckSurvival().Reason == "tombstone-not-queried" && status.Tombstones[0].UnqueriedReplicas == 1, name)
	}

	s := newStatusFixture(t)
	tombstoneStatusCases()["tombstone-conflict"].edit(s)
	status := s.buildStatus()
	assert.Equal(t, status.CheckSurvival().Reason, "tombstone-not-queried")
}

func TestOnlyTombstonedClustersWithUnqueriedReplicasAreReported(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	tombstoneStatusCases()["tombstone-reachable"].edit(s)
	status := s.buildStatus()
	status.Tombstones = append(status.Tombstones, TombstoneStatus{Name: "aps1", State: tombstoneReachable, UnqueriedReplicas: 2})
	queried, check := status.Tombstones[0], status.CheckSurvival()
	assert.Equal(t, queried.State, tombstoneReachable)
	assert.Equal(t, check.Reason, "tombstone-not-queried")
	assert.Assert(t, strings.Contains(check.Message, "aps1") && !strings.Contains(check.Message, queried.Name), check.Message)
}
