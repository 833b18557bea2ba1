package simulator

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestRecoveryRefusals(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		refuse := func(request planner.RecoveryRequest, code string) {
			t.Helper()
			d.assertRefused(d.prepareRecovery(request, code), code)
		}
		refuse(undoRequest(), "cannot-undo")
		refuse(recoverRequest(eastOnly...), "has-quorum")

		reconnect := d.fail(Failure{Part: DomainRegion, Clusters: eastOnly}) // only the API servers are down
		refuse(restoreRequest("first"), "silent-cluster")
		refuse(restoreRequest("first", eastOnly...), "not-fenced")
		reconnect()

		d.isolate(east0)
		time.Sleep(time.Minute)
		refuse(recoverRequest(eastOnly...), "has-quorum")
		d.fail(Failure{Part: DomainNode, Replicas: d.replicasIn(eastOnly...)})
		refuse(recoverRequest(eastOnly...), "not-fenced")
	})
}

// The survivor is served by members whose API servers are down. They must not be removed, because the survivor cannot serve without them.
func TestRecoveryKeepsServingMembersOfUnreachableClusters(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		d.fail(Failure{Part: DomainRegion, Clusters: eastOnly})
		d.assertRefused(d.prepareRecovery(confirmUnfenced(recoverRequest(eastOnly...)), "recover"), "has-quorum")
	})
}

func TestRecoveryStopsIfQuorumReturnsAfterPlanning(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		bringBack := d.loseRegions(eastOnly...)
		run := d.prepareRecovery(confirmUnfenced(recoverRequest(eastOnly...)), "recover")
		bringBack()
		if run.executePlan() == nil {
			t.Error("the recovery succeeded")
		}
		d.assertServes(d.file, "a b")
	})
}

// A recovery that is killed at any point can be undone, after which the returning regions form the original database again.
func TestUndoOfKilledRecovery(t *testing.T) {
	t.Parallel()
	for _, op := range []string{"set-rollout", "point-volume", "export", "reserve-name", "unannotate"} {
		runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
			d.install()
			bringBack := d.loseRegions(eastOnly...)
			killed := d.prepareRecovery(confirmUnfenced(recoverRequest(eastOnly...)), "killed")
			killed.fault = crashPoint{op, 1}.injectFault(faultCrashAfterWrite)
			if _ = killed.executePlan(); !killed.crashed {
				t.Fatalf("the run was not killed at %s", op)
			}
			d.mustRecover(undoRequest(eastOnly...), "undo")
			bringBack()
			d.mustApply(d.file, "apply")
			d.assertServes(d.file, "a b")
			d.assertVolumesSettled("east")
		})
	}
}

// An undo returns to the volumes from before the first restore, if a second one has replaced it while it was unfinished.
func TestUndoAfterReplacedRestore(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		d.mustPut("east", "c")
		killed := d.prepareRecovery(restoreRequest("first"), "killed")
		killed.fault = crashPoint{"create-pvc", 2}.injectFault(faultCrashAfterWrite)
		_ = killed.executePlan()
		d.mustRecover(restoreRequest("second"), "second")
		d.assertServes(d.file, "a b")
		d.mustRecover(undoRequest(), "undo")
		d.assertServes(d.file, "a b c")
	})
}

// A killed run that holds the lock must not make the previous, finished restore of the same file look unfinished.
func TestSecondRestoreIsNotMistakenForTheFirst(t *testing.T) {
	t.Parallel()
	for _, request := range []planner.RecoveryRequest{restoreRequest("first"), undoRequest()} {
		for _, point := range []crashPoint{{"mark", 1}, {"record", 3}} {
			runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
				d.install()
				d.mustRecover(restoreRequest("first"), "restore")
				d.mustPut("east", "c")
				killed := d.prepareRecovery(request, "killed")
				killed.fault = point.injectFault(faultCrashAfterWrite)
				_ = killed.executePlan()
				d.mustRecover(restoreRequest("first"), "again")
				d.assertServes(d.file, "a")
			})
		}
	}
}

func TestObstacleIsFoundBeforeAnythingStops(t *testing.T) {
	t.Parallel()
	for rule, request := range map[admissionRule]planner.RecoveryRequest{
		{"east", "create", "pods"}:                   recoverRequest(eastOnly...),
		{"east", "create", "persistentvolumeclaims"}: recoverRequest(eastOnly...),
		{"east", "exec", "test-tools"}:               recoverRequest(eastOnly...),
		{"east", "exec", "test-snapshot"}:            restoreRequest("second", eastOnly...),
	} {
		runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
			d.install()
			d.killMembers(eastOnly...)
			d.mutateLocked(func() { d.deniedRequests = map[admissionRule]bool{rule: true} })
			if err := d.prepareRecovery(request, "denied").executePlan(); !errors.Is(err, rollout.ErrDenied) {
				t.Fatalf("%v: the run ended with %v", rule, err)
			}
			d.assertNothingStopped(rolloutOrder...)
			d.mutateLocked(func() { clear(d.deniedRequests) })
			d.mustRecover(request, "again")
			d.assertServes(d.file.withoutLostClusters(eastOnly...), "a b")
		})
	}
}

