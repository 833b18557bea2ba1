package planner_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recoveryRefusalCase is an allowed request, and one edit that makes it refused.
type recoveryRefusalCase struct {
	profile          string // default: etcd
	allowed, trigger func(*recoveryFixture)
	code             string
	hint             string // a command or flag that the hint must name
}

func runRecoveryRefusalCases(t *testing.T, cases map[string]recoveryRefusalCase) {
	t.Helper()
	for name, tt := range cases {
		t.Run(name, func(t *testing.T) {
			f := newRecoveryFixture(t, cmp.Or(tt.profile, "etcd"), threeMemberLayout)
			tt.allowed(f)
			p := f.buildPlan()
			assert.Assert(t, len(p.Refusals) == 0 && len(p.Steps) > 0, "before the trigger: %+v", p.Refusals)
			tt.trigger(f)
			p = f.buildPlan()
			assert.DeepEqual(t, slices.Compact(refusalCodes(p)), []string{tt.code})
			assert.Assert(t, p.Refusals[0].Hint != "" && strings.Contains(p.Refusals[0].Hint, tt.hint), p.Refusals[0].Hint)
		})
	}
}

func editReportsIn(clusters string, edit func(*regions.ReplicaReport)) func(*recoveryFixture) {
	return func(f *recoveryFixture) { f.editReports(clusters, edit) }
}

func withServing(r *regions.ReplicaReport) { r.HasQuorumRead, r.NoLeader = true, false }

func withDatabaseID(id string) func(*regions.ReplicaReport) {
	return func(r *regions.ReplicaReport) { r.DatabaseID = id }
}

// repairManually gives euw1 a quorum of its own, while the lost clusters are unreachable.
func repairManually(f *recoveryFixture) { f.loseUnreachableMajority(); f.formOwnGroup("euw1") }

// splitBrain keeps euw1, although the other clusters have a quorum too.
func splitBrain(f *recoveryFixture) {
	f.declareLost("use1", "usw1")
	f.formOwnGroup("euw1")
	f.request.ChoosesSide = true
}

func acceptRestoredID(f *recoveryFixture) {
	f.editReports("use1 usw1 euw1", withDatabaseID("222"))
	f.request.DatabaseID = "222"
}

func undoFinishedRestore(f *recoveryFixture) {
	f.requestRestore()
	f.recordRestore(regions.RestoreDone)
	f.requestUndo()
}

