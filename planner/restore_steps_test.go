package planner_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recoveryStages describes the steps other than applies and checks. Steps in one stage are joined by commas, and may run concurrently.
// It fails the test unless each step waits for every step of the earlier stages.
func recoveryStages(t *testing.T, p *planner.Plan) string {
	t.Helper()
	assert.Assert(t, len(p.Refusals) == 0, "%+v", p.Refusals)
	assertEncodingRoundTrips(t, p)
	if p.Recovery.Operation != planner.OperationUndo || len(p.Recovery.Lost) == 0 { // otherwise the replicas may never become ready
		assertPartitionsRepinned(t, p)
	}
	ignored := []planner.Kind{planner.KindApply, planner.KindNamespace, planner.KindMemberList, planner.KindPartition}
	deps := transitiveDependencies(p)
	var stages [][]string
	for _, s := range p.Steps {
		if slices.Contains(ignored, s.Kind) || s.Traits().Replicas == planner.EffectChecks {
			continue
		}
		if len(stages) == 0 || deps[s.ID][stages[len(stages)-1][0]] {
			stages = append(stages, nil)
		}
		for _, earlier := range slices.Concat(stages[:len(stages)-1]...) {
			assert.Check(t, deps[s.ID][earlier], "step %s may run before %s", s.ID, earlier)
		}
		stages[len(stages)-1] = append(stages[len(stages)-1], s.ID)
	}
	return strings.Join(lists.Map(stages, func(ids []string) string { return strings.Join(ids, ",") }), " ")
}

func inAllClusters(step string) string {
	return "use1/" + step + ",usw1/" + step + ",euw1/" + step + " "
}

