package simulator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// runAndCrashAfterWrite crashes the run after its first write of kind op, and waits for its Leases to expire.
func (f *testSimulator) runAndCrashAfterWrite(c *preparedRun, op string) {
	f.t.Helper()
	c.fault = crashPoint{op, 1}.injectFault(faultCrashAfterWrite)
	err := c.executePlan()
	assert.Assert(f.t, c.crashed, "not killed at %s: %v, %v", op, err, c.plan.Refusals)
	time.Sleep(2 * defaultLeaseTTL)
}

// listRetainedVolumes returns the volumes that `quorate volumes` lists in the clusters of a topology.
func (f *testSimulator) listRetainedVolumes(w testTopology) (out []regions.RetainedVolume) {
	for _, state := range planner.ReachableStates(f.observeInput(w, "volumes").Observed) {
		out = append(out, regions.AllRetainedVolumes(state)...)
	}
	return out
}

// mustFailAndGetHint runs a command that must fail, and returns the next step that it prints.
func (f *testSimulator) mustFailAndGetHint(c *preparedRun) (next string) {
	f.t.Helper()
	assert.Equal(f.t, len(c.plan.Refusals), 0, "%v", c.plan.Refusals)
	err := c.executePlan()
	stopped, ok := errors.AsType[*rollout.StoppedError](err)
	assert.Assert(f.t, ok, "%s ended with %v\n%s", c.id, err, f.logTail())
	return stopped.Next
}

// addFinalizer puts a finalizer on an object, and returns the function that removes it.
func (f *testSimulator) addFinalizer(cluster, kind, name string) (remove func()) {
	c, key := f.clusters[cluster], [2]string{kind, name}
	f.mutateLocked(func() { c.finalizers = objectFinalizers{key: nil} })
	return func() {
		f.mutateLocked(func() {
			c.finalizers[key]()
			delete(c.finalizers, key)
			c.recordChange()
		})
	}
}

func (f *testSimulator) assertNoVolumes() {
	f.t.Helper()
	volumes, _ := f.countPVs()
	assert.Equal(f.t, volumes, 0, f.logTail())
}

// Wherever a replacement or a scale-down crashes, its PV is listed, a plain destroy is refused with the command that finishes the
// operation, and `destroy --delete-data` deletes the PV.
func TestRetainedVolumeAfterCrash(t *testing.T) {
	t.Parallel()
	w, id := fiveNodeCockroach(), replicaIn("east", 1)
	for _, op := range sampling.Subset(t, 2, []string{"retain", "give-up", "point-volume"}) {
		for finish, begin := range map[string]func(*testSimulator) *preparedRun{
			"quorate replace east/bank-1": func(f *testSimulator) *preparedRun {
				f.mustApply(w, "install")
				return f.prepareReplace(w, id, "killed")
			},
			"quorate apply": func(f *testSimulator) *preparedRun {
				f.mustApply(w.withReplicas(3, 2, 1), "install")
				return f.prepareApply(w, "killed")
			},
		} {
			t.Run(op+"/"+strings.Fields(finish)[1], func(t *testing.T) {
				t.Parallel()
				runSimulation(t, defaultOptions(), func(f *testSimulator) {
					f.runAndCrashAfterWrite(begin(f), op)
					listed := f.listRetainedVolumes(w)
					assert.Assert(t, len(listed) == 1 && listed[0].Unbound == (op == "point-volume"), "%+v", listed)
					refusals := f.prepareDestroy(w, "destroy", false).plan.Refusals
					assert.Assert(t, len(refusals) == 1 && refusals[0].Code == "members-moving", "%v", refusals)
					assert.Assert(t, strings.HasSuffix(refusals[0].Hint, finish), refusals[0].Hint)
					f.mustDestroy(w, "erase", true)
					f.assertNoVolumes()
				})
			})
		}
	}
}

// An unfinished scale-down cannot be finished without a quorum, so it must not block a destroy then.
func TestDestroyWithoutQuorumDuringScaleDown(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := fiveNodeCockroach()
		f.mustApply(w.withReplicas(3, 2, 1), "install")
		f.runAndCrashAfterWrite(f.prepareApply(w, "killed"), "point-volume")
		in := f.observeInput(w, "destroy")
		for _, o := range in.Observed {
			for i := range o.State.Pods {
				o.State.Pods[i].Ready = false
			}
		}
		f.mustRun(f.preparePlan(in, planner.BuildDestroy(in, false), "destroy").withoutReplanning())
		listed := f.listRetainedVolumes(w)
		assert.Assert(t, len(listed) == 1 && listed[0].Unbound, "%+v", listed)
	})
}

