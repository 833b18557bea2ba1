package simulator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recoveryCase is a disaster and the command that ends it.
type recoveryCase struct {
	name    string
	file    testTopology // three members by default
	setup   func(*disaster)
	request planner.RecoveryRequest
	// then is the command that follows the killed one. By default, it is the same one.
	then *planner.RecoveryRequest
	// keys is the data at the end, apart from a key that a client writes after the crash.
	keys string
	// rebuilds is set if the result is a new database.
	rebuilds bool
}

var (
	eastOnly = []string{"west", "north"} // the lost clusters if east survives
	east0    = regions.ReplicaID{Cluster: "east", Pool: "bank"}
	east1    = regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: 1}
)

func secureEtcdWithInClusterDNS() testTopology {
	return withBuiltinTLS(threeMemberEtcd()).withEdit(cockroachWithInClusterDNS(etcdImageV1).edit)
}

func restoreCases() []recoveryCase {
	install := (*disaster).install
	restored := func(d *disaster) {
		d.install()
		d.mustRecover(restoreRequest("first"), "restore")
		d.mustPut("east", "c")
	}
	return []recoveryCase{
		{name: "restore", setup: install, request: restoreRequest("first"), keys: "a", rebuilds: true},
		{name: "restore five", file: fiveMemberEtcd(), setup: install, request: restoreRequest("first"), keys: "a", rebuilds: true},
		{name: "restore into empty clusters", setup: func(*disaster) {}, request: restoreRequest("first"), keys: "a", rebuilds: true},
		{
			name: "restore static", file: etcdTopology(etcdImageV1), setup: install,
			request: restoreRequest("first"), keys: "a", rebuilds: true,
		},
		{
			name: "restore with TLS and in-cluster DNS", file: secureEtcdWithInClusterDNS(), setup: install,
			request: restoreRequest("first"), keys: "a", rebuilds: true,
		},
		{
			name: "install with TLS and in-cluster DNS", file: secureEtcdWithInClusterDNS(), setup: func(*disaster) {},
			request: restoreRequest("first"), keys: "a", rebuilds: true,
		},
		{
			name: "restore into empty clusters with load balancers", file: withLoadBalancers(threeMemberEtcd()),
			setup: func(d *disaster) { d.useOverlayNetwork() }, request: restoreRequest("first"), keys: "a", rebuilds: true,
		},
		{name: "restore the same file again", setup: restored, request: restoreRequest("first"), keys: "a", rebuilds: true},
		{
			name: "restore without volumes", request: restoreRequest("first"), keys: "a", rebuilds: true,
			setup: func(d *disaster) { d.install(); d.loseVolume(east0); d.killMembers(eastOnly...) },
		},
		{
			name: "restore with unreachable clusters", request: confirmUnfenced(restoreRequest("first", eastOnly...)),
			keys: "a", rebuilds: true, setup: func(d *disaster) { d.install(); d.loseRegions(eastOnly...) },
		},
		{name: "restore and fence", setup: install, request: restoreRequest("first", "north"), keys: "a", rebuilds: true},
		{
			name: "another snapshot", setup: install,
			request: restoreRequest("first"), then: new(restoreRequest("second")), keys: "a b", rebuilds: true,
		},
		{name: "undo", setup: restored, request: undoRequest(), keys: "a b"},
		{name: "undo a killed restore", setup: install, request: restoreRequest("first"), then: new(undoRequest()), keys: "a b"},
		{
			name: "restore after a killed undo", setup: restored, request: undoRequest(), then: new(restoreRequest("second")), keys: "a b",
			rebuilds: true,
		},
	}
}