func (d *disaster) assertNothingStopped(clusters ...string) {
	d.t.Helper()
	d.readLocked(func() {
		for _, name := range clusters {
			if c := d.clusters[name]; len(c.pods) == 0 || c.stateConfigMap.Restore != nil {
				d.t.Errorf("%s has %d pods and the record %+v", name, len(c.pods), c.stateConfigMap.Restore)
			}
		}
	})
}

func TestRestoreIntoNewClustersStartsAboveAnEarlierRestore(t *testing.T) {
	t.Parallel()
	var revisions []int64
	for _, delay := range []time.Duration{0, 10 * time.Minute} { // every simulation starts at the same time
		runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
			time.Sleep(delay)
			d.mustRecover(restoreRequest("first"), "restore")
			revisions = append(revisions, d.restoreRecords(nil)[0].Data.StartRevision)
		})
	}
	if revisions[1] < revisions[0]+1_000_000 {
		t.Errorf("the restores start at revisions %v", revisions)
	}
}

func TestRecoverySkipsUnmountableVolume(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, fiveMemberEtcd(), func(d *disaster) {
		loseWithLaggingMember(func(d *disaster) { d.dataVolumeOf(east1).lostNode = "gone" })(d)
		request := confirmUnfenced(recoverRequest(eastOnly...))
		stopped, failed := errors.AsType[*rollout.StoppedError](d.prepareRecovery(request, "stuck").executePlan())
		if !failed {
			t.Fatal("the most recent volume was skipped silently")
		}
		if !strings.Contains(stopped.Next, "--skip-volume "+east1.String()) {
			t.Errorf("the hint does not name the flag: %s", stopped.Next)
		}
		d.assertNothingStopped("east")
		request.SkipVolumes = []regions.ReplicaID{east1}
		d.mustRecover(request, "skip")
		d.assertServes(d.file.withoutLostClusters(eastOnly...), "a b")
	})
}

func TestRecoveryWithoutUsableVolumeLeadsToRestore(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		d.loseRegions(eastOnly...)
		d.killMembers("east")
		volumes := d.allVolumes()
		if d.prepareRecovery(confirmUnfenced(recoverRequest(eastOnly...)), "recover").executePlan() == nil {
			t.Fatal("the database was rebuilt from a damaged volume")
		}
		d.mustRecover(confirmUnfenced(restoreRequest("first", eastOnly...)), "restore")
		d.assertServes(d.file.withoutLostClusters(eastOnly...), "a")
		if slices.ContainsFunc(volumes, func(v *fakePV) bool { return v.deleted }) {
			t.Error("a volume was deleted")
		}
	})
}

// The other side has continued alone, and has only tombstones for the clusters that return. It must still be recognised and queried.
func TestReturnedSideCannotDeclareServingSideLost(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		bringBack := d.loseRegions(eastOnly...)
		d.mustRecover(confirmUnfenced(recoverRequest(eastOnly...)), "recover")
		bringBack()
		d.assertRefused(d.prepareRecovery(confirmUnfenced(recoverRequest("east")), "stale"), "has-quorum")
		if run := d.prepareApply(d.file, "stale-file"); len(run.plan.Refusals) == 0 {
			t.Error("a file that lists both sides is not refused")
		}
		// An apply on the returned side may remove east from its own database, but must not stop the recovered one.
		withoutEast := d.file.withoutLostClusters("east")
		for _, excluded := range [][]string{nil, {"r-east"}} {
			in := d.observeInput(withoutEast, "remove-east")
			in.ExcludedRegions = excluded
			_ = d.preparePlan(in, planner.Build(in), "remove-east").executePlan()
			d.mustPut("east", "c")
		}
	})
}

// The restore is finished once every cluster records that. A re-run after a later crash or failure must keep the writes since then.
func TestFinishedRestoreIsNotRepeated(t *testing.T) {
	t.Parallel()
	for _, fault := range []writeFault{faultCrashBeforeWrite, faultRequestLost} {
		runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
			d.install()
			first := d.prepareRecovery(restoreRequest("first"), "first")
			first.fault = func(op string, _ int) writeFault {
				last := d.clusters["north"].stateConfigMap
				if op == "record" && last.Restore != nil && !last.Restore.IsUnfinished() && last.Database.Unverified != "" {
					return fault
				}
				return noFault
			}
			if first.executePlan() == nil || slices.ContainsFunc(d.restoreRecords(nil), (*regions.RestoreRecord).IsUnfinished) {
				t.Fatalf("the run did not stop after the restore was finished\n%s", d.logTail())
			}
			d.mustPut("east", "c")
			d.mustRecover(restoreRequest("first"), "again")
			d.assertServes(d.file, "a c")
		})
	}
}