func TestRecoveryStepOrder(t *testing.T) {
	t.Parallel()
	const (
		fence   = "use1/halt,usw1/halt use1/detach,usw1/detach "
		stop    = "euw1/halt euw1/detach "
		start   = "euw1/attach restore/switched euw1/restart/bank "
		removal = "relock use1/forget usw1/forget"
		finish  = "record " + removal + " restore/done"
	)
	stopAll := inAllClusters("halt") + inAllClusters("detach")
	startAll := inAllClusters("attach") + "restore/switched " + inAllClusters("restart/bank")
	for name, tt := range map[string]struct {
		profile string
		edit    func(*recoveryFixture)
		want    string
	}{
		"a file is staged before anything stops": {
			edit: (*recoveryFixture).requestRestore, want: "restore/stage " + stopAll + startAll + "record restore/done",
		},
		"a file is staged before lost clusters are fenced": {
			edit: func(f *recoveryFixture) { f.requestRestore(); f.declareLost("use1", "usw1") },
			want: "restore/stage " + fence + stop + start + finish,
		},
		"empty clusters are marked first": {
			edit: func(f *recoveryFixture) {
				f.requestRestore()
				for _, name := range f.remainingClusters() {
					f.emptyCluster(name)
				}
			},
			want: "restore/begin restore/stage " + startAll + "record restore/done",
		},
		"a resumed restore keeps its verified volumes": {
			edit: func(f *recoveryFixture) { f.requestRestore(); f.recordRestore(regions.RestoreSwitching) },
			want: stopAll + startAll + "record restore/done",
		},
		"a partly recorded restore is staged again": {
			edit: func(f *recoveryFixture) {
				f.requestRestore()
				f.recordRestore(regions.RestoreSwitching)
				f.state("euw1").Stored.Restore = nil
			},
			want: "restore/stage " + stopAll + startAll + "record restore/done",
		},
		"a restored database that has started is not stopped again": {
			edit: func(f *recoveryFixture) { f.requestRestore(); f.recordRestore(regions.RestoreStarting) }, want: "record restore/done",
		},
		"another file supersedes an unfinished restore": {
			edit: func(f *recoveryFixture) {
				f.requestRestore()
				f.recordRestore(regions.RestoreStarting)
				f.request.Snapshot = "sha256:bb"
			},
			want: "restore/stage " + stopAll + startAll + "record restore/done",
		},
		"the same file can be restored again": {
			edit: func(f *recoveryFixture) { f.requestRestore(); f.recordRestore(regions.RestoreDone) },
			want: "restore/stage " + stopAll + startAll + "record restore/done",
		},
		"a run that was killed after its last step is not repeated": {
			edit: func(f *recoveryFixture) {
				f.requestRestore()
				f.recordRestore(regions.RestoreDone)
				f.state("use1").Lease = &regions.LeaseState{Holder: "run-1"}
			},
			want: "record restore/done",
		},
		"an undo exchanges the volumes": {edit: undoFinishedRestore, want: "restore/begin " + stopAll + startAll + "restore/done"},
		"an undo stops no replica that still has its volume": {
			edit: func(f *recoveryFixture) {
				f.requestRestore()
				f.recordRestore(regions.RestoreSwitching)
				f.requestUndo()
			},
			want: "restore/begin " + inAllClusters("attach") + "restore/switched restore/done",
		},
		"an undo fences the lost members of the restored database": {
			edit: func(f *recoveryFixture) { undoFinishedRestore(f); f.declareLost("use1", "usw1") },
			want: fence + "restore/begin " + stop + start + "restore/done",
		},
		"an undo returns the volumes to a cluster that an earlier undo fenced": {
			edit: func(f *recoveryFixture) {
				undoFinishedRestore(f)
				for _, name := range f.remainingClusters() {
					f.state(name).Stored.Restore.Undone = true
				}
				f.stopReplicas("use1")
				f.retainVolumes("use1")
				f.state("use1").Stored.Restore.Phase = regions.RestoreFenced
			},
			want: "restore/begin use1/attach restore/switched use1/restart/bank restore/done",
		},
		"cancelling a recovery leaves the lost clusters running": {
			edit: func(f *recoveryFixture) { f.loseMajority(); f.recordRestore(regions.RestoreStarting); f.requestUndo() },
			want: "restore/begin " + stop + start + "restore/done",
		},
		"a recovery fences and retains before it reads": {
			edit: (*recoveryFixture).loseMajority, want: "restore/trial restore/begin " + fence + stop + "restore/stage " + start + finish,
		},
		"a resumed recovery does not read the volumes again": {
			edit: func(f *recoveryFixture) { repairManually(f); f.recordRestore(regions.RestoreStarting) }, want: finish,
		},
		"a finished recovery is not repeated while the database is down": {
			edit: func(f *recoveryFixture) {
				f.loseUnreachableMajority()
				f.recordRestore(regions.RestoreDone)
				f.recordRemoval()
			},
		},
		"a manual repair needs only bookkeeping":   {edit: repairManually, want: removal},
		"a manually repaired CockroachDB":          {profile: "cockroachdb", edit: repairManually, want: removal},
		"a database without a quorum check":        {profile: "generic", edit: (*recoveryFixture).loseUnreachableMajority, want: removal},
		"a split brain fences the other side only": {edit: splitBrain, want: fence + removal},
		"a returned side is fenced, and stays removed": {
			edit: func(f *recoveryFixture) { splitBrain(f); f.recordRemoval() }, want: strings.TrimSpace(fence),
		},
		"a kept side without a quorum is rebuilt": {
			edit: func(f *recoveryFixture) { splitBrain(f); f.editReports("euw1", withoutLeader) },
			want: "restore/trial restore/begin " + fence + stop + "restore/stage " + start + finish,
		},
		"the kept majority removes the member that left it": {
			edit: func(f *recoveryFixture) { f.declareLost("euw1"); f.formOwnGroup("euw1"); f.request.ChoosesSide = true },
			want: "euw1/halt euw1/detach expel relock euw1/forget",
		},
		"an ID is accepted": {edit: acceptRestoredID, want: "accept"},
		"an ID is accepted before lost clusters are removed": {
			edit: func(f *recoveryFixture) { repairManually(f); acceptRestoredID(f) }, want: "accept " + removal,
		},
		"the recorded ID needs no step": {edit: func(f *recoveryFixture) { f.request.DatabaseID = recordedDatabaseID }},
	} {
		t.Run(name, func(t *testing.T) {
			f := newRecoveryFixture(t, cmp.Or(tt.profile, "etcd"), threeMemberLayout)
			tt.edit(f)
			assert.Equal(t, recoveryStages(t, f.buildPlan()), tt.want)
		})
	}
}

