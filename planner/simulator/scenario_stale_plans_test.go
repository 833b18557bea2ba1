package simulator

import (
	"errors"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// In these tests, the deployment changes between planning and a step.

// forEachEngine runs a scenario with the whole engine, and with one that cannot build the plan again, as a Go caller may set it up.
func forEachEngine(t *testing.T, scenario func(t *testing.T, configure func(*preparedRun) *preparedRun)) {
	t.Helper()
	t.Run("replanning", func(t *testing.T) { scenario(t, func(c *preparedRun) *preparedRun { return c }) })
	t.Run("step checks only", func(t *testing.T) { scenario(t, (*preparedRun).withoutReplanning) })
}

// assertStopsHarmlessly runs an approved plan, which must fail before it takes a replica down.
func (f *testSimulator) assertStopsHarmlessly(c *preparedRun) error {
	f.t.Helper()
	assert.Assert(f.t, len(c.plan.Refusals) == 0 && !c.plan.Empty(), "%s cannot be approved: %v", c.id, c.plan.Refusals)
	before := len(f.disruptedReplicas())
	err := c.executePlan()
	assert.Assert(f.t, err != nil, "%s succeeded\n%s", c.id, f.logTail())
	assert.Equal(f.t, len(f.disruptedReplicas()), before, "%s ended with %v", c.id, err)
	return err
}

func (f *testSimulator) podCounts() (out [3]int) {
	f.readLocked(func() {
		for i, cluster := range []string{"east", "west", "north"} {
			out[i] = len(f.clusters[cluster].pods)
		}
	})
	return out
}

func TestEvacuationApprovedAfterAnotherIsRefused(t *testing.T) {
	t.Parallel()
	for _, w := range sampling.Subset(t, 1, []testTopology{cockroachTopology(imageV1), threeMemberEtcd(), genericProfileTopology()}) {
		forEachEngine(t, func(t *testing.T, configure func(*preparedRun) *preparedRun) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(w, "install")
				waiting := configure(f.prepareEvacuate(w, "r-north", "waiting"))
				f.mustRun(f.prepareEvacuate(w, "r-east", "meanwhile"))
				f.waitForReReplication() // CockroachDB is healthy again
				before := f.podCounts()
				refused, isCheck := errors.AsType[*rollout.CheckError](f.assertStopsHarmlessly(waiting))
				assert.Assert(t, waiting.skipsReplanning || isCheck && refused.Unchanged)
				assert.Equal(t, f.podCounts(), before)
				f.assertQuorum(true)
				f.mustRun(f.prepareRestore(w, "r-east", "restore"))
				f.assertConverged(w) // the refused run did not mark its region as evacuated
			})
		})
	}
}

// Either scale-down alone leaves a layout that survives the loss of any region. Together they leave three of five members in one.
func TestStaleScaleDownKeepsTheGoal(t *testing.T) {
	t.Parallel()
	forEachEngine(t, func(t *testing.T, configure func(*preparedRun) *preparedRun) {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := withoutUpdateSurvivalGoal(threeMemberEtcd())
			f.mustApply(w.withReplicas(3, 3, 3), "install")
			waiting := configure(f.prepareApply(w.withReplicas(1, 3, 3), "waiting"))
			f.mustApply(w.withReplicas(3, 3, 1), "meanwhile")
			f.observeInput(w.withReplicas(1, 3, 3), "waiting")
			assert.Assert(t, waiting.executePlan() != nil)
			pods := f.podCounts()
			assert.Assert(t, 2*slices.Max(pods[:]) < pods[0]+pods[1]+pods[2], "members per region: %v", pods)
		})
	})
}

func TestDowngradeApprovedAfterFinalizeIsRefused(t *testing.T) {
	t.Parallel()
	forEachEngine(t, func(t *testing.T, configure func(*preparedRun) *preparedRun) {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			old, next := f.upgradeWithoutFinalizing()
			waiting := configure(f.prepareApply(old, "waiting"))
			f.mustRun(f.prepareWithEvidence(f.observeInput(next, "finalize"), "finalize", planner.BuildFinalize))
			assert.ErrorIs(t, f.assertStopsHarmlessly(waiting), rollout.ErrOutdated)
			f.mustApply(next, "forward")
			f.assertConverged(next)
		})
	})
}

