package simulator

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A new size reaches every PVC and every StatefulSet, and no pod restarts.
func TestExpandPVCsWithoutRestart(t *testing.T) {
	t.Parallel()
	for name, w := range topologiesOfAllDatabases() {
		t.Run(name, func(t *testing.T) {
			runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
				before, c := f.podUIDs(), f.prepareApply(w.withVolumeSize("2Gi"), "grow")
				assert.Equal(f.t, c.plan.Summary.Disruptive, 0)
				f.mustRun(c)
				f.assertVolumesConverged(w.withVolumeSize("2Gi"))
				f.assertPodsUnchanged(before)
				recreated := f.recreatedStatefulSets()
				assert.DeepEqual(f.t, recreated, slices.Compact(slices.Clone(recreated)))
			})
		})
	}
}

func TestExpandPVCsOfOneCluster(t *testing.T) {
	w := fiveNodeCockroach()
	runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
		before := f.podUIDs()
		f.mustRun(f.prepareApply(w.withVolumeSizeIn("east", "2Gi"), "grow"))
		f.assertVolumesConverged(w.withVolumeSizeIn("east", "2Gi"))
		f.assertPodsUnchanged(before)
		assert.DeepEqual(f.t, f.recreatedStatefulSets(), []string{"east/bank"})
		assert.DeepEqual(f.t, f.replicasWithMatchingPVC(isResizeRequested), []regions.ReplicaID{replicaIn("east", 0), replicaIn("east", 1)})
	})
}

// If the last cluster in rollout order rejects the expansion, no cluster is changed.
func TestExpansionIsDryRunInEveryCluster(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach().withReplicas(2, 2, 2)
	for name, test := range map[string]struct {
		rules resizeAdmission
		size  string
		code  string
	}{
		"class":         {resizeAdmission{expansionDisallowed: true}, "2Gi", "cannot-grow"},
		"quota for one": {resizeAdmission{quota: 3 << 30}, "2Gi", "cannot-grow"},
		"no quota left": {resizeAdmission{quota: 2 << 30}, "2Gi", "cannot-grow"},
		"smaller":       {resizeAdmission{}, "512Mi", "other-disks"},
		"quota for all": {resizeAdmission{quota: 4 << 30}, "2Gi", ""},
	} {
		t.Run(name, func(t *testing.T) {
			runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
				test.rules.fakeCluster = f.clusters["north"]
				f.mutateLocked(func() { f.clusters["north"].admission = test.rules })
				c := f.prepareApply(w.withVolumeSize("2Gi").withVolumeSizeIn("north", test.size), "grow")
				if test.code == "" {
					f.mustRun(c)
					f.assertVolumesConverged(w.withVolumeSize("2Gi"))
					return
				}
				f.assertRefused(c, test.code)
			})
		})
	}
}

// A quota that is exhausted after planning stops the run at that PVC.
func TestRejectedPVCExpansionStopsRun(t *testing.T) {
	w := fiveNodeCockroach()
	runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
		c := f.prepareApply(w.withVolumeSize("2Gi"), "grow")
		f.mutateLocked(func() { f.clusters["east"].admission.quota = 2 << 30 })
		failed := f.mustFailAndGetStep(c.withoutReplanning())
		assert.Check(f.t, failed.Kind == planner.KindExpandPVC && failed.Cluster == "east", failed.ID)
		assert.Check(f.t, len(f.replicasWithMatchingPVC(isResizeRequested)) == 2 && len(f.recreatedStatefulSets()) == 0)
	})
}

