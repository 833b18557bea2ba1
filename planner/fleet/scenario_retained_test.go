package fleet

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// killAt crashes the run after its first write of kind op, and waits for its Leases to expire.
func (f *fleet) killAt(c *command, op string) {
	f.t.Helper()
	c.fault = crashPoint{op, 1}.at(crashAfter)
	err := c.execute()
	assert.Assert(f.t, c.dead, "not killed at %s: %v, %v", op, err, c.plan.Refusals)
	time.Sleep(2 * leaseTTL)
}

// retained returns the volumes that `quorate volumes` lists in the clusters of a topology.
func (f *fleet) retained(w wanted) (out []regions.KeptDisk) {
	for _, state := range planner.States(f.input(w, "volumes").Observed) {
		out = append(out, regions.AllRetained(state)...)
	}
	return out
}

// failsWith runs a command that must fail, and returns the next step that it prints.
func (f *fleet) failsWith(c *command) (next string) {
	f.t.Helper()
	assert.Equal(f.t, len(c.plan.Refusals), 0, "%v", c.plan.Refusals)
	err := c.execute()
	stopped, ok := errors.AsType[*rollout.Stopped](err)
	assert.Assert(f.t, ok, "%s ended with %v\n%s", c.id, err, f.tail())
	return stopped.Next
}

// addFinalizer puts a finalizer on an object, and returns the function that removes it.
func (f *fleet) addFinalizer(cluster, kind, name string) (remove func()) {
	c, key := f.clusters[cluster], [2]string{kind, name}
	f.do(func() { c.finalizers = finalizers{key: nil} })
	return func() {
		f.do(func() {
			c.finalizers[key]()
			delete(c.finalizers, key)
			c.touch()
		})
	}
}

func (f *fleet) assertNoVolumes() {
	f.t.Helper()
	volumes, _ := f.disks()
	assert.Equal(f.t, volumes, 0, f.tail())
}

// Wherever a replacement or a scale-down crashes, its PV is listed, a plain destroy is refused with the command that finishes the
// operation, and `destroy --delete-data` deletes the PV.
func TestRetainedVolumeAfterKill(t *testing.T) {
	t.Parallel()
	w, id := fiveNodes(), bankIn("east", 1)
	for _, op := range []string{"retain", "give-up", "point-volume"} {
		for finish, begin := range map[string]func(*fleet) *command{
			"quorate replace east/bank-1": func(f *fleet) *command { f.mustApply(w, "install"); return f.replace(w, id, "killed") },
			"quorate apply": func(f *fleet) *command {
				f.mustApply(w.with(3, 2, 1), "install")
				return f.prepare(w, "killed")
			},
		} {
			t.Run(op+"/"+strings.Fields(finish)[1], func(t *testing.T) {
				t.Parallel()
				simulate(t, defaults(), func(f *fleet) {
					f.killAt(begin(f), op)
					listed := f.retained(w)
					assert.Assert(t, len(listed) == 1 && listed[0].Unbound == (op == "point-volume"), "%+v", listed)
					refusals := f.destroy(w, "destroy", false).plan.Refusals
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
	simulate(t, defaults(), func(f *fleet) {
		w := fiveNodes()
		f.mustApply(w.with(3, 2, 1), "install")
		f.killAt(f.prepare(w, "killed"), "point-volume")
		in := f.input(w, "destroy")
		for _, o := range in.Observed {
			for i := range o.State.Pods {
				o.State.Pods[i].Ready = false
			}
		}
		f.must(f.command(in, planner.BuildDestroy(in, false), "destroy"))
		listed := f.retained(w)
		assert.Assert(t, len(listed) == 1 && listed[0].Unbound, "%+v", listed)
	})
}

// Cancelling a replacement restores the reclaim policy, even if the cancellation itself crashes.
func TestCancelRestoresReclaimPolicy(t *testing.T) {
	t.Parallel()
	for _, op := range []string{"", "restore", "unannotate"} {
		t.Run("killed-at-"+op, func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				w, id := fiveNodes(), bankIn("east", 1)
				f.mustApply(w, "install")
				f.killAt(f.replace(w, id, "killed"), "retain")
				if op != "" {
					f.killAt(f.prepare(w, "cancel-killed"), op)
				}
				f.mustApply(w, "cancel")
				f.look(func() {
					assert.Check(t, crew{f.Fleet}.diskOf(id).reclaim == reclaimDelete && f.clusters["east"].record.Retained == nil)
				})
				f.regrouped(w, 0)
				f.mustDestroy(w, "erase", true)
				f.assertNoVolumes()
			})
		})
	}
}

// If the PVC is deleted after the cancellation was planned, restoring the policy would destroy the data.
func TestCancelKeepsVolumeOfDeletedClaim(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w, id := fiveNodes(), bankIn("east", 1)
		f.mustApply(w, "install")
		f.killAt(f.replace(w, id, "killed"), "retain")
		cancel := f.prepare(w, "cancel")
		f.do(func() { f.clusters["east"].deleteClaim(id, regions.Retain) })
		assert.Assert(t, strings.Contains(f.failsWith(cancel), "quorate replace east/bank-1"))
		f.must(f.replace(w, id, "finish"))
		f.regrouped(w, 1)
	})
}

// Credentials without permissions on PVs still cancel a replacement. The PV stays listed, and a later destroy deletes it.
func TestCancelWithoutVolumePermissions(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := fiveNodes()
		f.mustApply(w, "install")
		f.killAt(f.replace(w, bankIn("east", 1), "killed"), "retain")
		f.do(func() { f.clusters["east"].volumesDenied = true })
		f.mustApply(w, "cancel")
		listed := f.retained(w)
		assert.Assert(t, len(listed) == 1 && listed[0].Unverified, "%+v", listed)
		f.do(func() { f.clusters["east"].volumesDenied = false })
		f.mustDestroy(w, "destroy", false)
		assert.Equal(t, len(f.retained(w)), 1)
		f.isRefused(f.discards("delete", listed[0].Name()), "disk-in-use")
		f.mustDestroy(w, "erase", true)
		f.assertNoVolumes()
	})
}

