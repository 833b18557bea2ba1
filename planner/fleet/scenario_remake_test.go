package fleet

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// PVCs are expanded in the available clusters, and in the other cluster once it is back.
func TestDisksGrowWithoutARegion(t *testing.T) {
	t.Parallel()
	w, large := fiveNodes(), fiveNodes().sized("2Gi")
	t.Run("silent", func(t *testing.T) {
		onDisks(t, whileMounted, w, func(f *fleet) {
			before := f.uids()
			f.do(func() { f.silence("north", true) })
			f.must(f.prepare(large, "grow"))
			assert.Equal(f.t, len(f.claimsWhere(hasGrown)), 4)
			f.returns("north", large)
			f.fitted(large)
			f.samePods(before)
		})
	})
	t.Run("evacuated", func(t *testing.T) {
		onDisks(t, whileMounted, w, func(f *fleet) {
			f.must(f.evacuate(w, "r-east", "away"))
			before := f.uids()
			f.must(f.prepare(large, "grow"))
			f.gone(large, "east")
			assert.Check(f.t, f.prepare(large, "again").plan.Empty())
			f.must(f.restore(large, "r-east", "back"))
			f.fitted(large)
			f.samePods(before)
		})
	})
	t.Run("evacuated and restored with the new size", func(t *testing.T) {
		onDisks(t, whileMounted, w, func(f *fleet) {
			f.must(f.evacuate(w, "r-east", "away"))
			f.must(f.restore(large, "r-east", "back"))
			f.fitted(large)
		})
	})
}

// A rollback reverts the image, but not the size of the PVCs or of their templates.
func TestRollbackLeavesDisksAlone(t *testing.T) {
	t.Parallel()
	w := fiveNodes()
	for name, image := range map[string]string{"after a successful run": imageTwo, "after a failed run": imageBad} {
		t.Run(name, func(t *testing.T) {
			onDisks(t, whileMounted, w, func(f *fleet) {
				both := w.at(image).sized("2Gi")
				assert.Equal(f.t, f.apply(both, "both") != nil, image == imageBad)
				remade := f.remade()
				f.must(f.rollback(both, "", "back"))
				assert.DeepEqual(f.t, f.remade(), remade)
				assert.Equal(f.t, len(f.claimsWhere(hasGrown)), 5)
				assert.Check(f.t, f.rollback(both, "", "again").plan.Empty())
				before := f.uids()
				f.must(f.prepare(w.sized("2Gi"), "size-alone"))
				f.fitted(w.sized("2Gi"))
				f.samePods(before)
			})
		})
	}
}

// The pod returns with its own volume, whether the same run or a re-run recreates the StatefulSet.
func TestAPodEndsWhileItsSetIsMissing(t *testing.T) {
	t.Parallel()
	for name, w := range map[string]wanted{"cockroachdb": fiveNodes(), "static": inFive(etcdOne), "dynamic": fiveMembers()} {
		for _, ordinals := range [][]int{{0}, {1}, {0, 1}} {
			for _, killed := range []bool{false, true} {
				t.Run(fmt.Sprint(name, ordinals, killed), func(t *testing.T) {
					onDisks(t, whileMounted, w, func(f *fleet) { f.podsEndWithoutSet(w.sized("2Gi"), ordinals, killed) })
				})
			}
		}
	}
}

func (f *fleet) podsEndWithoutSet(w wanted, ordinals []int, killed bool) {
	before, c := f.uids(), f.prepare(w, "grow")
	end := func() {
		for _, ordinal := range ordinals {
			delete(before, bankIn("west", ordinal))
			p := f.clusters["west"].pods[bankIn("west", ordinal).Pod()]
			p.remove(p, "hand")
		}
	}
	if killed {
		f.killedWhen(c, f.lacksSet)
		f.do(end)
		time.Sleep(time.Minute)
		c = f.prepare(w, "again")
	} else {
		c.fault = func(op string, _ int) fault {
			if op == "orphan" && len(f.clusters["west"].ending) == 0 && f.clusters["west"].installed["bank"] == 1 {
				f.after(time.Millisecond, end)
			}
			return fine
		}
	}
	f.must(c)
	time.Sleep(time.Minute)
	f.fitted(w)
	f.samePods(before)
	assert.Equal(f.t, len(f.claimsWhere(hasGrown)), 5)
}