func TestFencingDecisions(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		edit     func(*recoveryFixture)
		steps    string // in use1
		unfenced bool
	}{
		"reachable":      {func(*recoveryFixture) {}, "halt detach", false},
		"already fenced": {func(f *recoveryFixture) { f.fence("use1") }, "", false},
		"empty":          {func(f *recoveryFixture) { f.emptyCluster("use1") }, "", false},
		"stopped, but its volumes have their names": {
			func(f *recoveryFixture) { f.markFenced("use1"); f.stopReplicas("use1") }, "halt detach", false,
		},
		"an unused node is not ready": {
			func(f *recoveryFixture) { f.failNodes("use1"); f.state("use1").Nodes[0].Ready = true }, "halt detach", false,
		},
		"a confirmation does not skip the first attempt": {
			func(f *recoveryFixture) { f.request.Unfenced = []string{"use1"} }, "halt detach", false,
		},
		"unreachable":           {func(f *recoveryFixture) { f.makeUnreachable("use1") }, "", true},
		"terminating namespace": {func(f *recoveryFixture) { f.state("use1").NamespaceTerminating = true }, "", true},
		"the node is not ready": {func(f *recoveryFixture) { f.failNodes("use1") }, "halt", true},
		"the node was deleted":  {func(f *recoveryFixture) { f.state("use1").Pods[0].Node = "deleted" }, "halt", true},
		"the pod was deleted from a node that is not ready": {
			func(f *recoveryFixture) { f.failNodes("use1"); f.state("use1").Pods = nil }, "halt", true,
		},
		"a stale file omits a StatefulSet": {func(f *recoveryFixture) {
			record := &f.state("use1").Stored
			record.Inventory = append(record.Inventory, regions.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "bank-b"})
		}, "halt", true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newRecoveryFixture(t, "etcd", threeMemberLayout)
			f.loseMajority()
			tt.edit(f)
			assert.Equal(t, slices.Equal(refusalCodes(f.buildPlan()), []string{"not-fenced"}), tt.unfenced)

			f.request.Prompts = true
			p := f.buildPlan()
			assert.Equal(t, len(p.Refusals), 0)
			assert.Equal(t, slices.Equal(p.Recovery.Unconfirmed, []string{"use1"}), tt.unfenced)

			f.request.Prompts, f.request.Unfenced = false, []string{"use1"}
			if tt.unfenced {
				p = f.buildPlan()
			}
			assert.Equal(t, len(p.Refusals)+len(p.Recovery.Unconfirmed), 0)
			assert.Equal(t, slices.Contains(p.Recovery.Unfenced, "use1"), tt.unfenced)
			assert.Equal(t, slices.Contains(p.Recovery.Stopped, "use1"), tt.steps != "")
			assert.Equal(t, fencingSteps(t, p, "use1", tt.unfenced), tt.steps)
		})
	}
}

// fencingSteps returns the kinds of the steps that stop a lost cluster, and checks whether they wait for its kubelets.
func fencingSteps(t *testing.T, p *planner.Plan, cluster string, unconfirmed bool) string {
	t.Helper()
	var kinds []string
	for _, s := range p.Steps {
		if s.Cluster == cluster && s.Kind != planner.KindUnregisterCluster {
			kinds = append(kinds, string(s.Kind))
			assert.Equal(t, s.Payload.Unconfirmed, unconfirmed)
			assert.Equal(t, s.Payload.Phase == regions.RestoreFenced, s.Kind == planner.KindStopReplicas)
		}
	}
	return strings.Join(kinds, " ")
}

// If a lost cluster's controllers are down, its pods are not even terminating. The flag that the timeout suggests must still help.
func TestConfirmationEndsAStuckFencing(t *testing.T) {
	t.Parallel()
	f := newRecoveryFixture(t, "etcd", threeMemberLayout)
	f.loseMajority()
	f.markFenced("use1")
	f.state("use1").StatefulSets[0].Replicas = 0
	f.request.Unfenced = []string{"use1"}
	p := f.buildPlan()
	assert.DeepEqual(t, p.Recovery.Unfenced, []string{"use1"})
	assert.Equal(t, fencingSteps(t, p, "use1", true), "halt")
}

