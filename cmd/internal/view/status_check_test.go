package view

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
)

func summariseCheck(s *statusFixture) string {
	check := s.buildStatus().CheckSurvival()
	return string(check.Result) + " " + string(check.Goal) + " " + check.Reason
}

func TestSurvivalCheckOfEveryState(t *testing.T) {
	t.Parallel()
	want := map[string]string{
		"well": "met region ", "paused": "met region ", "unseen": "met region ", "replicas-down": "met zone ",
		"updating":                "met zone ",
		"updating-paused":         "met region ",
		"updating-exposed":        "not-met zone low-fault-tolerance",
		"exposed":                 "not-met region low-fault-tolerance",
		"member-cut-off":          "not-met region low-fault-tolerance",
		"restoring":               "not-met region low-fault-tolerance",
		"evacuated":               "not-met region evacuated",
		"drilling":                "not-met region drill",
		"not-installed":           "not-met region not-installed",
		"installing":              "not-met region not-installed",
		"no-quorum":               "not-met region no-quorum",
		"split-brain":             "not-met region split-brain",
		"corrupt":                 "not-met region corrupt",
		"wrong-cluster":           "unknown region wrong-cluster",
		"unknown":                 "unknown region unreachable",
		"silent":                  "unknown region unreachable",
		"silent-most":             "unknown region unreachable",
		"control-planes-down":     "unknown region unreachable",
		"unhealthy":               "unknown region health-check-failed",
		"unfinished-installation": "not-met region not-installed",
	}
	neverMet := []condition.Code{
		condition.SplitBrain, condition.WrongCluster, condition.Unknown, condition.NotInstalled, condition.Corrupt, condition.NoQuorum,
		condition.QuorumUnknown, condition.NoSpace, condition.SurvivalGoalNotMet,
	}
	cases := allStatusCases()
	for name := range want {
		assert.Check(t, cases[name].edit != nil, "no case %s", name)
	}
	for name, c := range cases {
		s := newStatusFixture(t)
		c.edit(s)
		if expected, listed := want[name]; listed {
			assert.Check(t, summariseCheck(s) == expected, "%s: %q, want %q", name, summariseCheck(s), expected)
		}
		if slices.Contains(neverMet, c.code) {
			assert.Check(t, s.buildStatus().CheckSurvival().Result != safety.GoalMet, name)
		}
	}
}

func TestSurvivalCheckCountsSystemRanges(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	s.topology.Spec.Survive.Voters = 3
	assert.Equal(t, summariseCheck(s), "met region ")
	for i := range 2 {
		cluster := &s.topology.Spec.Regions[i].Clusters[0]
		state := &s.observationOf(cluster.Name).State
		cluster.Replicas, state.StatefulSets[0].Replicas, state.Pods = 1, 1, state.Pods[:1]
	}
	assert.Equal(t, summariseCheck(s), "not-met region low-fault-tolerance")
	assert.Equal(t, s.buildStatus().FaultTolerance.LimitedBy, survival.LimitSystemRanges)
}

// recordRunAtStep records an active run that has started a step.
func (s *statusFixture) recordRunAtStep(step string) {
	s.recordRun("quorate apply", "", sampleVersionChange())
	s.editStateConfigMaps(func(r *regions.StateConfigMap) {
		runs, err := r.Runs.List()
		assert.NilError(s.t, err)
		runs[0].Step = step
		r.Runs, err = r.Runs.WithRun(runs[0])
		assert.NilError(s.t, err)
	})
}

func TestSurvivalCheck(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		edit func(*statusFixture)
		want string
	}{
		"an unreachable cluster within the goal": {func(s *statusFixture) {
			s.useThreeEtcdMembers()
			s.topology.Spec.Survive.Failure = regions.FailureNone
			s.markUnreachable("euw1")
		}, "met none "},
		"a replica is down whatever the unreachable cluster does": {func(s *statusFixture) {
			s.markUnreachable("euw1")
			s.markNotReady("usw1", 0)
		}, "not-met region low-fault-tolerance"},
		"a replica is down during an evacuation": {func(s *statusFixture) {
			s.topology.Spec.Regions[1].Clusters[0].Replicas = 4
			s.evacuateFirstRegion(0)
		}, "not-met region low-fault-tolerance"},
		"another cluster is unreachable during an evacuation": {func(s *statusFixture) {
			s.evacuateFirstRegion(0)
			s.markUnreachable("euw1")
		}, "not-met region low-fault-tolerance"},
		"the evacuated cluster is unreachable": {func(s *statusFixture) {
			s.evacuateFirstRegion(0)
			s.markUnreachable("use1")
		}, "not-met region evacuated"},
		"another cluster is unreachable during a drill": {func(s *statusFixture) {
			allStatusCases()["drilling"].edit(s)
			s.markUnreachable("usw1")
		}, "not-met region low-fault-tolerance"},
		"a replica that is down explains the health check": {func(s *statusFixture) {
			s.topology.Spec.Survive.Failure, s.healthProblems = regions.FailureZone, []string{"ranges_underreplicated is 3"}
			s.markNotReady("usw1", 0)
		}, "met zone "},
		"no quorum model": {func(s *statusFixture) {
			s.topology.Spec.Survive.Model, s.topology.Spec.Survive.Failure = regions.ModelNone, regions.FailureNone
		}, "unknown none no-quorum-model"},
		"different database IDs": {func(s *statusFixture) {
			s.observationOf("usw1").State.Stored.Database.ClusterID = "second"
			s.observationOf("euw1").State.Stored.Database.ClusterID = "third"
		}, "unknown region database-id-conflict"},
		"a waiting run does not relax the goal": {func(s *statusFixture) {
			s.topology.Spec.Rollout.Approve = []string{"us-west1"}
			s.recordRunAtStep("usw1/partition/bank-2")
			s.markNotReady("use1", 0)
		}, "not-met region low-fault-tolerance"},
	} {
		s := newStatusFixture(t)
		test.edit(s)
		assert.Check(t, summariseCheck(s) == test.want, "%s: %q, want %q", name, summariseCheck(s), test.want)
	}
}

