package simulator

import (
	"slices"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// cockroachBeforeScaleDown has one more replica in east and in west than fiveNodeCockroach.
func cockroachBeforeScaleDown() testTopology {
	w := cockroachTopology(imageV1)
	w.replicas = map[string]int{"east": 3, "west": 3, "north": 1}
	return w
}

// installAndScaleDown installs a database, removes one replica from each of two clusters, and returns the names of the retained PVCs.
func (f *testSimulator) installAndScaleDown() []string {
	f.t.Helper()
	f.mustApply(cockroachBeforeScaleDown(), "install")
	f.mustApply(fiveNodeCockroachAt(imageV1), "shrink")
	names := f.unusedVolumeNames()
	assert.Equal(f.t, len(names), 2)
	return names
}

// unusedVolumeNames returns the names that `quorate volumes` lists.
func (f *testSimulator) unusedVolumeNames() (names []string) {
	for _, state := range planner.ReachableStates(f.observeInput(fiveNodeCockroachAt(imageV1), "list").Observed) {
		for _, disk := range regions.UnusedVolumes(state) {
			names = append(names, disk.Name())
		}
	}
	return names
}

func (f *testSimulator) prepareVolumesDelete(id string, names ...string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(fiveNodeCockroachAt(imageV1), id)
	return f.preparePlan(in, planner.BuildDeleteRetainedPVCs(in, names), id)
}

// countPVs returns the number of PVs in all clusters, and the number of volumes that the state ConfigMaps record.
func (f *testSimulator) countPVs() (volumes, recorded int) {
	f.mutateLocked(func() {
		for _, c := range f.clusters {
			volumes, recorded = volumes+len(c.pvs), recorded+len(c.stateConfigMap.RetainedInPlace)+len(c.stateConfigMap.Discarded)
		}
	})
	return volumes, recorded
}

// volumeDeletionCases delete retained volumes, by name or with a destroy.
func volumeDeletionCases() []commandCase {
	w := fiveNodeCockroachAt(imageV1)
	expectPVs := func(want int) func(*testSimulator) {
		return func(f *testSimulator) {
			if volumes, recorded := f.countPVs(); volumes != want || recorded > 0 {
				f.t.Errorf("%d volumes remain, %d are recorded\n%s", volumes, recorded, f.logTail())
			}
		}
	}
	var named sync.Map // the volume names of each simulator
	byName := func(f *testSimulator, id string) *preparedRun {
		names, _ := named.Load(f)
		if len(f.unusedVolumeNames()) == 0 { // the crashed run had finished, so the names no longer exist
			return f.preparePlan(f.observeInput(w, id), &planner.Plan{}, id)
		}
		return f.prepareVolumesDelete(id, names.([]string)...)
	}
	return []commandCase{
		{
			name: "discard", target: w, setup: func(f *testSimulator) { named.Store(f, f.installAndScaleDown()) }, newRun: byName,
			verify: func(f *testSimulator) {
				named.Delete(f)
				expectPVs(5)(f)
			},
		},
		{
			name: "destroy-kept", target: w, setup: func(f *testSimulator) { f.installAndScaleDown() }, verify: expectPVs(0),
			newRun: func(f *testSimulator, id string) *preparedRun { return f.prepareDestroy(w, id, true) },
		},
	}
}

// Retained PVCs survive a destroy without --delete-data, and can be deleted while no replica runs. That does not count as an
// installation.
func TestDeleteRetainedVolumes(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		names := f.installAndScaleDown()
		f.mustRun(f.prepareVolumesDelete("one", names[0]))
		volumes, _ := f.countPVs()
		assert.Equal(t, volumes, 6, "the run did not wait for the volume")
		f.assertConverged(fiveNodeCockroachAt(imageV1))
		f.mustDestroy(fiveNodeCockroachAt(imageV1), "destroy", false)
		assert.DeepEqual(t, f.unusedVolumeNames(), names[1:])
		f.mutateLocked(func() {
			for _, c := range f.clusters {
				c.stateConfigMap.Database = regions.DatabaseRecord{}
				c.removePVC("data-bank-0")
				c.removePVC("data-bank-1")
			}
		})
		f.mustRun(f.prepareVolumesDelete("other", names[1]))
		f.mutateLocked(func() { assert.Check(t, f.clusters["east"].stateConfigMap.Database.Installed == "") })
		assert.Equal(t, len(f.unusedVolumeNames()), 0)
	})
}