// The re-run starts while the StatefulSet that the crashed run deleted still exists, as after a crash on the same machine.
func TestARunIsKilledWhileItsSetEnds(t *testing.T) {
	t.Parallel()
	w := fiveNodes()
	for _, cluster := range []string{"east", "west", "north"} {
		t.Run(cluster, func(t *testing.T) {
			onDisks(t, whileMounted, w, func(f *fleet) {
				before, large, c := f.uids(), w.sized("2Gi"), f.clusters[cluster]
				f.do(func() { c.collectorAway = true })
				f.killedWhen(f.prepare(large, "killed"), func() bool { return len(c.ending) > 0 })
				f.do(func() { f.after(time.Minute, func() { c.collectorAway = false }) })
				f.must(f.prepare(large, "again"))
				f.fitted(large)
				f.samePods(before)
			})
		})
	}
}

// The run crashes while a StatefulSet is deleted.
func TestASavedGrowthGoesOn(t *testing.T) {
	t.Parallel()
	w := fiveNodes()
	for name, test := range map[string]struct {
		to    wanted
		grows growth
		flags func(*planner.Input)
	}{
		"size":                   {w.sized("2Gi"), whileMounted, func(*planner.Input) {}},
		"size and image":         {w.sized("2Gi").at(imageTwo), whileMounted, func(*planner.Input) {}},
		"size and replica count": {sevenNodes().sized("2Gi"), whileMounted, func(*planner.Input) {}},
		"restart-to-grow":        {w.sized("2Gi"), whileDetached, restartToGrowFlag},
		"new-disks":              {w.onClass("fast"), whileMounted, newDisksFlag},
	} {
		t.Run(name, func(t *testing.T) {
			onDisks(t, test.grows, w, func(f *fleet) {
				in, c := f.flagged(test.to, "killed", test.flags)
				saved := planner.Save(c.plan, in)
				f.killedWhen(c, f.lacksSet)
				f.goOnWith(test.to, saved, "again")
				f.goOnWith(test.to, saved, "later")
				if in.NewDisks {
					f.must(f.moveAll(test.to, "replace"))
				}
				f.fitted(test.to)
			})
		})
	}
}

// The rehearsal starts with the volumes that the plan observed, and restarts replicas only if the plan allows it.
func TestAGrowthIsRehearsed(t *testing.T) {
	w := fiveNodes()
	onDisks(t, whileMounted, w, func(f *fleet) {
		for restarts, want := range map[bool]string{false: "5 3 0 []", true: "5 3 5 []"} {
			in, c := f.flagged(w.sized("2Gi"), "saved", func(in *planner.Input) { in.RestartToGrow = restarts })
			saved := planner.Save(c.plan, in)
			before, _ := Former(saved, in)
			model := New(in.Topology, Assumptions{Start: assumed.Start, Restart: time.Minute, UIDs: UIDs(saved), GrowsAtMount: restarts})
			before = model.Observe(before)
			assert.NilError(f.t, model.Bring(f.t.Context(), before, planner.Build(before)))
			_, err := model.Course(f.t.Context(), model.Observe(in), saved.Plan)
			assert.NilError(f.t, err)
			after := &fleet{Fleet: model, t: f.t}
			assert.Equal(f.t, fmt.Sprint(len(after.claimsWhere(hasGrown)), len(after.remade()), len(model.order), model.Broken()), want)
		}
	})
}

// --new-volumes-only restarts no replica. `replace --all` then gives each replica a matching volume in turn, and retains the previous
// one.
func TestDisksOfAnotherClassOrSmaller(t *testing.T) {
	t.Parallel()
	for name, w := range everyDatabase() {
		for how, to := range map[string]wanted{"class": w.onClass("fast"), "smaller": w.sized("512Mi")} {
			t.Run(name+"-"+how, func(t *testing.T) {
				onDisks(t, whileMounted, w, func(f *fleet) { f.movesTo(to, name != "static-etcd" && name != "generic") })
			})
		}
	}
}

