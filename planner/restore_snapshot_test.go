package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// splitBrainWithSnapshot is `quorate recover --keep euw1` without --skip-snapshot.
func splitBrainWithSnapshot(f *recoveryFixture) { splitBrain(f); f.request.RequireSnapshot = true }

// withoutResponse is the report of a member that has restarted without a quorum.
func withoutResponse(r *regions.ReplicaReport) {
	*r = regions.ReplicaReport{Replica: r.Replica, Problem: "context deadline exceeded"}
}

func TestKeepIsRefusedUnlessTheOtherSideCanBeSaved(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		profile string
		trigger func(*recoveryFixture)
	}{
		"no replica can be queried": {"etcd", editReportsIn("use1 usw1", withFailedExec)},
		"no replica responds":       {"etcd", editReportsIn("use1 usw1", withoutResponse)},
		"no replica was queried":    {"etcd", func(f *recoveryFixture) { f.dropReports("use1"); f.dropReports("usw1") }},
		"only learners respond": {"etcd", editReportsIn("use1 usw1", func(r *regions.ReplicaReport) {
			r.HasQuorumRead, r.HasLeader, r.Learner = false, true, true
		})},
		"an unqueried replica may be ahead of the one that responds": {"etcd", func(f *recoveryFixture) {
			f.editReports("use1", withoutLeader)
			f.editReports("usw1", withFailedExec)
		}},
		"the other side is two databases": {"etcd", func(f *recoveryFixture) { f.formOwnGroup("use1"); f.formOwnGroup("usw1") }},
		"the profile has no snapshots":    {"cockroachdb", func(*recoveryFixture) {}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newRecoveryFixture(t, tt.profile, threeMemberLayout)
			splitBrainWithSnapshot(f)
			tt.trigger(f)
			assert.DeepEqual(t, refusalCodes(f.buildPlan()), []string{"no-snapshot"})

			f.request.RequireSnapshot = false
			p := f.buildPlan()
			assert.Assert(t, len(p.Refusals) == 0 && len(p.Recovery.Stopped) == 2, "with --skip-snapshot: %+v", p.Refusals)
		})
	}
}

func TestKeepChoosesTheSnapshotSource(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		edit func(*recoveryFixture)
		want string // the cluster; empty if there is nothing to save
	}{
		"a serving replica covers an unqueried member": {editReportsIn("use1", withFailedExec), "usw1"},
		"a corruption alarm blocks reads":              {editReportsIn("use1 usw1", withLeaderButNoReads), "use1"},
		"without a quorum, the highest revision": {func(f *recoveryFixture) {
			f.editReports("use1 usw1", withoutLeader)
			f.editReports("usw1", func(r *regions.ReplicaReport) { r.Revision++ })
		}, "usw1"},
		"the other side is stopped": {func(f *recoveryFixture) { f.stopReplicas("use1"); f.stopReplicas("usw1") }, ""},
		"an interrupted run is stopping the other side": {func(f *recoveryFixture) {
			f.fence("use1")
			f.markFenced("usw1")
			f.state("usw1").Pods[0].Terminating = true
			f.editReports("usw1", withFailedExec)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newRecoveryFixture(t, "etcd", threeMemberLayout)
			splitBrainWithSnapshot(f)
			tt.edit(f)
			p := f.buildPlan()
			assert.Assert(t, len(p.Refusals) == 0, "%+v", p.Refusals)
			assert.Equal(t, p.Recovery.Serving.Cluster, tt.want)
		})
	}
}

// A run builds its plan again under the lock, and stops if that plan is refused or has another snapshot source.
func TestKeepNoticesASideThatStartsAfterPlanning(t *testing.T) {
	t.Parallel()
	f := newRecoveryFixture(t, "etcd", threeMemberLayout)
	splitBrainWithSnapshot(f)
	reports := f.in.Reports
	setPhase := func(phase string) { f.state("use1").Pods[0].Phase, f.state("usw1").Pods[0].Phase = phase, phase }
	setPhase("Failed")
	f.dropReports("use1")
	f.dropReports("usw1")
	approved := f.buildPlan()
	assert.Assert(t, len(approved.Refusals) == 0 && approved.Recovery.Serving == regions.ReplicaID{})

	setPhase("Running")
	assert.DeepEqual(t, refusalCodes(f.buildPlan()), []string{"no-snapshot"})
	f.in.Reports = reports
	assert.Equal(t, f.buildPlan().Recovery.Serving.String(), "use1/bank-0")
}
