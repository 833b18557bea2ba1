package fleet

import (
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func unmountingDrivers() map[string]growth {
	return map[string]growth{"at-next-mount": atNextMount, "while-detached": whileDetached}
}

// The first PVC shows that the driver cannot expand mounted volumes. The run fails there, and continues only with --restart-to-expand.
func TestRestartToGrow(t *testing.T) {
	t.Parallel()
	for driver, grows := range unmountingDrivers() {
		for name, w := range everyDatabase() {
			t.Run(driver+"-"+name, func(t *testing.T) {
				onDisks(t, grows, w, func(f *fleet) {
					before, large := f.uids(), w.sized("2Gi")
					assert.Equal(f.t, f.fails(f.prepare(large, "grow")).Kind, planner.KindGrow)
					f.isRefused(f.prepare(large, "again"), "volume-in-use")
					assert.Check(f.t, len(f.claimsWhere(wasAsked)) == 1 && len(f.remade()) == 0)
					f.samePods(before)
					f.do(func() { f.mostDown = 0 })
					f.must(f.restartToGrow(large, "restarts"))
					f.fitted(large)
					f.restartedOnce(before)
					assert.Equal(f.t, f.mostDown, 1)
				})
			})
		}
	}
}

func (f *fleet) restartedOnce(before map[regions.ReplicaID]string) {
	f.t.Helper()
	now := f.uids()
	for id, uid := range before {
		assert.Check(f.t, now[id] != uid, "%s was not restarted", id)
	}
	if f.database.initialised { // the simulator counts restarts only after initialisation
		assert.Check(f.t, len(f.tookDown()) == len(before), "%v\n%s", f.tookDown(), f.tail())
	}
}

// The update is part of the same run, or was interrupted earlier.
func TestRestartToGrowWithAnUpdate(t *testing.T) {
	t.Parallel()
	w, both := fiveNodes(), fiveNodes().at(imageTwo).sized("2Gi")
	for driver, grows := range unmountingDrivers() {
		for _, half := range []bool{false, true} {
			t.Run(fmt.Sprint(driver, "-", half), func(t *testing.T) {
				onDisks(t, grows, w, func(f *fleet) {
					if half {
						f.killedWhen(f.prepare(w.at(imageTwo), "half"), func() bool { return len(f.order) == 3 })
					}
					f.must(f.restartToGrow(both, "restarts"))
					f.fitted(both)
				})
			})
		}
	}
}

// A replica that is down because its volume is full restarts first, since no other replica may restart while it is down.
func TestRestartToGrowAFullDisk(t *testing.T) {
	t.Parallel()
	w := fiveNodes()
	for driver, grows := range unmountingDrivers() {
		for name, test := range map[string]struct {
			from, to wanted
			full     []regions.ReplicaID
		}{
			"one":                  {w, w, []regions.ReplicaID{bankIn("east", 1)}},
			"with an image update": {w, w.at(imageTwo), []regions.ReplicaID{bankIn("east", 0)}},
			"most":                 {w, w, []regions.ReplicaID{bankIn("east", 0), bankIn("east", 1), bankIn("north", 0)}},
			"members":              {threeMembers(), threeMembers(), []regions.ReplicaID{bankIn("east", 0), bankIn("north", 0)}},
		} {
			t.Run(driver+"-"+name, func(t *testing.T) {
				onDisks(t, grows, test.from, func(f *fleet) {
					f.fill(test.full...)
					f.must(f.restartToGrow(test.to.sized("2Gi"), "restarts"))
					f.fitted(test.to.sized("2Gi"))
				})
			})
		}
	}
}

// A run crashes after deleting the StatefulSet and a pod. The re-run recreates both before the volume has been detached.
func TestRestartToGrowGoesOnAtOnce(t *testing.T) {
	w := fiveNodes().sized("2Gi")
	onDisks(t, whileDetached, fiveNodes(), func(f *fleet) {
		c := f.restartToGrow(w, "killed")
		c.fault = crashPoint{"delete-pod", 1}.at(crashAfter)
		assert.Check(f.t, c.execute() != nil)
		time.Sleep(f.opts.startTime)
		f.diedHere = true
		f.must(f.restartToGrow(w, "again"))
		f.fitted(w)
	})
}

// While a replica is down for another reason, no other replica is restarted.
func TestRestartToGrowWaitsForOthers(t *testing.T) {
	w := fiveNodes()
	onDisks(t, whileDetached, w, func(f *fleet) {
		c := f.restartToGrow(w.sizedIn("west", "2Gi"), "restarts")
		f.hang("east/bank-0")
		before := f.uids()
		f.fails(c)
		f.samePods(before)
		assert.Equal(f.t, len(f.remade()), 0)
	})
}

// The expansion fails even without the pod. The StatefulSet and the pod are recreated, and no other replica is affected.
func TestASetComesBackIfItsVolumeDoesNotGrow(t *testing.T) {
	t.Parallel()
	w := fiveNodes().withDefaultTimeout()
	for _, stage := range []regions.ResizeStage{regions.ResizeFailed, regions.ResizeInfeasible, regions.ResizeInUse} {
		for _, claim := range []string{"data-bank-0", "data-bank-1"} {
			t.Run(string(stage)+"-"+claim, func(t *testing.T) {
				onDisks(t, whileDetached, w, func(f *fleet) {
					c, west := f.restartToGrow(w.sized("2Gi"), "restarts"), f.clusters["west"]
					c.fault = func(op string, _ int) fault {
						if op == "orphan" {
							west.driver.failsAt = map[string]regions.ResizeStage{claim: stage}
						}
						return fine
					}
					assert.Equal(f.t, f.fails(c).Kind, planner.KindRemount)
					time.Sleep(time.Minute)
					f.do(func() {
						s := west.sets["bank"]
						assert.Check(f.t, s != nil && s.spec.replicas == 2 && len(west.down()) == 0, f.tail())
						west.driver.failsAt = nil
					})
					time.Sleep(resizerMaxBackoff)
					f.must(f.restartToGrow(w.sized("2Gi"), "mended"))
					f.fitted(w.sized("2Gi"))
				})
			})
		}
	}
}