// A PVC that kept its name can be deleted without permissions on PVs, unless the StatefulSet was scaled up manually after planning.
func TestDeleteRetainedPVCWithOriginalName(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachBeforeScaleDown(), "install")
		f.mutateLocked(func() { f.clusters["east"].pvAccessDenied, f.clusters["west"].pvAccessDenied = true, true })
		in := f.observeInput(fiveNodeCockroachAt(imageV1), "shrink")
		in.KeepPVCNames = true
		f.mustRun(f.preparePlan(in, planner.Build(in), "shrink"))
		assert.DeepEqual(t, slices.Sorted(slices.Values(f.unusedVolumeNames())), []string{"east/data-bank-2", "west/data-bank-2"})

		c := f.prepareVolumesDelete("east", "east/data-bank-2")
		f.mustRun(c)
		assert.Assert(t, slices.ContainsFunc(c.events, func(e rollout.Event) bool { return e.Type == rollout.EventNote }))
		late := f.prepareVolumesDelete("west", "data-bank-2")
		f.mutateLocked(func() {
			f.clusters["west"].statefulSets["bank"].updateSpec(func(n *statefulSetSpec) { n.replicas = 3 })
		})
		assert.Assert(t, late.executePlan() != nil)
		f.mutateLocked(func() {
			assert.Check(t, f.clusters["west"].pvcs["data-bank-2"] != nil && len(f.clusters["east"].stateConfigMap.RetainedInPlace) == 0)
		})
	})
}

// Wherever the retention of a PVC was interrupted, `destroy --delete-data` leaves no PV.
func TestDestroyDeletesPartiallyRetainedVolumes(t *testing.T) {
	t.Parallel()
	for _, op := range []string{"retain", "give-up", "point-volume", "keep"} {
		t.Run(op, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(cockroachBeforeScaleDown(), "install")
				killed := f.prepareApply(fiveNodeCockroachAt(imageV1), "shrink")
				killed.fault = crashPoint{op, 1}.injectFault(faultCrashAfterWrite)
				_ = killed.executePlan()
				assert.Assert(t, killed.crashed)
				time.Sleep(2 * defaultLeaseTTL)
				f.mustDestroy(fiveNodeCockroachAt(imageV1), "erase", true)
				volumes, _ := f.countPVs()
				assert.Equal(t, volumes, 0, f.logTail())
			})
		})
	}
}

// Kubernetes controllers also update PVs and PVCs, so these writes can conflict.
func TestPVCRetentionRetriesOnConflict(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachBeforeScaleDown(), "install")
		c, once := f.prepareApply(fiveNodeCockroachAt(imageV1), "shrink"), []string{"retain", "give-up", "point-volume", "keep"}
		c.fault = func(op string, _ int) writeFault {
			if i := slices.Index(once, op); i >= 0 {
				once = slices.Delete(once, i, i+1)
				return faultConflict
			}
			return noFault
		}
		f.mustRun(c)
		assert.Equal(t, len(f.unusedVolumeNames()), 2)
	})
}

// A PVC that was unbound when it was recorded may be bound by the time it is deleted.
func TestReplaceRetainsLateBoundPVC(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		in, plan := f.Replace(f.observeInput(w, "replace"), regions.ReplicaID{Cluster: "east", Pool: "bank", Ordinal: 1})
		c := f.preparePlan(in, plan, "replace")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Kind == string(planner.KindMarkForReplacement) {
				// events are delivered with the simulator's mutex held
				f.clusters["east"].stateConfigMap.MembershipChanges[0].Disks[0].Volume = ""
			}
		}
		f.mustRun(c)
		f.mutateLocked(func() { assert.Check(t, len(f.clusters["east"].retainedPVCs) == 1) })
	})
}