func TestSurvivalCheckWithUnplacedRanges(t *testing.T) {
	t.Parallel()
	for want, placement := range map[string]regions.RangePlacement{"placement-unknown": {Unknown: true}, "low-fault-tolerance": {Left: 2}} {
		s := newStatusFixture(t)
		assert.Equal(t, NewStatus(s.topology, s.observed, s.now, placement.AsReplicationRule(5)).CheckSurvival().Reason, want)
	}
}

func TestRunActivityInfersWaitReason(t *testing.T) {
	t.Parallel()
	const update = "usw1/partition/bank-2"
	requireApproval := func(s *statusFixture) { s.topology.Spec.Rollout.Approve = []string{"us-west1"} }
	for name, test := range map[string]struct {
		step string
		edit func(*statusFixture)
		want safety.WaitReason
	}{
		"running":        {update, func(*statusFixture) {}, ""},
		"paused":         {update, (*statusFixture).pauseRuns, safety.WaitResume},
		"not approved":   {update, requireApproval, safety.WaitApproval},
		"another region": {"use1/partition/bank-2", requireApproval, ""},
		"approved": {update, func(s *statusFixture) {
			requireApproval(s)
			s.editStateConfigMaps(func(r *regions.StateConfigMap) {
				r.Control.Approved = map[string]string{"us-west1": "20260302T141000Z-0a1b2c"}
			})
		}, ""},
		"outside the windows": {update, func(s *statusFixture) {
			s.topology.Spec.Rollout.Windows = []regions.Window{{From: "02:00", To: "04:00"}}
		}, safety.WaitWindow},
	} {
		s := newStatusFixture(t)
		s.recordRunAtStep(test.step)
		test.edit(s)
		want := RunActivity{Active: true, WaitingFor: test.want, Started: s.minutesAgo(20), LastProgress: s.minutesAgo(2)}
		assert.Check(t, s.buildStatus().RunActivity() == want, "%s: %+v", name, s.buildStatus().RunActivity())
	}
	s := newStatusFixture(t)
	allStatusCases()["unfinished"].edit(s)
	assert.Equal(t, s.buildStatus().RunActivity(), RunActivity{Unfinished: true})
}

// A ready replica that could not be queried may be down, so the result must not depend on it.
func TestSurvivalCheckWithUnqueriedReplica(t *testing.T) {
	t.Parallel()
	for goal, want := range map[regions.Failure]string{
		regions.FailureRegion: "unknown region database-not-queried",
		regions.FailureNone:   "met none ",
	} {
		s := newStatusFixture(t)
		s.useThreeEtcdMembers()
		s.topology.Spec.Survive.Failure = goal
		s.report("use1", true)
		s.report("usw1", true)
		unqueried := s.report("euw1", true)
		*unqueried = regions.ReplicaReport{Replica: unqueried.Replica, Unqueried: true, Problem: "timed out"}
		assert.Equal(t, summariseCheck(s), want)
	}
}

// The queries of a status can take longer than a Lease lasts.
func TestSlowStatusDoesNotCallARunCrashed(t *testing.T) {
	t.Parallel()
	for renewedBefore, isRunning := range map[time.Duration]bool{5 * time.Second: true, time.Minute: false} {
		s := newStatusFixture(t)
		allStatusCases()["drilling"].edit(s)
		for _, o := range s.observed {
			o.State.Lease.ReadAt, o.State.Lease.RenewTime = s.now, s.now.Add(-renewedBefore)
		}
		s.now = s.now.Add(time.Minute)
		status := s.buildStatus()
		assert.Equal(t, status.CheckSurvival().Reason == "drill", isRunning)
		assert.Equal(t, status.Clusters[0].Lease.Expired, !isRunning)
	}
}