// A PV whose retained PVC was deleted manually is still listed, and `volumes delete` deletes it.
func TestVolumeOfDeletedKeptClaim(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		names := f.shrunk()
		cluster, claim, _ := strings.Cut(names[0], "/")
		f.do(func() { f.clusters[cluster].eraseClaim(claim); f.clusters[cluster].touch() })
		assert.DeepEqual(t, f.aside(), names)
		f.must(f.discards("delete", names...))
		volumes, _ := f.disks()
		assert.Equal(t, volumes, 5)
		f.look(func() { assert.Check(t, f.clusters[cluster].record.Retained == nil) })
	})
}

// The remaining clusters record the retained PVs of a removed one, and `destroy --delete-data` names them.
func TestRetainedVolumesOfRemovedCluster(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w := fiveNodes()
		f.mustApply(withSouth(w, 2), "install")
		f.mustApply(w, "remove")
		removed, disputed := regions.RemovedClustersOf(planner.States(f.input(w, "volumes").Observed))
		assert.Assert(t, len(removed) == 1 && len(removed[0].Volumes) == 2 && removed[0].UID == "uid-south" && disputed == nil, removed)
		notes := fmt.Sprint(f.destroy(w, "erase", true).plan.Notes)
		for _, disk := range removed[0].Volumes {
			assert.Assert(t, strings.Contains(notes, disk.Volume), notes)
		}
		f.mustApply(withSouth(w, 1), "back")
		removed, _ = regions.RemovedClustersOf(planner.States(f.input(withSouth(w, 1), "volumes").Observed))
		assert.Assert(t, removed == nil && len(f.retained(withSouth(w, 1))) == 2)
	})
}

// No command succeeds while a finalizer holds an object that it deleted, on the first run or on a re-run.
func TestFinalizersFailDeletions(t *testing.T) {
	t.Parallel()
	w := fiveNodes()
	destroy := func(data bool) func(*fleet, string) *command {
		return func(f *fleet, id string) *command { return f.destroy(w, id, data) }
	}
	apply := func(f *fleet, id string) *command { return f.prepare(w, id) }
	for name, test := range map[string]struct {
		installed           wanted
		cluster, kind, name string
		command             func(*fleet, string) *command
	}{
		"destroy":                     {w, "east", "Service", "bank", destroy(false)},
		"delete-data":                 {w, "east", "PersistentVolumeClaim", "data-bank-0", destroy(true)},
		"delete-data-state":           {w, "east", "ConfigMap", "quorate-bank", destroy(true)},
		"cluster-removal":             {withSouth(w, 1), "south", "StatefulSet", "bank", apply},
		"cluster-removal-service":     {withSouth(w, 1), "south", "Service", "bank", apply},
		"cluster-removal-state":       {withSouth(w, 1), "south", "ConfigMap", "quorate-bank", apply},
		"object-removed-from-overlay": {wantInside(imageOne).with(2, 2, 1), "east", "Deployment", regions.NameServerName("bank"), apply},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				f.mustApply(test.installed, "install")
				remove := f.addFinalizer(test.cluster, test.kind, test.name)
				for _, id := range []string{"first", "second"} {
					assert.Assert(t, f.failsWith(test.command(f, id)) != "")
				}
				remove()
				f.must(test.command(f, "last"))
				assert.Assert(t, test.command(f, "again").plan.Empty())
			})
		})
	}
}

// A run that crashes during a removal has not started the upgrade in the same plan, and its history shows that.
func TestHistoryOfKilledRun(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(fiveNodes().with(3, 2, 1), "install")
		w := fiveNodes().at(imageTwo)
		progress := func(id, killAt string) (out []string) {
			in := f.input(w, id)
			c := f.command(in, planner.Build(in), id)
			if c.work.Changes = planner.WhatChanges(in, c.plan); killAt != "" {
				f.killAt(c, killAt)
			} else {
				f.must(c)
			}
			states := planner.States(f.input(w, "history").Observed)
			runs, err := regions.KnownRuns(states, f.now())
			assert.NilError(t, err)
			regions.Recall(states, runs)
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
func TestInvisibleVolumeIsNoticed(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(fiveNodes(), "install")
		f.killAt(f.replace(fiveNodes(), bankIn("east", 1), "killed"), "point-volume")
		f.do(func() {
			f.clusters["east"].record.Moves, f.clusters["east"].record.Retained = nil, nil
			checkRetainedVisible(f.Fleet)
			assert.Check(t, len(f.violations) == 1, f.violations)
			f.violations = nil
		})
	})
}