func (f *testSimulator) upgradeWithoutFinalizing() (old, next testTopology) {
	old, next = withRollbackWindow(fiveNodeCockroachAt(cockroachV25Image)), withRollbackWindow(fiveNodeCockroachAt(cockroachV26Image))
	f.mustApply(old, "install")
	f.mustApply(next, "upgrade")
	return old, next
}

func TestSavedPlanDoesNotGainFinalization(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		_, w := f.upgradeWithoutFinalizing()
		w = w.withEdit(func(t *regions.Topology) {
			t.Spec.Regions[0].Clusters[0].Replicas++
			t.Spec.Regions[1].Clusters[0].Replicas++
		})
		time.Sleep(71 * time.Hour)
		waiting := f.prepareApply(w, "waiting")
		saved := planner.Save(waiting.plan, waiting.input)
		_, drift := planner.ReplanSaved(saved, f.observeInput(w, "in time"))
		assert.Equal(t, len(drift), 0)

		time.Sleep(2 * time.Hour)
		_, drift = planner.ReplanSaved(saved, f.observeInput(w, "late"))
		assert.DeepEqual(t, lists.SortedUnique(lists.Map(drift, func(d planner.Drift) string { return d.Code })), []string{"irreversible"})
		assert.ErrorIs(t, f.assertStopsHarmlessly(waiting), rollout.ErrOutdated)
		assert.Equal(t, f.asCockroachDB().dataVersion(), "25.4")
	})
}

func TestPauseKeepsTheRollbackWindowOpen(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		_, w := f.upgradeWithoutFinalizing()
		f.mutateLocked(f.pauseDeployment)
		time.Sleep(100 * time.Hour)
		scheduled := f.prepareApply(w, "scheduled")
		assert.NilError(t, scheduled.executePlan())
		assert.Assert(t, slices.ContainsFunc(scheduled.plan.Held, func(d planner.DeferredStep) bool { return d.Check == "pause" }))
		assert.Equal(t, f.asCockroachDB().dataVersion(), "25.4")

		f.clearPause()
		f.mustApply(w, "resumed")
		assert.Equal(t, f.asCockroachDB().dataVersion(), "26.2")
	})
}

// A member that is cut off stays ready, so only the database's health check shows it.
func TestPlannedOutagesRepeatTheHealthCheck(t *testing.T) {
	t.Parallel()
	w, cutOff := threeMemberEtcd(), replicaIn("west", 0)
	t.Run("after the baseline of a drill", func(t *testing.T) {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(w, "install")
			drill := f.prepareWithEvidence(f.observeInput(w, "drill"), "drill", func(in planner.Input) *planner.Plan {
				return planner.BuildDrill(in, planner.Drill{
					What: "region r-north", Fault: planner.FaultStop, Replicas: replicasInRegion(in, "r-north"),
					Before: 2 * time.Minute, Duration: time.Minute,
				})
			})
			drill.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && e.Step == "before/soak" {
					f.fakeDB.isolateReplica(cutOff)
				}
			}
			assert.Assert(t, f.assertStopsHarmlessly(drill) != nil)
			assert.Equal(t, f.podCounts(), [3]int{1, 1, 1})
		})
	})
	t.Run("in a resumed evacuation", func(t *testing.T) {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mutateLocked(func() { f.asEtcd().setLeader(east0) })
			killed := f.prepareEvacuate(w, "r-north", "killed")
			f.runAndCrashWhen(killed, func() bool {
				return slices.ContainsFunc(killed.events, func(e rollout.Event) bool {
					return e.Type == rollout.EventStepDone && e.Step == "evacuated"
				})
			})
			f.mutateLocked(func() { f.fakeDB.isolateReplica(cutOff) })
			assert.Assert(t, f.assertStopsHarmlessly(f.prepareEvacuate(w, "r-north", "resumed")) != nil)
			assert.Equal(t, f.podCounts(), [3]int{1, 1, 1})
		})
	})
}