func TestRecoverIsRefusedWhileAQuorumMayExist(t *testing.T) {
	t.Parallel()
	loseMajority, loseUnreachable := (*recoveryFixture).loseMajority, (*recoveryFixture).loseUnreachableMajority
	withAllMembers := func(f *recoveryFixture) {
		f.editReports("euw1", func(r *regions.ReplicaReport) { r.Members = f.members })
	}
	runRecoveryRefusalCases(t, map[string]recoveryRefusalCase{
		"the survivor is a cut-off minority": {
			allowed: loseMajority, trigger: editReportsIn("use1 usw1", withServing), code: "has-quorum", hint: "--lost",
		},
		"the survivor is another database without a quorum": {
			allowed: loseMajority, code: "has-quorum", hint: "--keep",
			trigger: func(f *recoveryFixture) {
				f.editReports("use1 usw1", withServing)
				f.editReports("euw1", withDatabaseID("222"))
			},
		},
		"a lost cluster has a leader but serves no reads": {
			allowed: loseMajority, trigger: editReportsIn("use1", withLeaderButNoReads), code: "has-quorum", hint: "--lost",
		},
		"the survivor has a leader but serves no reads": {
			allowed: loseUnreachable, trigger: editReportsIn("euw1", withLeaderButNoReads), code: "has-quorum", hint: "quorate status",
		},
		"the survivor cannot be queried": {
			allowed: loseUnreachable, trigger: editReportsIn("euw1", withFailedExec), code: "quorum-unknown",
		},
		"a ready lost replica cannot be queried, although its node is ready": {
			allowed: func(f *recoveryFixture) {
				f.loseMajority()
				f.failNodes("use1")
				f.editReports("use1", withFailedExec)
				f.request.Unfenced = []string{"use1"}
			},
			trigger: editReportsIn("usw1", withFailedExec), code: "quorum-unknown",
		},
		"only the API servers are unreachable": {allowed: repairManually, trigger: withAllMembers, code: "has-quorum"},
		"the member list is unknown": {
			allowed: repairManually, trigger: editReportsIn("euw1", func(r *regions.ReplicaReport) { r.Members = nil }),
			code: "quorum-unknown",
		},
		"the lost nodes are live": {
			profile: "cockroachdb",
			allowed: func(f *recoveryFixture) {
				repairManually(f)
				withAllMembers(f)
				f.members[0].Live, f.members[1].Live = false, false
			},
			trigger: func(f *recoveryFixture) { f.members[0].Live = true }, code: "has-quorum",
		},
		"only a minority is lost": {
			allowed: func(f *recoveryFixture) {
				f.declareLost("use1")
				f.makeUnreachable("use1")
				f.request.Unfenced = f.request.Lost
				f.editReports("usw1 euw1", withoutLeader)
			},
			trigger: editReportsIn("usw1 euw1", withServing), code: "has-quorum", hint: "quorate apply --exclude-region us`",
		},
		"a split brain needs a choice": {
			allowed: splitBrain, trigger: func(f *recoveryFixture) { f.request.ChoosesSide = false }, code: "has-quorum", hint: "--keep",
		},
		"both sides are one database": {allowed: splitBrain, trigger: withAllMembers, code: "has-quorum", hint: "quorate apply"},
		"both sides may be one database": {
			allowed: splitBrain, code: "has-quorum",
			trigger: func(f *recoveryFixture) {
				withAllMembers(f)
				f.editReports("use1 usw1", func(r *regions.ReplicaReport) { r.Members = nil })
			},
		},
		"a lost cluster without a quorum check has ready replicas": {
			profile: "generic", code: "has-quorum", hint: "--keep",
			allowed: func(f *recoveryFixture) { f.declareLost("use1"); f.state("use1").Pods[0].Ready = false },
			trigger: func(f *recoveryFixture) { f.state("use1").Pods[0].Ready = true },
		},
		"the quorum returns before the survivor has stopped": {
			allowed: func(f *recoveryFixture) {
				f.loseUnreachableMajority()
				f.recordRestore(regions.RestoreSwitching)
				f.state("euw1").Stored.Restore.Data = nil
			},
			trigger: editReportsIn("euw1", withServing), code: "has-quorum", hint: "--undo",
		},
		"the replica count changes after the rebuilt database has started": {
			allowed: func(f *recoveryFixture) { repairManually(f); f.recordRestore(regions.RestoreStarting) },
			trigger: func(f *recoveryFixture) { f.in.Topology.Spec.Regions[0].Clusters[0].Replicas = 3 },
			code:    "has-quorum", hint: "same arguments",
		},
	})
}

func TestRecoverIsRefusedWithoutUsableData(t *testing.T) {
	t.Parallel()
	lose := (*recoveryFixture).loseUnreachableMajority
	skip := func(replica string) func(*recoveryFixture) {
		return func(f *recoveryFixture) { f.request.SkipVolumes = []regions.ReplicaID{mustParseReplicaID(f, replica)} }
	}
	runRecoveryRefusalCases(t, map[string]recoveryRefusalCase{
		"the survivor has no volume": {
			allowed: lose, trigger: func(f *recoveryFixture) { f.state("euw1").PVCs = nil }, code: "cannot-restore",
			hint: "backup restore",
		},
		"the survivor is an empty cluster": {
			allowed: lose, trigger: func(f *recoveryFixture) { f.emptyCluster("euw1") }, code: "cannot-restore", hint: "backup restore",
		},
		"the only volume is skipped":  {allowed: lose, trigger: skip("euw1/bank-0"), code: "cannot-restore"},
		"a lost replica is skipped":   {allowed: lose, trigger: skip("use1/bank-0"), code: "cannot-restore"},
		"the survivor has another ID": {allowed: lose, trigger: editReportsIn("euw1", withDatabaseID("222")), code: "other-database"},
		"the repair has changed an ID": {
			allowed: repairManually, trigger: editReportsIn("euw1", withDatabaseID("222")), code: "other-database",
			hint: "--accept-database-id 222",
		},
		"no ID is recorded": {
			allowed: lose, trigger: func(f *recoveryFixture) { f.state("euw1").Stored.Database.ClusterID = "" },
			code: "other-database", hint: "backup create",
		},
		"the profile cannot rebuild the database": {
			profile: "cockroachdb", allowed: repairManually, trigger: editReportsIn("euw1", withoutLeader), code: "cannot-restore",
		},
		"a survivor without a quorum check is not ready": {
			profile: "generic", allowed: lose, trigger: func(f *recoveryFixture) { f.state("euw1").Pods[0].Ready = false },
			code: "cannot-restore",
		},
		"a replica does not have the accepted ID": {
			allowed: acceptRestoredID, trigger: editReportsIn("usw1", withDatabaseID(recordedDatabaseID)), code: "other-database",
		},
		"the accepted database has no quorum": {
			allowed: acceptRestoredID, trigger: editReportsIn("use1 usw1 euw1", withoutLeader), code: "other-database",
		},
	})
}

