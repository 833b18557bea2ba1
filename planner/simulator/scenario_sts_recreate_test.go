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

// PVCs are expanded in the available clusters, and in the other cluster once it is back.
func TestExpandPVCsWithUnavailableRegion(t *testing.T) {
	t.Parallel()
	w, large := fiveNodeCockroach(), fiveNodeCockroach().withVolumeSize("2Gi")
	t.Run("silent", func(t *testing.T) {
		runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
			before := f.podUIDs()
			f.mutateLocked(func() { f.setUnreachable("north", true) })
			f.mustRun(f.prepareApply(large, "grow"))
			assert.Equal(f.t, len(f.replicasWithMatchingPVC(isExpanded)), 4)
			f.recoverRegionAndApply("north", large)
			f.assertVolumesConverged(large)
			f.assertPodsUnchanged(before)
		})
	})
	t.Run("evacuated", func(t *testing.T) {
		runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
			f.mustRun(f.prepareEvacuate(w, "r-east", "away"))
			before := f.podUIDs()
			f.mustRun(f.prepareApply(large, "grow"))
			f.assertEvacuated(large, "east")
			assert.Check(f.t, f.prepareApply(large, "again").plan.Empty())
			f.mustRun(f.prepareRestore(large, "r-east", "back"))
			f.assertVolumesConverged(large)
			f.assertPodsUnchanged(before)
		})
	})
	t.Run("evacuated and restored with the new size", func(t *testing.T) {
		runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
			f.mustRun(f.prepareEvacuate(w, "r-east", "away"))
			f.mustRun(f.prepareRestore(large, "r-east", "back"))
			f.assertVolumesConverged(large)
		})
	})
}

// A rollback reverts the image, but not the size of the PVCs or of their templates.
func TestRollbackKeepsExpandedVolumes(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach()
	for name, image := range map[string]string{"after a successful run": imageV2, "after a failed run": imageBroken} {
		t.Run(name, func(t *testing.T) {
			runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
				both := w.withImage(image).withVolumeSize("2Gi")
				assert.Equal(f.t, f.runApply(both, "both") != nil, image == imageBroken)
				recreated := f.recreatedStatefulSets()
				f.mustRun(f.prepareRollback(both, "", "back"))
				assert.DeepEqual(f.t, f.recreatedStatefulSets(), recreated)
				assert.Equal(f.t, len(f.replicasWithMatchingPVC(isExpanded)), 5)
				assert.Check(f.t, f.prepareRollback(both, "", "again").plan.Empty())
				before := f.podUIDs()
				f.mustRun(f.prepareApply(w.withVolumeSize("2Gi"), "size-alone"))
				f.assertVolumesConverged(w.withVolumeSize("2Gi"))
				f.assertPodsUnchanged(before)
			})
		})
	}
}

// The pod returns with its own volume, whether the same run or a re-run recreates the StatefulSet.
func TestPodDeletedWhileStatefulSetIsRecreated(t *testing.T) {
	t.Parallel()
	deleted := newRotation(t, []int{0}, []int{1}, []int{0, 1})
	for name, w := range sortedEntries(map[string]testTopology{
		"cockroachdb": fiveNodeCockroach(), "static": fiveMemberStaticEtcd(etcdImageV1),
		"dynamic": fiveMemberEtcd(),
	}) {
		for _, killed := range []bool{false, true} {
			for _, ordinals := range deleted() {
				t.Run(fmt.Sprint(name, ordinals, killed), func(t *testing.T) {
					runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
						f.deletePodsDuringRecreation(w.withVolumeSize("2Gi"),
							ordinals, killed)
					})
				})
			}
		}
	}
}

func (f *testSimulator) deletePodsDuringRecreation(w testTopology, ordinals []int, killed bool) {
	before, c := f.podUIDs(), f.prepareApply(w, "grow")
	deletePods := func() {
		for _, ordinal := range ordinals {
			delete(before, replicaIn("west", ordinal))
			p := f.clusters["west"].pods[replicaIn("west", ordinal).Pod()]
			p.terminatePod(p, "hand")
		}
	}
	if killed {
		f.runAndCrashWhen(c, f.isStatefulSetMissing)
		f.mutateLocked(deletePods)
		time.Sleep(time.Minute)
		c = f.prepareApply(w, "again")
	} else {
		c.fault = func(op string, _ int) writeFault {
			if op == "orphan" && len(f.clusters["west"].terminatingSets) == 0 && f.clusters["west"].timesCreated["bank"] == 1 {
				f.runAfter(time.Millisecond, deletePods)
			}
			return noFault
		}
	}
	f.mustRun(c)
	time.Sleep(time.Minute)
	f.assertVolumesConverged(w)
	f.assertPodsUnchanged(before)
	assert.Equal(f.t, len(f.replicasWithMatchingPVC(isExpanded)), 5)
}