func (f *fleet) movesTo(to wanted, replaceable bool) {
	before := f.uids()
	f.isRefused(f.prepare(to, "plain"), "other-disks")
	assert.Check(f.t, len(f.moveAll(to, "too-early").plan.Refusals) > 0)
	f.must(f.newDisks(to, "templates"))
	f.samePods(before)
	plan := f.prepare(to, "between").plan
	assert.Check(f.t, plan.Empty() && len(plan.Refusals) == 0 && noted(plan, "quorate replace --all"), "%v %v", plan.Notes, plan.Refusals)
	c := f.moveAll(to, "replace")
	if !replaceable {
		assert.Check(f.t, len(c.plan.Refusals) > 0 && len(c.plan.Steps) == 0)
		return
	}
	f.must(c)
	f.fitted(to)
	f.replacedOnce()
	assert.Check(f.t, f.moveAll(to, "again").plan.Empty())
}

func (f *fleet) replacedOnce() {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	kept := map[regions.ReplicaID]int{}
	for _, c := range f.clusters {
		assert.Check(f.t, len(c.record.Moves) == 0, "%s records membership changes: %v", c.name, c.record.Moves)
		for _, disk := range c.keptDisks() {
			kept[disk.Replica]++
		}
	}
	for _, r := range f.topology.Replicas() {
		assert.Check(f.t, kept[r.ID] == 1, "%d volumes of %s are retained\n%s", kept[r.ID], r.ID, f.tail())
	}
}

// The volume of a replica that is down is replaced without waiting, unless the previous replacement has not been verified yet.
func TestReplaceAllAndAReplicaThatIsDown(t *testing.T) {
	t.Parallel()
	w, fast := fiveNodes(), fiveNodes().onClass("fast")
	t.Run("before the run", func(t *testing.T) {
		onDisks(t, whileMounted, w, func(f *fleet) {
			f.must(f.newDisks(fast, "templates"))
			f.spoils(bankIn("east", 0), func(v *volume) { v.damaged = true })
			f.must(f.moveAll(fast, "replace"))
			f.fitted(fast)
			f.replacedOnce()
		})
	})
	t.Run("after a kill", func(t *testing.T) {
		onDisks(t, whileMounted, w, func(f *fleet) {
			f.must(f.newDisks(fast, "templates"))
			f.killedWhen(f.moveAll(fast, "killed"), func() bool {
				return slices.ContainsFunc(f.clusters["west"].record.Moves, func(m regions.Move) bool { return m.Ended })
			})
			steps := f.moveAll(fast, "look").plan.Steps // the soak after the first replica is still pending
			assert.Check(f.t, steps[1].Kind == planner.KindSoak && steps[1].Payload.Duration == "2m0s", "%v", steps[:2])
			f.hang("east/bank-0")
			f.isRefused(f.moveAll(fast, "again"), "replicas-down")
		})
	})
}

// A cluster rejects the deletion of a StatefulSet and then becomes unreachable, so the run cannot tell whether it still exists.
func TestNoPodEndsWhileItsSetMayStand(t *testing.T) {
	w := fiveNodes()
	onDisks(t, whileDetached, w, func(f *fleet) {
		before, c := f.uids(), f.restartToGrow(w.sized("2Gi"), "restarts")
		c.fault = func(op string, _ int) fault {
			if op != "orphan" {
				return fine
			}
			f.after(time.Nanosecond, func() { f.silence("west", true) })
			f.after(5*time.Second, func() { f.silence("west", false) })
			return changed
		}
		f.fails(c)
		f.samePods(before)
	})
}

// If the StorageClass does not allow expansion, replacing the volumes makes them larger. An apply in between is not refused.
func TestLargerDisksOfARigidClass(t *testing.T) {
	w := threeMembers()
	onDisks(t, whileMounted, w, func(f *fleet) {
		f.drivers(func(d *driver) { d.admission.rigid = true })
		f.isRefused(f.prepare(w.sized("2Gi"), "plain"), "cannot-grow")
		f.must(f.newDisks(w.sized("2Gi"), "templates"))
		f.must(f.prepare(w.sized("2Gi").at(etcdTwo), "update"))
		f.must(f.moveAll(w.sized("2Gi").at(etcdTwo), "replace"))
		f.fitted(w.sized("2Gi").at(etcdTwo))
		f.replacedOnce()
	})
}

// Recreating a StatefulSet ends its release, as an update does.
func TestDisksOfReleasedSetsGrow(t *testing.T) {
	w := want(imageOne)
	onDisks(t, whileMounted, w, func(f *fleet) {
		before := f.uids()
		f.must(f.release(w, "release", false, "west"))
		f.must(f.prepare(w.sized("2Gi"), "grow"))
		f.samePods(before)
		f.releasedIs()
		f.fitted(w.sized("2Gi"))
	})
}