func recoverCases() []recoveryCase {
	unreachable := func(d *disaster) { d.install(); d.loseRegions(eastOnly...) }
	unfenced := confirmUnfenced(recoverRequest(eastOnly...))
	return []recoveryCase{
		{name: "recover unreachable", setup: unreachable, request: unfenced, keys: "a b", rebuilds: true},
		{
			name: "recover with load balancers", file: withLoadBalancers(threeMemberEtcd()), request: unfenced, keys: "a b", rebuilds: true,
			setup: func(d *disaster) { d.useOverlayNetwork(); unreachable(d) },
		},
		{name: "recover static", file: etcdTopology(etcdImageV1), setup: unreachable, request: unfenced, keys: "a b", rebuilds: true},
		{
			name: "recover with TLS and in-cluster DNS", file: secureEtcdWithInClusterDNS(), setup: unreachable,
			request: unfenced, keys: "a b", rebuilds: true,
		},
		{
			name: "restore after a killed recovery", setup: unreachable, request: unfenced, keys: "a", rebuilds: true,
			then: new(confirmUnfenced(restoreRequest("first", eastOnly...))),
		},
		{name: "recover a cut-off minority", request: unfenced, keys: "a b", rebuilds: true, setup: func(d *disaster) {
			d.install()
			d.isolate(east0)
			d.fail(Failure{Part: DomainRegion, Clusters: eastOnly})
			d.mustPut("west", "unseen")
		}},
		{name: "recover dead members", request: recoverRequest(eastOnly...), keys: "a b", rebuilds: true, setup: func(d *disaster) {
			d.install()
			d.killMembers(eastOnly...)
		}},
		{name: "recover dead nodes", request: unfenced, keys: "a b", rebuilds: true, setup: func(d *disaster) {
			d.install()
			d.fail(Failure{Part: DomainNode, Replicas: d.replicasIn(eastOnly...)})
		}},
		{
			name: "highest index", file: fiveMemberEtcd(),
			request: unfenced, keys: "a b c", rebuilds: true, setup: loseWithLaggingMember(nil),
		},
		{
			name: "corrupt volume", file: fiveMemberEtcd(), request: unfenced, keys: "a b", rebuilds: true,
			setup: loseWithLaggingMember(func(d *disaster) { d.original.corrupt = []uint64{d.dataVolumeOf(east1).member.id} }),
		},
		{
			name: "foreign volume", file: fiveMemberEtcd(), request: unfenced, keys: "a b", rebuilds: true,
			setup: loseWithLaggingMember(func(d *disaster) {
				d.deletePodManually("east", 1)
				v := d.dataVolumeOf(east1)
				(&databaseMember{replica: east1, foreign: true}).bindToVolume(v)
				v.database = newEtcdDatabase(d.Simulator, "77")
			}),
		},
		{
			name: "two surviving clusters", file: fiveMemberEtcd(), request: confirmUnfenced(recoverRequest("west")),
			keys: "a b c", rebuilds: true,
			setup: func(d *disaster) {
				d.install()
				d.isolate(east0)
				d.mustPut("north", "c")
				d.damageVolume(east1, func(v *fakePV) { v.damaged = true })
				d.loseRegions("west")
			},
		},
	}
}

// loseWithLaggingMember leaves two survivors, of which only the second has key c.
func loseWithLaggingMember(change func(*disaster)) func(*disaster) {
	return func(d *disaster) {
		d.install()
		d.isolate(east0)
		d.mustPut("west", "c")
		d.loseRegions(eastOnly...)
		if change != nil {
			d.mutateLocked(func() { change(d) })
			time.Sleep(time.Minute)
		}
	}
}

func bookkeepingCases() []recoveryCase {
	force := func(d *disaster) { d.rebuildManually(etcdClusterID, east0) }
	rebuild := func(d *disaster) { d.mustRecover(confirmUnfenced(recoverRequest(eastOnly...)), "recover") }
	splitBrain := func(repair func(*disaster)) func(*disaster) {
		return func(d *disaster) {
			d.install()
			bringBack := d.loseRegions(eastOnly...)
			repair(d)
			bringBack()
			d.mustPut("east", "new")
			d.mustPut("west", "old")
		}
	}
	return []recoveryCase{
		{name: "repaired manually", request: confirmUnfenced(recoverRequest(eastOnly...)), keys: "a b", setup: func(d *disaster) {
			d.install()
			d.loseRegions(eastOnly...)
			force(d)
		}},
		{name: "keep the forced side", setup: splitBrain(force), request: keepRequest(eastOnly...), keys: "a b new"},
		{name: "keep the majority", setup: splitBrain(force), request: keepRequest("east"), keys: "a b old"},
		{name: "keep the recovered side", setup: splitBrain(rebuild), request: keepRequest(eastOnly...), keys: "a b new"},
		{name: "keep the returned side", setup: splitBrain(rebuild), request: keepRequest("east"), keys: "a b old"},
		{
			name: "accept an ID", request: planner.RecoveryRequest{Operation: planner.OperationRecover, DatabaseID: "42"}, keys: "a b",
			setup: func(d *disaster) { d.install(); d.rebuildManually("42", d.replicasIn(rolloutOrder...)...) },
		},
	}
}

