package simulator

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func expansionModesRequiringRestart() map[string]expansionMode {
	return map[string]expansionMode{"at-next-mount": expandAtNextMount, "while-detached": expandOffline}
}

// The first PVC shows that the driver cannot expand mounted volumes. The run fails there, and continues only with --restart-to-expand.
func TestRestartToExpand(t *testing.T) {
	t.Parallel()
	drivers := newRotation(t, slices.Sorted(maps.Keys(expansionModesRequiringRestart()))...)
	for name, w := range sortedEntries(topologiesOfAllDatabases()) {
		for _, driver := range drivers() {
			t.Run(driver+"-"+name, func(t *testing.T) {
				runVolumeScenario(t, expansionModesRequiringRestart()[driver], w, func(f *testSimulator) {
					before, large := f.podUIDs(), w.withVolumeSize("2Gi")
					assert.Equal(f.t, f.mustFailAndGetStep(f.prepareApply(large, "grow")).Kind, planner.KindExpandPVC)
					f.assertRefused(f.prepareApply(large, "again"), "volume-in-use")
					assert.Check(f.t, len(f.replicasWithMatchingPVC(isResizeRequested)) == 1 && len(f.recreatedStatefulSets()) == 0)
					f.assertPodsUnchanged(before)
					f.mutateLocked(func() { f.maxDown = 0 })
					f.mustRun(f.prepareRestartToExpand(large, "restarts"))
					f.assertVolumesConverged(large)
					f.assertPodsRestartedOnce(before)
					assert.Equal(f.t, f.maxDown, 1)
				})
			})
		}
	}
}

func (f *testSimulator) assertPodsRestartedOnce(before map[regions.ReplicaID]string) {
	f.t.Helper()
	now := f.podUIDs()
	for id, uid := range before {
		assert.Check(f.t, now[id] != uid, "%s was not restarted", id)
	}
	if f.database.initialised { // the simulator counts restarts only after initialisation
		assert.Check(f.t, len(f.disruptedReplicas()) == len(before), "%v\n%s", f.disruptedReplicas(), f.logTail())
	}
}

// The update is part of the same run, or was interrupted earlier.
func TestRestartToExpandWithUpdate(t *testing.T) {
	t.Parallel()
	w, both := fiveNodeCockroach(), fiveNodeCockroach().withImage(imageV2).withVolumeSize("2Gi")
	for driver, expansion := range sampling.Map(t, 1, expansionModesRequiringRestart()) {
		for _, partialUpdate := range []bool{false, true} {
			t.Run(fmt.Sprint(driver, "-", partialUpdate), func(t *testing.T) {
				runVolumeScenario(t, expansion, w, func(f *testSimulator) {
					if partialUpdate {
						f.runAndCrashWhen(f.prepareApply(w.withImage(imageV2), "half"), func() bool { return len(f.disruptionOrder) == 3 })
					}
					f.mustRun(f.prepareRestartToExpand(both, "restarts"))
					f.assertVolumesConverged(both)
				})
			})
		}
	}
}

// A replica that is down because its volume is full restarts first, since no other replica may restart while it is down.
func TestRestartToExpandFullVolumeFirst(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach()
	for driver, expansion := range sampling.Map(t, 1, expansionModesRequiringRestart()) {
		for name, test := range map[string]struct {
			from, to testTopology
			full     []regions.ReplicaID
		}{
			"one":                  {w, w, []regions.ReplicaID{replicaIn("east", 1)}},
			"with an image update": {w, w.withImage(imageV2), []regions.ReplicaID{replicaIn("east", 0)}},
			"most":                 {w, w, []regions.ReplicaID{replicaIn("east", 0), replicaIn("east", 1), replicaIn("north", 0)}},
			"members": {threeMemberEtcd(), threeMemberEtcd(), []regions.ReplicaID{replicaIn("east", 0), replicaIn("north",
				0)}},
		} {
			t.Run(driver+"-"+name, func(t *testing.T) {
				runVolumeScenario(t, expansion, test.from, func(f *testSimulator) {
					f.fillVolumes(test.full...)
					f.mustRun(f.prepareRestartToExpand(test.to.withVolumeSize("2Gi"), "restarts"))
					f.assertVolumesConverged(test.to.withVolumeSize("2Gi"))
				})
			})
		}
	}
}

// A run crashes after deleting the StatefulSet and a pod. The re-run recreates both before the volume has been detached.
func TestRestartToExpandResumesBeforeDetach(t *testing.T) {
	w := fiveNodeCockroach().withVolumeSize("2Gi")
	runVolumeScenario(t, expandOffline, fiveNodeCockroach(), func(f *testSimulator) {
		c := f.prepareRestartToExpand(w, "killed")
		c.fault = crashPoint{"delete-pod", 1}.injectFault(faultCrashAfterWrite)
		assert.Check(f.t, c.executePlan() != nil)
		time.Sleep(f.opts.startTime)
		f.takeOverLeases = true
		f.mustRun(f.prepareRestartToExpand(w, "again"))
		f.assertVolumesConverged(w)
	})
}

// While a replica is down for another reason, no other replica is restarted.
func TestRestartToExpandWaitsForDownReplica(t *testing.T) {
	w := fiveNodeCockroach()
	runVolumeScenario(t, expandOffline, w, func(f *testSimulator) {
		c := f.prepareRestartToExpand(w.withVolumeSizeIn("west", "2Gi"), "restarts")
		f.hangReplicas("east/bank-0")
		before := f.podUIDs()
		f.mustFailAndGetStep(c)
		f.assertPodsUnchanged(before)
		assert.Equal(f.t, len(f.recreatedStatefulSets()), 0)
	})
}

// The expansion fails even without the pod. The StatefulSet and the pod are recreated, and no other replica is affected.
func TestStatefulSetRestoredAfterFailedOfflineExpansion(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach().withDefaultTimeout()
	pvcNames := newRotation(t, "data-bank-0", "data-bank-1")
	for _, stage := range []regions.ResizeStage{regions.ResizeFailed, regions.ResizeInfeasible, regions.ResizeInUse} {
		for _, pvcName := range pvcNames() {
			t.Run(string(stage)+"-"+pvcName, func(t *testing.T) {
				runVolumeScenario(t, expandOffline, w, func(f *testSimulator) {
					c, west := f.prepareRestartToExpand(w.withVolumeSize("2Gi"), "restarts"), f.clusters["west"]
					c.fault = func(op string, _ int) writeFault {
						if op == "orphan" {
							west.driver.failsAt = map[string]regions.ResizeStage{pvcName: stage}
						}
						return noFault
					}
					assert.Equal(f.t, f.mustFailAndGetStep(c).Kind, planner.KindRemount)
					time.Sleep(time.Minute)
					f.mutateLocked(func() {
						s := west.statefulSets["bank"]
						assert.Check(f.t, s != nil && s.spec.replicas == 2 && len(west.downReplicas()) == 0, f.logTail())
						west.driver.failsAt = nil
					})
					time.Sleep(resizerMaxBackoff)
					f.mustRun(f.prepareRestartToExpand(w.withVolumeSize("2Gi"), "mended"))
					f.assertVolumesConverged(w.withVolumeSize("2Gi"))
				})
			})
		}
	}
}