func TestRestoreRefusals(t *testing.T) {
	t.Parallel()
	restore := (*recoveryFixture).requestRestore
	runRecoveryRefusalCases(t, map[string]recoveryRefusalCase{
		"a cluster is unreachable": {
			allowed: restore, trigger: func(f *recoveryFixture) { f.makeUnreachable("usw1") }, code: "silent-cluster", hint: "--lost",
		},
		"a region is evacuated": {
			allowed: restore, code: "silent-cluster", hint: "quorate region restore west",
			trigger: func(f *recoveryFixture) {
				for _, name := range f.remainingClusters() {
					f.state(name).Stored.Evacuations = map[string]regions.Evacuation{"usw1": {On: true, By: "run", At: time.Unix(1, 0)}}
				}
			},
		},
		"a cluster was rebuilt": {
			allowed: func(f *recoveryFixture) { restore(f); f.emptyCluster("usw1") },
			trigger: func(f *recoveryFixture) { f.state("usw1").UID = "other" }, code: "wrong-cluster", hint: "add usw1 to --lost",
		},
		"a cluster is only missing from the file": {
			allowed: func(f *recoveryFixture) { restore(f); f.declareLost("use1") },
			trigger: func(f *recoveryFixture) { f.request.Lost = nil }, code: "dropped-cluster", hint: "--lost",
		},
		"a stale file lists a removed cluster": {
			allowed: func(f *recoveryFixture) { restore(f); f.loseMajority(); f.recordRemoval() },
			trigger: func(f *recoveryFixture) {
				f.in.Topology = mustParseTopology(f, "etcd", threeMemberLayout, dynamicMembershipSpec)
				f.declareLost("use1")
			},
			code: "tombstoned-cluster",
		},
		"a lost cluster is not confirmed": {
			allowed: func(f *recoveryFixture) { restore(f); f.loseUnreachableMajority() },
			trigger: func(f *recoveryFixture) { f.request.Unfenced = []string{"use1"} },
			code:    "not-fenced", hint: "--confirm-unfenced use1,usw1",
		},
		"the membership is static": {
			allowed: restore, trigger: func(f *recoveryFixture) { f.in.Topology.Spec.Membership = "static" }, code: "cannot-restore",
			hint: "membership",
		},
		"there is no helper image": {
			allowed: restore, trigger: func(f *recoveryFixture) { f.in.Topology.Spec.HelperImage = "" }, code: "cannot-restore",
			hint: "helperImage",
		},
		"the data is not on a PVC": {
			allowed: restore, trigger: func(f *recoveryFixture) { f.setEtcdArguments("--data-dir=/tmp/etcd") }, code: "cannot-restore",
		},
	})
}

func TestUndoRefusals(t *testing.T) {
	t.Parallel()
	editRecords := func(edit func(*regions.StateConfigMap)) func(*recoveryFixture) {
		return func(f *recoveryFixture) {
			for _, name := range f.remainingClusters() {
				edit(&f.state(name).Stored)
			}
		}
	}
	undo := undoFinishedRestore
	runRecoveryRefusalCases(t, map[string]recoveryRefusalCase{
		"nothing was restored": {
			allowed: undo, trigger: editRecords(func(r *regions.StateConfigMap) { r.Restore = nil }), code: "cannot-undo",
		},
		"the clusters were empty": {
			allowed: undo, trigger: editRecords(func(r *regions.StateConfigMap) { r.Restore.Previous = nil }), code: "cannot-undo",
			hint: "destroy",
		},
		"a previous volume was deleted": {
			allowed: undo, trigger: func(f *recoveryFixture) { f.state("usw1").RetainedPVCs = nil }, code: "cannot-undo",
		},
		"a previous volume is being deleted": {
			allowed: undo, trigger: editRecords(func(r *regions.StateConfigMap) { r.Discarded = r.Restore.Previous }), code: "cannot-undo",
		},
		"a later restore stopped during staging": {
			allowed: undo, code: "cannot-undo", hint: "quorate volumes delete",
			trigger: func(f *recoveryFixture) {
				staged := regions.RetainedVolume{PVC: "staged-datadir-bank-0-v00000001", Staged: true, Since: time.Unix(1, 0)}
				f.state("usw1").RetainedPVCs = append(f.state("usw1").RetainedPVCs, staged)
			},
		},
		"a cluster has joined since": {
			allowed: undo, trigger: func(f *recoveryFixture) { f.state("usw1").Stored.Restore = nil }, code: "cannot-undo",
		},
		"a cluster has joined since, and an undo has fenced it": {
			allowed: undo, code: "cannot-undo",
			trigger: func(f *recoveryFixture) { f.fence("usw1"); f.state("usw1").Stored.Restore.Undone = true },
		},
		"lost clusters may keep running the restored database": {
			allowed: func(f *recoveryFixture) { undo(f); f.loseUnreachableMajority() },
			trigger: func(f *recoveryFixture) { f.request.Unfenced = nil }, code: "not-fenced",
		},
	})
}

