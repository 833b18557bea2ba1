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

// A new size reaches every PVC and every StatefulSet, and no pod restarts.
func TestDisksGrow(t *testing.T) {
	t.Parallel()
	for name, w := range everyDatabase() {
		t.Run(name, func(t *testing.T) {
			onDisks(t, whileMounted, w, func(f *fleet) {
				before, c := f.uids(), f.prepare(w.sized("2Gi"), "grow")
				assert.Equal(f.t, c.plan.Summary.Disruptive, 0)
				f.must(c)
				f.fitted(w.sized("2Gi"))
				f.samePods(before)
				remade := f.remade()
				assert.DeepEqual(f.t, remade, slices.Compact(slices.Clone(remade)))
			})
		})
	}
}

func TestDisksOfOneClusterGrow(t *testing.T) {
	w := fiveNodes()
	onDisks(t, whileMounted, w, func(f *fleet) {
		before := f.uids()
		f.must(f.prepare(w.sizedIn("east", "2Gi"), "grow"))
		f.fitted(w.sizedIn("east", "2Gi"))
		f.samePods(before)
		assert.DeepEqual(f.t, f.remade(), []string{"east/bank"})
		assert.DeepEqual(f.t, f.claimsWhere(wasAsked), []regions.ReplicaID{bankIn("east", 0), bankIn("east", 1)})
	})
}

// If the last cluster in rollout order rejects the expansion, no cluster is changed.
func TestEveryClusterIsAskedBeforeDisksGrow(t *testing.T) {
	t.Parallel()
	w := fiveNodes().with(2, 2, 2)
	for name, test := range map[string]struct {
		rules admission
		size  string
		code  string
	}{
		"class":         {admission{rigid: true}, "2Gi", "cannot-grow"},
		"quota for one": {admission{quota: 3 << 30}, "2Gi", "cannot-grow"},
		"no quota left": {admission{quota: 2 << 30}, "2Gi", "cannot-grow"},
		"smaller":       {admission{}, "512Mi", "other-disks"},
		"quota for all": {admission{quota: 4 << 30}, "2Gi", ""},
	} {
		t.Run(name, func(t *testing.T) {
			onDisks(t, whileMounted, w, func(f *fleet) {
				test.rules.cluster = f.clusters["north"]
				f.do(func() { f.clusters["north"].admission = test.rules })
				c := f.prepare(w.sized("2Gi").sizedIn("north", test.size), "grow")
				if test.code == "" {
					f.must(c)
					f.fitted(w.sized("2Gi"))
					return
				}
				f.isRefused(c, test.code)
			})
		})
	}
}

// A quota that is exhausted after planning stops the run at that PVC.
func TestAClaimThatIsRefusedStopsTheRun(t *testing.T) {
	w := fiveNodes()
	onDisks(t, whileMounted, w, func(f *fleet) {
		c := f.prepare(w.sized("2Gi"), "grow")
		f.do(func() { f.clusters["east"].admission.quota = 2 << 30 })
		failed := f.fails(c)
		assert.Check(f.t, failed.Kind == planner.KindGrow && failed.Cluster == "east", failed.ID)
		assert.Check(f.t, len(f.claimsWhere(wasAsked)) == 2 && len(f.remade()) == 0)
	})
}

// The fifth of nine expansions fails. The expanded PVCs keep their size, no StatefulSet is recreated, and a re-run resumes once the
// driver is fixed.
func TestADriverFailsForOneClaim(t *testing.T) {
	t.Parallel()
	for _, stage := range []regions.ResizeStage{regions.ResizeFailed, regions.ResizeInfeasible} {
		t.Run(string(stage), func(t *testing.T) {
			w := want(imageOne)
			onDisks(t, whileMounted, w, func(f *fleet) {
				before, east := f.uids(), f.clusters["east"].driver
				f.do(func() { east.failsAt = map[string]regions.ResizeStage{"data-bank-1": stage} })
				for _, id := range []string{"grow", "once-more"} {
					if id != "grow" && stage == regions.ResizeInfeasible {
						f.isRefused(f.prepare(w.sized("2Gi"), id), "cannot-grow")
						continue
					}
					failed := f.fails(f.prepare(w.sized("2Gi"), id))
					assert.Check(f.t, failed.Cluster == "east" && failed.Payload.Claim == "data-bank-1", failed.ID)
					assert.Check(f.t, len(f.claimsWhere(hasGrown)) == 4 && len(f.claimsWhere(wasAsked)) == 5 && len(f.remade()) == 0)
				}
				f.do(func() { east.failsAt = nil })
				if stage == regions.ResizeInfeasible {
					time.Sleep(resizerMaxBackoff) // the plan is refused until the resizer has retried
				}
				f.must(f.prepare(w.sized("2Gi"), "mended"))
				f.fitted(w.sized("2Gi"))
				f.samePods(before)
			})
		})
	}
}

func TestADriverRecoversByItself(t *testing.T) {
	w := wantEtcd(etcdOne)
	onDisks(t, whileMounted, w, func(f *fleet) {
		west := f.clusters["west"].driver
		f.do(func() {
			west.failsAt = map[string]regions.ResizeStage{"data-bank-0": regions.ResizeFailed}
			f.after(time.Minute, func() { west.failsAt = nil })
		})
		f.must(f.prepare(w.sized("2Gi"), "grow"))
		f.fitted(w.sized("2Gi"))
	})
}

