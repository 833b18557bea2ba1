package simulator

import (
	"errors"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety/ownership"
	"quorate.dev/quorate/regions"
)

func (c *preparedRun) asOwner(id string, replaces ...string) *preparedRun {
	c.work.Owner = &ownership.Claim{ID: id, Replaces: replaces}
	return c
}

func (f *testSimulator) prepareOwnerChange(w testTopology, id string) *preparedRun {
	return f.prepareWithEvidence(f.observeInput(w, id), id, planner.BuildOwnerChange)
}

func (f *testSimulator) assertOwner(w testTopology, want string) {
	f.t.Helper()
	for _, name := range regions.ClusterNames(w.buildTopology(f.t)) {
		f.readLocked(func() { assert.Check(f.t, ownership.RecordedID(f.clusters[name].stateConfigMap) == want, name) })
	}
}

func (f *testSimulator) assertWrongOwner(c *preparedRun) {
	f.t.Helper()
	err := c.executePlan()
	refused, is := errors.AsType[*rollout.CheckError](err)
	assert.Assert(f.t, is && refused.Refusals[0].Code == ownership.CodeWrongOwner, "%v", err)
}

func TestOwnerIsCheckedUnderTheLock(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := threeMemberEtcd()
		lateInstall := f.prepareApply(w, "late").asOwner("b")
		f.mustRun(f.prepareApply(w, "install").asOwner("a"))
		f.assertWrongOwner(lateInstall)
		f.assertWrongOwner(f.prepareOwnerChange(w, "claim").asOwner("b", ""))
		f.assertOwner(w, "a")

		lateDestroy := f.prepareDestroy(w, "destroy", false).asOwner("a")
		f.mustRun(f.prepareOwnerChange(w, "takeover").asOwner("b", "a"))
		f.assertWrongOwner(lateDestroy)
		f.assertOwner(w, "b")
		f.assertConverged(w)
		f.assertNoRestartsExcept()
	})
}

// A crash must not leave the installation with the destroyed deployment's owner, or with none.
func TestOwnerResumesItsInstallationAfterACrash(t *testing.T) {
	t.Parallel()
	for _, wasDestroyed := range []bool{false, true} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := threeMemberEtcd()
			if wasDestroyed {
				f.mustRun(f.prepareApply(w, "first").asOwner("a"))
				f.mustDestroy(w, "destroy", false)
			}
			crashed := f.prepareApply(w, "crashed").asOwner("b")
			crashed.fault = func(string, int) writeFault {
				for _, c := range f.clusters {
					for _, ref := range c.stateConfigMap.Inventory {
						if ref.Kind == "Service" {
							return faultCrashBeforeWrite
						}
					}
				}
				return noFault
			}
			assert.Assert(t, crashed.executePlan() != nil)
			time.Sleep(2 * defaultLeaseTTL)
			f.assertWrongOwner(f.prepareApply(w, "other").asOwner("c"))
			f.mustRun(f.prepareOwnerChange(w, "claim").asOwner("b"))
			f.readLocked(func() {
				for _, c := range f.clusters {
					assert.Check(t, c.stateConfigMap.Database.Installed != "claim")
				}
			})
			f.mustRun(f.prepareApply(w, "resumed").asOwner("b"))
			f.assertOwner(w, "b")
			f.assertConverged(w)
		})
	}
}

func TestOwnerSurvivesRecoveryAndNewRegions(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, testTopology{}, func(d *disaster) {
		d.install()
		d.mustRun(d.prepareOwnerChange(d.file, "claim").asOwner("a", ""))
		d.loseRegions("west", "north")
		d.mustRecover(confirmUnfenced(recoverRequest("west", "north")), "recover")
		d.assertOwner(d.file.withoutLostClusters("west", "north"), "a")

		grown := d.file.withReplacedClusters("west", "north")
		d.mustRun(d.prepareOwnerChange(grown, "takeover").asOwner("b", "a")) // the new clusters have no namespace yet
		d.mustApply(grown, "grow")
		d.assertOwner(grown, "b")
	})
}