// Cancelling a replacement restores the reclaim policy, even if the cancellation itself crashes.
func TestCancelRestoresReclaimPolicy(t *testing.T) {
	t.Parallel()
	for _, op := range []string{"", "restore", "unannotate"} {
		t.Run("killed-at-"+op, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				w, id := fiveNodeCockroach(), replicaIn("east", 1)
				f.mustApply(w, "install")
				f.runAndCrashAfterWrite(f.prepareReplace(w, id, "killed"), "retain")
				if op != "" {
					f.runAndCrashAfterWrite(f.prepareApply(w, "cancel-killed"), op)
				}
				f.mustApply(w, "cancel")
				f.readLocked(func() {
					assert.Check(t, memberOperations{f.Simulator}.dataVolumeOf(id).reclaimPolicy == reclaimPolicyDelete &&
						f.clusters["east"].stateConfigMap.Retained == nil)
				})
				f.assertMembersConverged(w, 0)
				f.mustDestroy(w, "erase", true)
				f.assertNoVolumes()
			})
		})
	}
}

// If the PVC is deleted after the cancellation was planned, restoring the policy would destroy the data.
func TestCancelRetainsPVOfDeletedPVC(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, id := fiveNodeCockroach(), replicaIn("east", 1)
		f.mustApply(w, "install")
		f.runAndCrashAfterWrite(f.prepareReplace(w, id, "killed"), "retain")
		cancel := f.prepareApply(w, "cancel")
		f.mutateLocked(func() { f.clusters["east"].deletePVCManually(id, regions.ReclaimRetain) })
		assert.Assert(t, strings.Contains(f.mustFailAndGetHint(cancel), "quorate replace east/bank-1"))
		f.mustRun(f.prepareReplace(w, id, "finish"))
		f.assertMembersConverged(w, 1)
	})
}

// Credentials without permissions on PVs still cancel a replacement. The PV stays listed, and a later destroy deletes it.
func TestCancelWithoutVolumePermissions(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := fiveNodeCockroach()
		f.mustApply(w, "install")
		f.runAndCrashAfterWrite(f.prepareReplace(w, replicaIn("east", 1), "killed"), "retain")
		f.mutateLocked(func() { f.clusters["east"].pvAccessDenied = true })
		f.mustApply(w, "cancel")
		listed := f.listRetainedVolumes(w)
		assert.Assert(t, len(listed) == 1 && listed[0].Unverified, "%+v", listed)
		f.mutateLocked(func() { f.clusters["east"].pvAccessDenied = false })
		f.mustDestroy(w, "destroy", false)
		assert.Equal(t, len(f.listRetainedVolumes(w)), 1)
		f.assertRefused(f.prepareVolumesDelete("delete", listed[0].Name()), "disk-in-use")
		f.mustDestroy(w, "erase", true)
		f.assertNoVolumes()
	})
}

// A PV whose retained PVC was deleted manually is still listed, and `volumes delete` deletes it.
func TestPVOfDeletedRetainedPVCIsListed(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		names := f.installAndScaleDown()
		cluster, pvcName, _ := strings.Cut(names[0], "/")
		f.mutateLocked(func() { f.clusters[cluster].removePVC(pvcName); f.clusters[cluster].recordChange() })
		assert.DeepEqual(t, f.unusedVolumeNames(), names)
		f.mustRun(f.prepareVolumesDelete("delete", names...))
		volumes, _ := f.countPVs()
		assert.Equal(t, volumes, 5)
		f.readLocked(func() { assert.Check(t, f.clusters[cluster].stateConfigMap.Retained == nil) })
	})
}

// The remaining clusters record the retained PVs of a removed one, and `destroy --delete-data` names them.
func TestRetainedVolumesOfRemovedCluster(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := fiveNodeCockroach()
		f.mustApply(withFourthRegion(w, 2), "install")
		f.mustApply(w, "remove")
		removed, disputed := regions.RecordedClusterRemovals(planner.ReachableStates(f.observeInput(w, "volumes").Observed))
		assert.Assert(t, len(removed) == 1 && len(removed[0].Volumes) == 2 && removed[0].UID == "uid-south" && disputed == nil, removed)
		notes := fmt.Sprint(f.prepareDestroy(w, "erase", true).plan.Notes)
		for _, disk := range removed[0].Volumes {
			assert.Assert(t, strings.Contains(notes, disk.Volume), notes)
		}
		f.mustApply(withFourthRegion(w, 1), "back")
		removed, _ = regions.RecordedClusterRemovals(planner.ReachableStates(f.observeInput(withFourthRegion(w, 1), "volumes").Observed))
		assert.Assert(t, removed == nil && len(f.listRetainedVolumes(withFourthRegion(w, 1))) == 2)
	})
}