// An infeasible size is lowered to a feasible one, or to the current capacity.
func TestASizeIsLoweredAfterItWasInfeasible(t *testing.T) {
	t.Parallel()
	w := wantEtcd(etcdOne)
	for _, size := range []string{"4Gi", "1Gi"} {
		t.Run(size, func(t *testing.T) {
			onDisks(t, whileMounted, w, func(f *fleet) {
				f.drivers(func(d *driver) { d.largest = 4 << 30 })
				f.fails(f.prepare(w.sized("100Gi"), "too-large"))
				f.must(f.prepare(w.sized(size), "lower"))
				if f.settled(w.sized(size)); size != "1Gi" { // a request cannot be lowered to exactly the current capacity
					f.fitted(w.sized(size))
				}
			})
		})
	}
}

// The plan suggests the actual size for the topology file. With that size, only the StatefulSets change.
func TestDisksThatWereEnlargedByHand(t *testing.T) {
	w := fiveNodes()
	onDisks(t, whileMounted, w, func(f *fleet) {
		before := f.uids()
		f.drivers(func(d *driver) {
			for _, of := range d.claims {
				d.ask(of, "3Gi")
			}
		})
		time.Sleep(2 * time.Minute)
		plan := f.prepare(w, "look").plan
		assert.Check(f.t, plan.Empty() && len(plan.Refusals) == 0 && noted(plan, "size: 3Gi"), "%v %v", plan.Notes, plan.Refusals)
		f.isRefused(f.prepare(w.sized("2Gi"), "between"), "other-disks")
		f.must(f.prepare(w.sized("3Gi"), "take-up"))
		f.fitted(w.sized("3Gi"))
		f.samePods(before)
		assert.Equal(f.t, len(f.claimsWhere(func(of *claim) bool { return of.requests != 1 })), 0)
	})
}

// New replicas start with the new size, and the PVCs of removed replicas are not expanded.
func TestDisksGrowWithOtherChanges(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		from, to        wanted
		restarts, grown int
	}{
		"image":                     {fiveNodes(), fiveNodes().at(imageTwo), 5, 5},
		"etcd image update":         {wantEtcd(etcdOne), wantEtcd(etcdTwo), 3, 3},
		"more":                      {fiveNodes(), sevenNodes(), 0, 5},
		"scale-up and image update": {fiveNodes(), sevenNodes().at(imageTwo), 5, 5},
		"fewer":                     {sevenNodes(), fiveNodes(), 0, 5},
		"more members":              {threeMembers(), fiveMembers(), 0, 3},
		"fewer members":             {fiveMembers(), threeMembers(), 0, 3},
		"moved":                     {sevenNodes(), sevenNodes().with(2, 3, 2), 0, 6},
		"region":                    {threeMembers(), threeMembers().and(addSouth), 0, 3},
		"per zone": {zoned(fiveNodes(), fiveNodes().replicas), zoned(sevenNodes(), sevenNodes().replicas).at(imageTwo),
			5, 5},
	} {
		t.Run(name, func(t *testing.T) {
			onDisks(t, whileMounted, test.from, func(f *fleet) {
				f.must(f.prepare(test.to.sized("2Gi"), "both"))
				f.fitted(test.to.sized("2Gi"))
				assert.Equal(f.t, fmt.Sprint(len(f.tookDown()), len(f.claimsWhere(wasAsked))), fmt.Sprint(test.restarts, test.grown))
			})
		})
	}
}

// An interrupted or failed update is finished before its StatefulSet is recreated.
func TestDisksGrowAfterHalfAnUpdate(t *testing.T) {
	t.Parallel()
	w := fiveNodes()
	for name, half := range map[string]func(*fleet){
		"killed": func(f *fleet) {
			f.killedWhen(f.prepare(w.at(imageTwo), "half"), func() bool { return len(f.order) == 3 })
		},
		"failed": func(f *fleet) { f.fails(f.prepare(w.at(imageBad), "half")) },
	} {
		t.Run(name, func(t *testing.T) {
			onDisks(t, whileMounted, w, func(f *fleet) {
				half(f)
				f.must(f.prepare(w.at(imageTwo).sized("2Gi"), "both"))
				f.fitted(w.at(imageTwo).sized("2Gi"))
				assert.Equal(f.t, len(f.tookDown()), 5)
			})
		})
	}
}

// fill fills the replicas' volumes, so that their processes crash.
func (f *fleet) fill(ids ...regions.ReplicaID) {
	f.do(func() {
		f.lastForeignChange = f.now()
		for _, id := range ids {
			f.diskOf(id).full = true
			f.clusters[id.Cluster].pods[id.Pod()].fail(crashLoop)
		}
	})
	time.Sleep(20 * time.Minute)
}

// Replicas that are down because their volumes are full do not block the expansion, even without quorum.
func TestFullDisksGrow(t *testing.T) {
	t.Parallel()
	one, most := []regions.ReplicaID{bankIn("north", 0)}, []regions.ReplicaID{bankIn("north", 0), bankIn("east", 0), bankIn("west", 0)}
	for name, w := range map[string]wanted{"cockroachdb": fiveNodes(), "static": wantEtcd(etcdOne), "dynamic": threeMembers()} {
		for _, full := range [][]regions.ReplicaID{one, most} {
			t.Run(fmt.Sprint(name, "-", len(full)), func(t *testing.T) {
				onDisks(t, whileMounted, w, func(f *fleet) {
					f.fill(full...)
					f.must(f.prepare(w.sized("2Gi"), "grow"))
					time.Sleep(6 * time.Minute) // longer than the kubelet's maximum restart backoff
					f.fitted(w.sized("2Gi"))
					f.undisturbed()
				})
			})
		}
	}
}