// The fifth of nine expansions fails. The expanded PVCs keep their size, no StatefulSet is recreated, and a re-run resumes once the
// driver is fixed.
func TestExpansionResumesAfterCSIDriverFailure(t *testing.T) {
	t.Parallel()
	for _, stage := range []regions.ResizeStage{regions.ResizeFailed, regions.ResizeInfeasible} {
		t.Run(string(stage), func(t *testing.T) {
			w := cockroachTopology(imageV1)
			runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
				before, east := f.podUIDs(), f.clusters["east"].driver
				f.mutateLocked(func() { east.failsAt = map[string]regions.ResizeStage{"data-bank-1": stage} })
				for _, id := range []string{"grow", "once-more"} {
					if id != "grow" && stage == regions.ResizeInfeasible {
						f.assertRefused(f.prepareApply(w.withVolumeSize("2Gi"), id), "cannot-grow")
						continue
					}
					failed := f.mustFailAndGetStep(f.prepareApply(w.withVolumeSize("2Gi"), id))
					assert.Check(f.t, failed.Cluster == "east" && failed.Payload.PVC == "data-bank-1", failed.ID)
					assert.Check(f.t, len(f.replicasWithMatchingPVC(isExpanded)) == 4 &&
						len(f.replicasWithMatchingPVC(isResizeRequested)) == 5 && len(f.recreatedStatefulSets()) == 0)
				}
				f.mutateLocked(func() { east.failsAt = nil })
				if stage == regions.ResizeInfeasible {
					time.Sleep(resizerMaxBackoff) // the plan is refused until the resizer has retried
				}
				f.mustRun(f.prepareApply(w.withVolumeSize("2Gi"), "mended"))
				f.assertVolumesConverged(w.withVolumeSize("2Gi"))
				f.assertPodsUnchanged(before)
			})
		})
	}
}

func TestExpansionWaitsOutTransientDriverFailure(t *testing.T) {
	w := etcdTopology(etcdImageV1)
	runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
		west := f.clusters["west"].driver
		f.mutateLocked(func() {
			west.failsAt = map[string]regions.ResizeStage{"data-bank-0": regions.ResizeFailed}
			f.runAfter(time.Minute, func() { west.failsAt = nil })
		})
		f.mustRun(f.prepareApply(w.withVolumeSize("2Gi"), "grow"))
		f.assertVolumesConverged(w.withVolumeSize("2Gi"))
	})
}

// An infeasible size is lowered to a feasible one, or to the current capacity.
func TestLowerSizeAfterInfeasibleExpansion(t *testing.T) {
	t.Parallel()
	w := etcdTopology(etcdImageV1)
	for _, size := range []string{"4Gi", "1Gi"} {
		t.Run(size, func(t *testing.T) {
			runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
				f.configureCSIDrivers(func(d *fakeCSIDriver) { d.maxVolumeBytes = 4 << 30 })
				f.mustFailAndGetStep(f.prepareApply(w.withVolumeSize("100Gi"), "too-large"))
				f.mustRun(f.prepareApply(w.withVolumeSize(size), "lower"))
				if f.assertConverged(w.withVolumeSize(size)); size != "1Gi" { // a request cannot be lowered to exactly the current capacity
					f.assertVolumesConverged(w.withVolumeSize(size))
				}
			})
		})
	}
}

// The plan suggests the actual size for the topology file. With that size, only the StatefulSets change.
func TestAdoptManuallyExpandedPVCs(t *testing.T) {
	w := fiveNodeCockroach()
	runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
		before := f.podUIDs()
		f.configureCSIDrivers(func(d *fakeCSIDriver) {
			for _, pvc := range d.pvcs {
				d.requestResize(pvc, "3Gi")
			}
		})
		time.Sleep(2 * time.Minute)
		plan := f.prepareApply(w, "look").plan
		assert.Check(f.t, plan.Empty() && len(plan.Refusals) == 0 && hasPlanNote(plan, "size: 3Gi"), "%v %v", plan.Notes, plan.Refusals)
		f.assertRefused(f.prepareApply(w.withVolumeSize("2Gi"), "between"), "other-disks")
		f.mustRun(f.prepareApply(w.withVolumeSize("3Gi"), "take-up"))
		f.assertVolumesConverged(w.withVolumeSize("3Gi"))
		f.assertPodsUnchanged(before)
		assert.Equal(f.t, len(f.replicasWithMatchingPVC(func(pvc *fakePVC) bool { return pvc.resizeRequests != 1 })), 0)
	})
}