// After a crash at any write, or a failed write, another machine finishes the operation with exactly the announced data.
func TestRecoveryCrashAtEveryWrite(t *testing.T) {
	for _, k := range sampling.Subset(t, 7, slices.Concat(restoreCases(), recoverCases(), bookkeepingCases())) {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			var writes writeRecorder
			if k.runWithFault(t, 0, writes.recordWrite); t.Failed() {
				return
			}
			killed := 0
			for i, c := range sampling.Subset(t, 1, faultsAt(writes)) {
				t.Run(fmt.Sprint(c.op, c.nth, "/", c.fault), func(t *testing.T) {
					if k.runWithFault(t, uint64(i+1), c.injectFault(c.fault)) {
						killed++
					}
				})
			}
			if killed == 0 && sampling.Wide(t) {
				t.Error("no run was killed")
			}
			logCoverageStat(t, "%s: killed %d times in %d writes", t.Name(), killed, len(writes))
		})
	}
}

// pointFault is a fault at one write.
type pointFault struct {
	crashPoint
	fault writeFault
}

// faultsAt returns a crash after each sampled write, and another fault at every fourth. A crash before a write mostly equals a crash
// after the previous one.
func faultsAt(writes writeRecorder) (faults []pointFault) {
	others := []writeFault{faultCrashBeforeWrite, faultResponseLost, faultConflict}
	for i, point := range writes.sampleCrashPoints(faultCrashAfterWrite, 7) {
		if faults = append(faults, pointFault{point, faultCrashAfterWrite}); i%4 == 0 {
			faults = append(faults, pointFault{point, others[i/4%len(others)]})
		}
	}
	return faults
}

// runDisaster runs a scenario on a deployment that has not been installed yet.
func runDisaster(t *testing.T, seed uint64, file testTopology, scenario func(*disaster)) {
	t.Helper()
	opts := defaultOptions()
	opts.seed, opts.withPVCTemplates = seed, true
	if file.image == "" {
		file = threeMemberEtcd()
	}
	runSimulation(t, opts, func(sim *testSimulator) {
		d := &disaster{testSimulator: sim, file: restorable(file)}
		d.saveSnapshots()
		scenario(d)
	})
}

// runWithFault runs the command with a fault hook, follows up on a crash, and checks the result. It reports whether the run crashed.
func (k recoveryCase) runWithFault(t *testing.T, seed uint64, fault func(string, int) writeFault) (crashed bool) {
	t.Helper()
	runDisaster(t, seed, k.file, func(d *disaster) {
		k.setup(d)
		volumes, last := d.allVolumes(), *cmp.Or(k.then, &k.request)
		first := d.prepareRecovery(k.request, "killed")
		first.fault = fault
		err := first.executePlan()
		if crashed = first.crashed; seed == 0 && err != nil || first.plan.Empty() || len(first.plan.Refusals) > 0 {
			t.Fatalf("without a crash, the run ended with %s, refused with %v\n%s", describeRunError(err), first.plan.Refusals, d.logTail())
		}
		time.Sleep(time.Duration(seed%2) * time.Minute)
		k.assertOtherRunsRefused(d)
		writer := d.put(lists.Difference(rolloutOrder, last.Lost)[0], "late")
		keys := k.keys
		if writer != nil && k.keepsWritesTo(d, writer, volumes) {
			keys += " late"
		}
		d.takeOverLeases = seed%3 != 0
		if seed%5 == 0 && seed > 0 && k.needsFollowUp(d, last) { // the next run is killed too
			second := d.prepareRecovery(last, "killed-too")
			second.fault = crashPoint{nth: int(seed*7%97) + 1}.injectFault(faultCrashAfterWrite)
			_ = second.executePlan() // the result is checked below
		}
		if k.needsFollowUp(d, last) {
			d.mustRecover(last, "again")
		}
		k.assertResult(d, last, keys, volumes)
		if len(last.Lost) > 0 && seed%4 == 0 {
			replaced := withoutUpdateSurvivalGoal(withDynamicMembership(d.file)).withReplacedClusters(last.Lost...)
			d.mustApply(replaced, "regrow")
			d.assertMembersConverged(replaced, -1)
			d.assertServes(replaced, keys)
		}
	})
	return crashed
}