func TestKeepSavesTheOtherSideFromAServingReplica(t *testing.T) {
	t.Parallel()
	f := newRecoveryFixture(t, "etcd", threeMemberLayout)
	splitBrain(f)
	f.editReports("use1", withLeaderButNoReads)
	recovery := f.buildPlan().Recovery
	assert.Equal(t, recovery.Serving.String(), "usw1/bank-0")
	assert.Assert(t, !recovery.ReplacesData)
}

// In a 2+2+1 layout, a file with fewer replicas must not hide the survivor with the most recent data.
func TestRecoveryReadsEverySurvivingVolume(t *testing.T) {
	t.Parallel()
	f := newRecoveryFixture(t, "etcd", fiveReplicaLayout)
	f.in.Topology.Spec.Regions[0].Clusters[0].Replicas = 1
	f.declareLost("euw1", "usw1")
	f.editReports("use1 usw1 euw1", withoutLeader)
	f.editReports("usw1", func(r *regions.ReplicaReport) { r.Revision = 70 })
	p := f.buildPlan()
	assert.Equal(t, len(p.Refusals), 0)
	stage := p.Steps[slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.ID == "restore/stage" })]
	assert.DeepEqual(t, p.Steps[0].Payload, planner.Payload{Trial: true, Staged: stage.Payload.Staged})
	assert.DeepEqual(t, lists.Map(stage.Payload.Staged, regions.RetainedVolumeRef.RetainedPVCName),
		[]string{"staged-data-bank-0-v" + p.Recovery.ID, "staged-data-bank-1-v" + p.Recovery.ID})
	assert.DeepEqual(t, p.Recovery.Members, []regions.ReplicaID{mustParseReplicaID(t, "use1/bank-0")})
	assert.Equal(t, p.Recovery.SeenRevision, int64(70))
}

// The ID names the staging PVCs and determines the database ID, so only a resumed restore may reuse it.
func TestRestoreID(t *testing.T) {
	t.Parallel()
	f := newRecoveryFixture(t, "etcd", threeMemberLayout)
	f.requestRestore()
	first := f.buildPlan().Recovery.ID
	f.recordRestore(regions.RestoreStarting)
	assert.Equal(t, f.buildPlan().Recovery.ID, testRestoreID)
	for _, name := range f.remainingClusters() {
		f.state(name).Stored.Restore.ID, f.state(name).Stored.Restore.Phase = first, regions.RestoreDone
	}
	assert.Assert(t, f.buildPlan().Recovery.ID != first)
	record := f.state("use1").Stored.Restore
	record.ID, record.Phase = "../forged", regions.RestoreSwitching
	assert.Assert(t, f.buildPlan().Recovery.ID != record.ID)
}

func TestRecoveryEndsTheEvacuationOfTheOnlySurvivor(t *testing.T) {
	f := newRecoveryFixture(t, "etcd", threeMemberLayout)
	f.loseUnreachableMajority()
	f.stopReplicas("euw1")
	f.state("euw1").Stored.Evacuations = map[string]regions.Evacuation{"euw1": {On: true, By: "run", At: time.Unix(1, 0)}}
	p := f.buildPlan()
	assert.Assert(t, len(p.Refusals) == 0, "%+v", p.Refusals)
	assert.Assert(t, p.HasStep(func(t planner.Traits) bool { return t.Hook == planner.HookRestored }))
	assert.Assert(t, p.Recovery.ReplacesData)
}

func TestRecoveryTrialCanBeSkipped(t *testing.T) {
	t.Parallel()
	for _, skip := range []bool{false, true} {
		f := newRecoveryFixture(t, "etcd", threeMemberLayout)
		f.loseUnreachableMajority()
		f.request.SkipTrial = skip
		assert.Equal(t, f.buildPlan().Steps[0].Payload.Trial, !skip)
	}
}