// New replicas start with the new size, and the PVCs of removed replicas are not expanded.
func TestExpandPVCsWithOtherChanges(t *testing.T) {
	t.Parallel()
	for name, test := range sampling.Map(t, 3, map[string]struct {
		from, to           testTopology
		restarts, expanded int
	}{
		"image":                     {fiveNodeCockroach(), fiveNodeCockroach().withImage(imageV2), 5, 5},
		"etcd image update":         {etcdTopology(etcdImageV1), etcdTopology(etcdImageV2), 3, 3},
		"more":                      {fiveNodeCockroach(), sevenNodeCockroach(), 0, 5},
		"scale-up and image update": {fiveNodeCockroach(), sevenNodeCockroach().withImage(imageV2), 5, 5},
		"fewer":                     {sevenNodeCockroach(), fiveNodeCockroach(), 0, 5},
		"more members":              {threeMemberEtcd(), fiveMemberEtcd(), 0, 3},
		"fewer members":             {fiveMemberEtcd(), threeMemberEtcd(), 0, 3},
		"moved":                     {sevenNodeCockroach(), sevenNodeCockroach().withReplicas(2, 3, 2), 0, 6},
		"region":                    {threeMemberEtcd(), threeMemberEtcd().withEdit(addFourthRegion), 0, 3},
		"per zone": {
			withStatefulSetPerZone(fiveNodeCockroach(), fiveNodeCockroach().replicas),
			withStatefulSetPerZone(sevenNodeCockroach(), sevenNodeCockroach().replicas).withImage(imageV2),
			5, 5,
		},
	}) {
		t.Run(name, func(t *testing.T) {
			runVolumeScenario(t, expandOnline, test.from, func(f *testSimulator) {
				f.mustRun(f.prepareApply(test.to.withVolumeSize("2Gi"), "both"))
				f.assertVolumesConverged(test.to.withVolumeSize("2Gi"))
				assert.Equal(f.t, fmt.Sprint(len(f.disruptedReplicas()), len(f.replicasWithMatchingPVC(isResizeRequested))),
					fmt.Sprint(test.restarts, test.expanded))
			})
		})
	}
}

// An interrupted or failed update is finished before its StatefulSet is recreated.
func TestExpandPVCsAfterPartialUpdate(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach()
	for name, partialUpdate := range map[string]func(*testSimulator){
		"killed": func(f *testSimulator) {
			f.runAndCrashWhen(f.prepareApply(w.withImage(imageV2), "half"), func() bool { return len(f.disruptionOrder) == 3 })
		},
		"failed": func(f *testSimulator) { f.mustFailAndGetStep(f.prepareApply(w.withImage(imageBroken), "half")) },
	} {
		t.Run(name, func(t *testing.T) {
			runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
				partialUpdate(f)
				f.mustRun(f.prepareApply(w.withImage(imageV2).withVolumeSize("2Gi"), "both"))
				f.assertVolumesConverged(w.withImage(imageV2).withVolumeSize("2Gi"))
				assert.Equal(f.t, len(f.disruptedReplicas()), 5)
			})
		})
	}
}

// fillVolumes fills the replicas' volumes, so that their processes crash.
func (f *testSimulator) fillVolumes(ids ...regions.ReplicaID) {
	f.mutateLocked(func() {
		f.lastExternalChange = f.now()
		for _, id := range ids {
			f.dataVolumeOf(id).full = true
			f.clusters[id.Cluster].pods[id.Pod()].failContainer(reasonCrashLoop)
		}
	})
	time.Sleep(20 * time.Minute)
}

// Replicas that are down because their volumes are full do not block the expansion, even without quorum.
func TestExpandFullVolumes(t *testing.T) {
	t.Parallel()
	one, majority := []regions.ReplicaID{replicaIn("north", 0)}, []regions.ReplicaID{
		replicaIn("north", 0), replicaIn("east", 0),
		replicaIn("west", 0),
	}
	for name, w := range map[string]testTopology{
		"cockroachdb": fiveNodeCockroach(), "static": etcdTopology(etcdImageV1),
		"dynamic": threeMemberEtcd(),
	} {
		for _, full := range [][]regions.ReplicaID{one, majority} {
			t.Run(fmt.Sprint(name, "-", len(full)), func(t *testing.T) {
				runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
					f.fillVolumes(full...)
					f.mustRun(f.prepareApply(w.withVolumeSize("2Gi"), "grow"))
					time.Sleep(6 * time.Minute) // longer than the kubelet's maximum restart backoff
					f.assertVolumesConverged(w.withVolumeSize("2Gi"))
					f.assertNoRestartsExcept()
				})
			})
		}
	}
}