// The re-run starts while the StatefulSet that the crashed run deleted still exists, as after a crash on the same machine.
func TestRerunWhileStatefulSetIsTerminating(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach()
	for _, cluster := range sampling.Subset(t, 1, []string{"east", "west", "north"}) {
		t.Run(cluster, func(t *testing.T) {
			runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
				before, large, c := f.podUIDs(), w.withVolumeSize("2Gi"), f.clusters[cluster]
				f.mutateLocked(func() { c.gcStopped = true })
				f.runAndCrashWhen(f.prepareApply(large, "killed"), func() bool { return len(c.terminatingSets) > 0 })
				f.mutateLocked(func() { f.runAfter(time.Minute, func() { c.gcStopped = false }) })
				f.mustRun(f.prepareApply(large, "again"))
				f.assertVolumesConverged(large)
				f.assertPodsUnchanged(before)
			})
		})
	}
}

// The run crashes while a StatefulSet is deleted.
func TestSavedPVCExpansionResumesAfterCrash(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach()
	for name, test := range sampling.Map(t, 1, map[string]struct {
		to        testTopology
		expansion expansionMode
		flags     func(*planner.Input)
	}{
		"size":                   {w.withVolumeSize("2Gi"), expandOnline, func(*planner.Input) {}},
		"size and image":         {w.withVolumeSize("2Gi").withImage(imageV2), expandOnline, func(*planner.Input) {}},
		"size and replica count": {sevenNodeCockroach().withVolumeSize("2Gi"), expandOnline, func(*planner.Input) {}},
		"restart-to-grow":        {w.withVolumeSize("2Gi"), expandOffline, setRestartToExpandFlag},
		"new-disks":              {w.withStorageClass("fast"), expandOnline, setNewVolumesOnlyFlag},
	}) {
		t.Run(name, func(t *testing.T) {
			runVolumeScenario(t, test.expansion, w, func(f *testSimulator) {
				in, c := f.prepareApplyWithFlags(test.to, "killed", test.flags)
				saved := planner.Save(c.plan, in)
				f.runAndCrashWhen(c, f.isStatefulSetMissing)
				f.mustResumeSavedPlan(test.to, saved, "again")
				f.mustResumeSavedPlan(test.to, saved, "later")
				if in.NewVolumesOnly {
					f.mustRun(f.prepareReplaceAll(test.to, "replace"))
				}
				f.assertVolumesConverged(test.to)
			})
		})
	}
}

// The rehearsal starts with the volumes that the plan observed, and restarts replicas only if the plan allows it.
func TestRehearseSavedPVCExpansion(t *testing.T) {
	w := fiveNodeCockroach()
	runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
		for restarts, want := range map[bool]string{false: "5 3 0 []", true: "5 3 5 []"} {
			in, c := f.prepareApplyWithFlags(w.withVolumeSize("2Gi"), "saved", func(in *planner.Input) { in.RestartToExpand = restarts })
			saved := planner.Save(c.plan, in)
			before, _ := InputBeforePlan(saved, in)
			sim := New(in.Topology, Assumptions{
				Start: testAssumptions.Start, Restart: time.Minute, UIDs: ClusterUIDs(saved),
				ExpandsAtMount: restarts,
			})
			before = sim.Observe(before)
			assert.NilError(f.t, sim.RunSetup(f.t.Context(), before, planner.Build(before)))
			_, err := sim.MeasureRun(f.t.Context(), sim.Observe(in), saved.Plan)
			assert.NilError(f.t, err)
			after := &testSimulator{Simulator: sim, t: f.t}
			assert.Equal(f.t, fmt.Sprint(len(after.replicasWithMatchingPVC(isExpanded)), len(after.recreatedStatefulSets()),
				len(sim.disruptionOrder), sim.Violations()), want)
		}
	})
}

// --new-volumes-only restarts no replica. `replace --all` then gives each replica a matching volume in turn, and retains the previous
// one.
func TestMigrateToOtherStorageClassOrSmallerSize(t *testing.T) {
	t.Parallel()
	changes := newRotation(t, "class", "smaller")
	for name, w := range sortedEntries(topologiesOfAllDatabases()) {
		for _, how := range changes() {
			to := map[string]testTopology{"class": w.withStorageClass("fast"), "smaller": w.withVolumeSize("512Mi")}[how]
			t.Run(name+"-"+how, func(t *testing.T) {
				runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
					f.migrateVolumes(to, name != "static-etcd" &&
						name != "generic")
				})
			})
		}
	}
}

func (f *testSimulator) migrateVolumes(to testTopology, replaceable bool) {
	before := f.podUIDs()
	f.assertRefused(f.prepareApply(to, "plain"), "other-disks")
	assert.Check(f.t, len(f.prepareReplaceAll(to, "too-early").plan.Refusals) > 0)
	f.mustRun(f.prepareNewVolumesOnly(to, "templates"))
	f.assertPodsUnchanged(before)
	plan := f.prepareApply(to, "between").plan
	assert.Check(f.t, plan.Empty() && len(plan.Refusals) == 0 && hasPlanNote(plan, "quorate replace --all"), "%v %v", plan.Notes,
		plan.Refusals)
	c := f.prepareReplaceAll(to, "replace")
	if !replaceable {
		assert.Check(f.t, len(c.plan.Refusals) > 0 && len(c.plan.Steps) == 0)
		return
	}
	f.mustRun(c)
	f.assertVolumesConverged(to)
	f.assertOneRetainedPVCPerReplica()
	assert.Check(f.t, f.prepareReplaceAll(to, "again").plan.Empty())
}