// keepsWritesTo reports whether a write that a database acknowledges after the crash must be in the result.
func (k recoveryCase) keepsWritesTo(d *disaster, db *fakeEtcd, volumesBefore []*fakePV) bool {
	switch {
	case cmp.Or(k.then, &k.request).Operation == planner.OperationUndo:
		return db == d.original
	case k.rebuilds:
		return k.then == nil && !slices.ContainsFunc(volumesBefore, func(v *fakePV) bool { return v.database == db })
	}
	return true
}

// needsFollowUp returns false if there is nothing to undo, or if the restore has succeeded and released the lock. Running that command
// again is a new restore.
func (k recoveryCase) needsFollowUp(d *disaster, last planner.RecoveryRequest) bool {
	d.t.Helper()
	records := d.restoreRecords(last.Lost)
	if last.Operation == planner.OperationUndo && !slices.ContainsFunc(records, func(r *regions.RestoreRecord) bool { return r != nil }) {
		d.assertRefused(d.prepareRecovery(last, "undo"), "cannot-undo")
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	remaining := lists.Difference(rolloutOrder, last.Lost)
	return last.Operation != planner.OperationRestore || slices.ContainsFunc(remaining, func(name string) bool {
		c := d.clusters[name]
		record, runs := c.stateConfigMap.Restore, mustValue(c.stateConfigMap.Runs.List())
		return record == nil || record.Undone || record.Snapshot != last.Snapshot || !strings.HasPrefix(record.Run, "killed") ||
			c.lease.holder == record.Run ||
			!slices.ContainsFunc(runs, func(r regions.RunRecord) bool { return r.ID == record.Run && r.Outcome == regions.OutcomeDone })
	})
}

// assertOtherRunsRefused checks that neither the unchanged nor the reduced file can be applied while a restore is unfinished.
func (k recoveryCase) assertOtherRunsRefused(d *disaster) {
	d.t.Helper()
	if !slices.ContainsFunc(d.restoreRecords(k.request.Lost), (*regions.RestoreRecord).IsUnfinished) {
		return
	}
	file := withDynamicMembership(d.file)
	d.assertRefused(d.prepareApply(file, "apply"), "restore-unfinished")
	d.assertRefused(d.prepareApply(file.withoutLostClusters(k.request.Lost...), "apply-reduced"), "restore-unfinished")
	d.assertRefused(d.prepareReplace(file, east0, "replace"), "restore-unfinished")
}

func (k recoveryCase) assertResult(d *disaster, last planner.RecoveryRequest, keys string, volumesBefore []*fakePV) {
	d.t.Helper()
	remaining := withDynamicMembership(d.file).withoutLostClusters(last.Lost...)
	d.assertServes(remaining, keys)
	revision := int64(0)
	for _, v := range volumesBefore {
		if revision = max(revision, v.data.revision); v.deleted {
			d.t.Errorf("PV %s was deleted", v.name)
		}
	}
	if k.rebuilds {
		d.assertAnnounced(last.Lost, strings.TrimSuffix(keys, " late"), revision)
	}
	if isNew := !slices.ContainsFunc(volumesBefore, func(v *fakePV) bool { return v.database == d.fakeDB }); isNew != k.rebuilds {
		d.t.Errorf("the database was rebuilt: %t, want %t\n%s", isNew, k.rebuilds, d.logTail())
	}
	for _, name := range rolloutOrder {
		switch {
		case slices.Contains(last.Lost, name):
			d.assertRemoved(name, last)
		case d.restoreRecords(last.Lost)[0] != nil: // a restore that was abandoned before it recorded anything leaves its helper pods
			d.assertVolumesSettled(name)
		}
	}
	if len(last.Lost) == 0 {
		d.assertConverged(remaining)
	}
}