// The region is back, but its voters are not, so many ranges have three of five voters in one of the other regions.
func TestEvacuationWaitsForVotersToReturn(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.mustRun(f.prepareEvacuate(w, "r-north", "first"))
		f.waitForReReplication()
		f.mutateLocked(func() { f.asCockroachDB().stalled = true })
		f.mustRun(f.prepareRestore(w, "r-north", "restore"))
		dependent, _ := f.queryRanges()
		assert.Assert(t, dependent > 0)
		f.assertRefusedBy(f.prepareEvacuate(w, "r-west", "too early"), "voter-placement")

		f.mutateLocked(func() { f.asCockroachDB().stalled = false })
		time.Sleep(time.Hour)
		f.mustRun(f.prepareEvacuate(w, "r-west", "second"))
		f.assertQuorum(true)
	})
}

func (f *testSimulator) assertRefusedBy(c *preparedRun, check string) {
	f.t.Helper()
	assert.Assert(f.t, slices.ContainsFunc(c.plan.Refusals, func(r planner.Refusal) bool { return r.Check == check }),
		"%s is refused with %v, want check %s", c.id, c.plan.Refusals, check)
}

// The lost regions have a quorum of their own again, and the survivor does not show it.
func TestRecoveryApprovedAfterLostRegionsReturnIsRefused(t *testing.T) {
	t.Parallel()
	for _, hideQuorum := range []func(*disaster){
		func(d *disaster) { d.isolate(east0) },
		func(d *disaster) { d.denyExec(east0) },
	} {
		forEachEngine(t, func(t *testing.T, configure func(*preparedRun) *preparedRun) {
			runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
				d.install()
				endOutage := d.loseRegions(eastOnly...)
				waiting := configure(d.prepareRecovery(confirmUnfenced(recoverRequest(eastOnly...)), "waiting"))
				hideQuorum(d)
				endOutage()
				d.mustPut("north", "after the outage")
				waiting.onEvent = func(e rollout.Event) {
					if e.Type == rollout.EventStepDone {
						d.database.execDenied = nil
					}
				}
				assert.ErrorIs(t, d.assertStopsHarmlessly(waiting), rollout.ErrOutdated)
				d.denyExec()
				time.Sleep(time.Minute)
				survivor, others := d.put("east", "one"), d.put("north", "other")
				assert.Assert(t, others != nil && (survivor == nil || survivor == others), "two databases accept writes")
			})
		})
	}
}

// denyExec makes every command fail in these replicas, and only in these.
func (f *testSimulator) denyExec(ids ...regions.ReplicaID) {
	f.mutateLocked(func() {
		f.database.execDenied = map[regions.ReplicaID]bool{}
		for _, id := range ids {
			f.database.execDenied[id] = true
		}
	})
}

// The new member could never start, because the StatefulSet lacks the ordinal before it.
func TestStaleScaleUpAddsNoMember(t *testing.T) {
	t.Parallel()
	forEachEngine(t, func(t *testing.T, configure func(*preparedRun) *preparedRun) {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := withoutUpdateSurvivalGoal(threeMemberEtcd())
			f.mustApply(w.withReplicas(2, 2, 2), "install")
			waiting := configure(f.prepareApply(w.withReplicas(3, 2, 2), "waiting"))
			f.mustApply(w.withReplicas(1, 2, 2), "meanwhile")
			assert.ErrorIs(t, f.assertStopsHarmlessly(waiting), rollout.ErrOutdated)
			f.mustApply(w.withReplicas(1, 2, 2), "verify")
			f.assertMembersConverged(w.withReplicas(1, 2, 2), -1)
		})
	})
}

func TestFinalizeApprovedAfterRollbackIsRefused(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		old, next := f.upgradeWithoutFinalizing()
		waiting := f.prepareWithEvidence(f.observeInput(next, "waiting"), "waiting", planner.BuildFinalize)
		f.mustApply(old, "rollback")
		waiting.input = f.observeInput(old, "waiting") // `quorate finalize` does not compare the clusters with the topology
		assert.ErrorIs(t, f.assertStopsHarmlessly(waiting), rollout.ErrOutdated)
		assert.Equal(t, waiting.events[len(waiting.events)-1].Checks.Refusals[0].Code, planner.CodePlanChanged)
	})
}