func (f *testSimulator) assertOneRetainedPVCPerReplica() {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	retained := map[regions.ReplicaID]int{}
	for _, c := range f.clusters {
		assert.Check(f.t, len(c.stateConfigMap.MembershipChanges) == 0, "%s records membership changes: %v", c.name,
			c.stateConfigMap.MembershipChanges)
		for _, disk := range c.retainedPVCStates() {
			retained[disk.Replica]++
		}
	}
	for _, r := range f.topology.Replicas() {
		assert.Check(f.t, retained[r.ID] == 1, "%d volumes of %s are retained\n%s", retained[r.ID], r.ID, f.logTail())
	}
}

// The volume of a replica that is down is replaced without waiting, unless the previous replacement has not been verified yet.
func TestReplaceAllWithDownReplica(t *testing.T) {
	t.Parallel()
	w, fast := fiveNodeCockroach(), fiveNodeCockroach().withStorageClass("fast")
	t.Run("before the run", func(t *testing.T) {
		runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
			f.mustRun(f.prepareNewVolumesOnly(fast, "templates"))
			f.damageVolume(replicaIn("east", 0), func(v *fakePV) { v.damaged = true })
			f.mustRun(f.prepareReplaceAll(fast, "replace"))
			f.assertVolumesConverged(fast)
			f.assertOneRetainedPVCPerReplica()
		})
	})
	t.Run("after a kill", func(t *testing.T) {
		runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
			f.mustRun(f.prepareNewVolumesOnly(fast, "templates"))
			f.runAndCrashWhen(f.prepareReplaceAll(fast, "killed"), func() bool {
				return slices.ContainsFunc(f.clusters["west"].stateConfigMap.MembershipChanges,
					func(m regions.MembershipChange) bool { return m.Ended })
			})
			steps := f.prepareReplaceAll(fast, "look").plan.Steps // the soak after the first replica is still pending
			assert.Check(f.t, steps[1].Kind == planner.KindSoak && steps[1].Payload.Duration == "2m0s", "%v", steps[:2])
			f.hangReplicas("east/bank-0")
			f.assertRefused(f.prepareReplaceAll(fast, "again"), "replicas-down")
		})
	})
}

// A cluster rejects the deletion of a StatefulSet and then becomes unreachable, so the run cannot tell whether it still exists.
func TestNoPodDeletedIfStatefulSetMayStillExist(t *testing.T) {
	w := fiveNodeCockroach()
	runVolumeScenario(t, expandOffline, w, func(f *testSimulator) {
		before, c := f.podUIDs(), f.prepareRestartToExpand(w.withVolumeSize("2Gi"), "restarts")
		c.fault = func(op string, _ int) writeFault {
			if op != "orphan" {
				return noFault
			}
			f.runAfter(time.Nanosecond, func() { f.setUnreachable("west", true) })
			f.runAfter(5*time.Second, func() { f.setUnreachable("west", false) })
			return faultConflict
		}
		f.mustFailAndGetStep(c)
		f.assertPodsUnchanged(before)
	})
}

// If the StorageClass does not allow expansion, replacing the volumes makes them larger. An apply in between is not refused.
func TestLargerVolumesWithNonExpandableStorageClass(t *testing.T) {
	w := threeMemberEtcd()
	runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
		f.configureCSIDrivers(func(d *fakeCSIDriver) { d.admission.expansionDisallowed = true })
		f.assertRefused(f.prepareApply(w.withVolumeSize("2Gi"), "plain"), "cannot-grow")
		f.mustRun(f.prepareNewVolumesOnly(w.withVolumeSize("2Gi"), "templates"))
		f.mustRun(f.prepareApply(w.withVolumeSize("2Gi").withImage(etcdImageV2), "update"))
		f.mustRun(f.prepareReplaceAll(w.withVolumeSize("2Gi").withImage(etcdImageV2), "replace"))
		f.assertVolumesConverged(w.withVolumeSize("2Gi").withImage(etcdImageV2))
		f.assertOneRetainedPVCPerReplica()
	})
}

// Recreating a StatefulSet ends its release, as an update does.
func TestPVCExpansionPinsReleasedPartition(t *testing.T) {
	w := cockroachTopology(imageV1)
	runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
		before := f.podUIDs()
		f.mustRun(f.preparePartitionRelease(w, "release", false, "west"))
		f.mustRun(f.prepareApply(w.withVolumeSize("2Gi"), "grow"))
		f.assertPodsUnchanged(before)
		f.assertPartitionsReleasedIn()
		f.assertVolumesConverged(w.withVolumeSize("2Gi"))
	})
}
