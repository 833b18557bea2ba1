package safety

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

// healthyMembers returns three ready members that confirm a quorum, in the order eu1, us1, ap1.
func healthyMembers(t *testing.T) ToleranceInput {
	topology := parseThreeMemberTopology(t)
	f := newBackupFixture(topology)
	in := ToleranceInput{Input: quorum.Input{Topology: topology, States: f.states, Reports: f.reports}}
	for i, r := range f.reports {
		in.Expected = append(in.Expected, r.Replica)
		in.States[i].Pods = []regions.PodState{{ID: r.Replica, Phase: "Running", Ready: true}}
		in.States[i].StatefulSets = []regions.StatefulSetState{{Name: r.Replica.Pool, Replicas: 1}}
	}
	return in
}

func TestSurvivalCheck(t *testing.T) {
	t.Parallel()
	cutOff := func(in *ToleranceInput, _ *SurvivalFacts) {
		in.Reports[0].HasQuorumRead, in.Reports[0].NoLeader = false, true
	}
	unqueried := func(in *ToleranceInput, _ *SurvivalFacts) {
		in.Reports[0] = regions.ReplicaReport{Replica: in.Reports[0].Replica, Unqueried: true}
	}
	unreachable := func(in *ToleranceInput, f *SurvivalFacts) {
		in.States, in.Reports, f.Unreachable = in.States[1:], in.Reports[1:], []string{"eu1"}
	}
	for name, tt := range map[string]struct {
		edit   func(*ToleranceInput, *SurvivalFacts)
		result CheckResult
		reason string
	}{
		"healthy":                   {func(*ToleranceInput, *SurvivalFacts) {}, GoalMet, ""},
		"a ready member is cut off": {cutOff, GoalNotMet, "low-fault-tolerance"},
		"a member is unqueried":     {unqueried, GoalUnknown, "database-not-queried"},
		"a cluster is unreachable": {func(in *ToleranceInput, f *SurvivalFacts) {
			unreachable(in, f)
			in.Unobserved, f.HasUnplannedOutage = f.Unreachable, true
		}, GoalUnknown, "unreachable"},
		"an evacuated cluster is unreachable": {
			func(in *ToleranceInput, f *SurvivalFacts) { unreachable(in, f); f.HasEvacuation = true }, GoalNotMet, "evacuated",
		},
		"a rollout relaxes the goal": {func(in *ToleranceInput, f *SurvivalFacts) { cutOff(in, f); f.Run = RollingChange }, GoalMet, ""},
		"a paused rollout does not": {func(in *ToleranceInput, f *SurvivalFacts) {
			cutOff(in, f)
			f.Run, f.WaitingFor = RollingChange, WaitResume
		}, GoalNotMet, "low-fault-tolerance"},
		"a drill": {func(in *ToleranceInput, f *SurvivalFacts) { cutOff(in, f); f.Run = Drill }, GoalNotMet, "drill"},
		"a member has formed its own database": {
			func(in *ToleranceInput, _ *SurvivalFacts) { in.Reports[0].Members = in.Reports[0].Members[:1] }, GoalNotMet, "split-brain",
		},
		"a tombstoned replica is unqueried": {func(_ *ToleranceInput, f *SurvivalFacts) {
			f.UnqueriedTombstones = []string{"old"}
		}, GoalUnknown, "tombstone-not-queried"},
		"a role commits asynchronously": {func(_ *ToleranceInput, f *SurvivalFacts) {
			f.LosesCommits = []string{"a role has lowered synchronous_commit"}
		}, GoalNotMet, "asynchronous-commits"},
	} {
		in := healthyMembers(t)
		in.Topology.Spec.Survive.Failure, in.Topology.Spec.Survive.WhileUpdating = regions.FailureRegion, regions.FailureNone
		f := SurvivalFacts{Topology: in.Topology, Initialised: true, HasHealthCheck: true}
		tt.edit(&in, &f)
		f.Tolerance = AssessTolerance(in)
		got := CheckSurvival(f)
		assert.Check(t, got.Result == tt.result && got.Reason == tt.reason, "%s: %+v", name, got)
	}
}