// No command succeeds while a finalizer holds an object that it deleted, on the first run or on a re-run.
func TestFinalizersFailDeletions(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach()
	destroy := func(data bool) func(*testSimulator, string) *preparedRun {
		return func(f *testSimulator, id string) *preparedRun { return f.prepareDestroy(w, id, data) }
	}
	apply := func(f *testSimulator, id string) *preparedRun { return f.prepareApply(w, id) }
	for name, test := range map[string]struct {
		installed           testTopology
		cluster, kind, name string
		command             func(*testSimulator, string) *preparedRun
	}{
		"destroy":                 {w, "east", "Service", "bank", destroy(false)},
		"delete-data":             {w, "east", "PersistentVolumeClaim", "data-bank-0", destroy(true)},
		"delete-data-state":       {w, "east", "ConfigMap", "quorate-bank", destroy(true)},
		"cluster-removal":         {withFourthRegion(w, 1), "south", "StatefulSet", "bank", apply},
		"cluster-removal-service": {withFourthRegion(w, 1), "south", "Service", "bank", apply},
		"cluster-removal-state":   {withFourthRegion(w, 1), "south", "ConfigMap", "quorate-bank", apply},
		"object-removed-from-overlay": {
			cockroachWithInClusterDNS(imageV1).withReplicas(2, 2, 1), "east", "Deployment",
			regions.DNSServerName("bank"), apply,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(test.installed, "install")
				remove := f.addFinalizer(test.cluster, test.kind, test.name)
				for _, id := range []string{"first", "second"} {
					assert.Assert(t, f.mustFailAndGetHint(test.command(f, id)) != "")
				}
				remove()
				f.mustRun(test.command(f, "last"))
				assert.Assert(t, test.command(f, "again").plan.Empty())
			})
		})
	}
}

// A run that crashes during a removal has not started the upgrade in the same plan, and its history shows that.
func TestHistoryOfCrashedRun(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(fiveNodeCockroach().withReplicas(3, 2, 1), "install")
		w := fiveNodeCockroach().withImage(imageV2)
		progress := func(id, killAt string) (out []string) {
			in := f.observeInput(w, id)
			c := f.preparePlan(in, planner.Build(in), id)
			if c.work.Changes = planner.IntendedChanges(in, c.plan); killAt != "" {
				f.runAndCrashAfterWrite(c, killAt)
			} else {
				f.mustRun(c)
			}
			states := planner.ReachableStates(f.observeInput(w, "history").Observed)
			runs, err := regions.KnownRuns(states, f.now())
			assert.NilError(t, err)
			regions.FillRunChanges(states, runs, load.ParseRecorded)
			run := runs[slices.IndexFunc(runs, func(r regions.KnownRun) bool { return r.ID == id })]
			for _, change := range run.Changes {
				out = append(out, fmt.Sprint(change.Kind, " ", run.Progress[change]))
			}
			return out
		}
		assert.DeepEqual(t, progress("first", "retain"), []string{"replicas started", "version planned"})
		assert.DeepEqual(t, progress("second", "apply StatefulSet"), []string{"replicas done", "version planned"})
		assert.DeepEqual(t, progress("third", ""), []string{"version done"})
	})
}

// The invariant detects a retained PV that neither a PVC nor the state ConfigMap refers to.
func TestUnlistedRetainedPVViolatesInvariant(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(fiveNodeCockroach(), "install")
		f.runAndCrashAfterWrite(f.prepareReplace(fiveNodeCockroach(), replicaIn("east", 1), "killed"), "point-volume")
		f.mutateLocked(func() {
			f.clusters["east"].stateConfigMap.MembershipChanges, f.clusters["east"].stateConfigMap.Retained = nil, nil
			checkRetainedPVsListed(f.Simulator)
			assert.Check(t, len(f.violations) == 1, f.violations)
			f.violations = nil
		})
	})
}