func TestRecoverDoesNotTakeOverOtherOperations(t *testing.T) {
	t.Parallel()
	interrupted := func(f *recoveryFixture) { f.loseUnreachableMajority(); f.recordRestore(regions.RestoreSwitching) }
	runRecoveryRefusalCases(t, map[string]recoveryRefusalCase{
		"a restore": {
			allowed: interrupted, trigger: func(f *recoveryFixture) { f.state("euw1").Stored.Restore.Snapshot = testSnapshot },
			code: "restore-unfinished", hint: "quorate backup restore FILE",
		},
		"an undo": {
			allowed: interrupted, trigger: func(f *recoveryFixture) { f.state("euw1").Stored.Restore.Undone = true },
			code: "restore-unfinished", hint: "--undo",
		},
		"accepting an ID does not resume a rebuild": {
			allowed: interrupted, trigger: func(f *recoveryFixture) { f.request.DatabaseID = "222" }, code: "restore-unfinished",
		},
		"accepting an ID does not rebuild from a fenced cluster": {
			allowed: acceptRestoredID, code: "restore-unfinished",
			trigger: func(f *recoveryFixture) { f.fence("use1"); f.editReports("usw1 euw1", withoutLeader) },
		},
	})
}

func TestUnfinishedRestoreRefusesOtherPlans(t *testing.T) {
	t.Parallel()
	replica := mustParseReplicaID(t, "use1/bank-0")
	builders := map[string]func(planner.Input) *planner.Plan{
		"apply":          planner.Build,
		"discard volume": func(in planner.Input) *planner.Plan { in.DiscardVolume = replica; return planner.Build(in) },
		"replace":        func(in planner.Input) *planner.Plan { return planner.BuildReplace(in, replica) },
		"replace all":    planner.BuildReplaceAll,
		"restart":        func(in planner.Input) *planner.Plan { return planner.BuildRestart(in, planner.Restart{}) },
		"finalize":       planner.BuildFinalize,
		"renewal":        planner.BuildRenewal,
		"release":        func(in planner.Input) *planner.Plan { return planner.BuildRelease(in, []string{"use1"}, false) },
		"delete volumes": func(in planner.Input) *planner.Plan { return planner.BuildDeleteRetainedPVCs(in, []string{"kept"}) },
		"evacuate": func(in planner.Input) *planner.Plan {
			return planner.BuildEvacuate(in, planner.Evacuation{Region: "us"})
		},
		"failback": func(in planner.Input) *planner.Plan {
			return planner.BuildFailback(in, "us", []regions.ReplicaID{replica})
		},
		"drill": func(in planner.Input) *planner.Plan {
			return planner.BuildDrill(in, planner.Drill{Fault: planner.FaultRestart, Replicas: []regions.ReplicaID{replica}})
		},
	}
	f := newRecoveryFixture(t, "etcd", threeMemberLayout)
	for _, phase := range []regions.RestorePhase{
		regions.RestoreSwitching, regions.RestoreStarting, regions.RestoreFenced, "a later version's phase", regions.RestoreDone,
	} {
		f.state("euw1").Stored.Restore = &regions.RestoreRecord{ID: testRestoreID, Phase: phase}
		for name, build := range builders {
			codes := refusalCodes(build(f.in))
			refused := slices.Equal(codes, []string{"restore-unfinished"})
			assert.Check(t, refused == (phase != regions.RestoreDone), "%s, %s: %v", name, phase, codes)
		}
		assert.Check(t, len(planner.BuildDestroy(f.in, false).Refusals) == 0, "destroy, %s", phase)
	}
}
