package simulator

import (
	"errors"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// runAndPauseAt runs a command and pauses the deployment at the first event that matches.
func (f *testSimulator) runAndPauseAt(c *preparedRun, matches func(rollout.Event) bool) error {
	f.t.Helper()
	assert.Assert(f.t, len(c.plan.Refusals) == 0, "%v", c.plan.Refusals)
	paused := false
	c.onEvent = func(e rollout.Event) {
		if !paused && matches(e) {
			paused = true
			f.pauseDeployment() // events are delivered with the simulator's mutex held
		}
		if e.Awaits == planner.AwaitResume {
			c.cancel() // do not simulate the seven-day wait
		}
	}
	err := c.executePlan()
	assert.Assert(f.t, paused, "the run ended before the pause: %v", err)
	return err
}

func matchStepEvent(t rollout.EventType, kind planner.Kind) func(rollout.Event) bool {
	return func(e rollout.Event) bool { return e.Type == t && e.Kind == string(kind) }
}

// assertStoppedByPause checks the error of a paused run, how many members were removed, and that the lock is free.
func (f *testSimulator) assertStoppedByPause(err error, removed int) {
	f.t.Helper()
	assert.Assert(f.t, errors.Is(err, rollout.ErrRemovalPaused) && errors.Is(err, rollout.ErrStopped), "%v\n%s", err, f.logTail())
	f.mutateLocked(func() {
		assert.Check(f.t, len(f.database.members)-len(f.database.members.currentMembers()) == removed, f.logTail())
		for _, c := range f.clusters {
			assert.Check(f.t, c.apiUnreachable || c.lease.holder == "", "%s is still locked", c.name)
		}
	})
}

func (f *testSimulator) clearPause() {
	f.mutateLocked(func() { f.clusters["north"].stateConfigMap.Control.Pause = nil })
}

func TestPauseStopsRemovalAndAllowsCancelling(t *testing.T) {
	cancelled := func(from, to testTopology, at rollout.EventType) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(from, "install")
			if db, slow := f.fakeDB.(*fakeCockroachDB); slow {
				f.mutateLocked(func() { db.moveDuration = time.Hour })
			}
			f.assertStoppedByPause(f.runAndPauseAt(f.prepareApply(to, "remove"), matchStepEvent(at, planner.KindDecommission)), 0)
			assert.Equal(f.t, f.anyMemberMatches(isBeingRemoved)(), at == rollout.EventStepWait)
			f.assertStoppedByPause(f.runApply(to, "re-run"), 0)
			f.mustRun(f.prepareApply(from, "cancel"))
			f.assertMembersConverged(from, 0)
			f.assertNoRestartsExcept()
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"cockroachdb before decommissioning": cancelled(sevenNodeCockroach(), fiveNodeCockroach(), rollout.EventStepStart),
		"cockroachdb while decommissioning":  cancelled(sevenNodeCockroach(), fiveNodeCockroach(), rollout.EventStepWait),
		"cockroachdb cluster": cancelled(withFourthRegion(fiveNodeCockroach(), 2), fiveNodeCockroach(),
			rollout.EventStepWait),
		"etcd":         cancelled(fiveMemberEtcd(), threeMemberEtcd(), rollout.EventStepStart),
		"etcd cluster": cancelled(withFourthRegion(threeMemberEtcd(), 2), threeMemberEtcd(), rollout.EventStepStart),
	})
}

func TestPauseStopsForcedRemoval(t *testing.T) {
	cancelled := func(w testTopology, at rollout.EventType) func(*testSimulator) {
		return func(f *testSimulator) {
			all := withFourthRegion(w, 2)
			f.mustApply(all, "install")
			if db, slow := f.fakeDB.(*fakeCockroachDB); slow {
				f.mutateLocked(func() { db.moveDuration = time.Hour })
			}
			f.mutateLocked(func() { f.setUnreachable("south", true) })
			f.assertStoppedByPause(f.runAndPauseAt(f.prepareApplyExcludingRegion(w, "r-south", "expel"), matchStepEvent(at,
				planner.KindForceRemoveMembers)), 0)
			f.mutateLocked(func() { f.setUnreachable("south", false) })
			f.mustRun(f.prepareApply(all, "cancel"))
			f.assertMembersConverged(all, 0)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"cockroachdb": cancelled(fiveNodeCockroach(), rollout.EventStepWait),
		"etcd":        cancelled(threeMemberEtcd(), rollout.EventStepStart),
		"after a kill": func(f *testSimulator) {
			all := withFourthRegion(fiveNodeCockroach(), 2)
			f.mustApply(all, "install")
			f.mutateLocked(func() { f.setUnreachable("south", true) })
			f.runAndCrashWhen(f.prepareApplyExcludingRegion(fiveNodeCockroach(), "r-south", "killed"), f.anyMemberMatches(isBeingRemoved))
			f.mutateLocked(f.pauseDeployment)
			f.assertStoppedByPause(f.prepareApplyExcludingRegion(fiveNodeCockroach(), "r-south", "re-run").executePlan(), 0)
			f.mutateLocked(func() { f.setUnreachable("south", false) })
			f.mustRun(f.prepareApply(all, "cancel"))
			f.assertMembersConverged(all, 0)
		},
	})
}

func TestPauseFinishesCurrentMember(t *testing.T) {
	replaced := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(w, "install")
			err := f.runAndPauseAt(f.prepareReplace(w, replicaIn("east", 1), "replace"), matchStepEvent(rollout.EventStepDone,
				planner.KindMarkForReplacement))
			assert.NilError(f.t, err)
			f.assertMembersConverged(w, 1)
			f.assertStoppedByPause(f.prepareReplace(w, replicaIn("west", 1), "another").executePlan(), 1)
		}
	}
	runScenarios(t, sampling.Map(t, 2, map[string]func(*testSimulator){
		"replace in cockroachdb": replaced(fiveNodeCockroach()),
		"replace in etcd":        replaced(fiveMemberEtcd()),
		"first of two etcd members": func(f *testSimulator) {
			f.mustApply(fiveMemberEtcd(), "install")
			fewer := threeMemberEtcd().withEdit(func(t *regions.Topology) { t.Spec.Rollout.Soak = "6h" })
			began := f.now()
			f.assertStoppedByPause(f.runAndPauseAt(f.prepareApply(fewer, "remove"), matchStepEvent(rollout.EventStepDone,
				planner.KindDecommission)), 1)
			assert.Assert(f.t, len(regions.PendingMembershipChanges(f.clusterStates()...)) == 0)
			assert.Assert(f.t, f.since(began) < 6*time.Hour, "the run held the lock for the whole soak")
			f.clearPause()
			f.mustApply(threeMemberEtcd(), "continue")
			f.assertMembersConverged(threeMemberEtcd(), 2)
		},
		"re-run after the removal became final": func(f *testSimulator) {
			f.mustApply(sevenNodeCockroach(), "install")
			f.runAndCrashWhen(f.prepareApply(fiveNodeCockroach(), "killed"), f.anyMemberMatches(isRemoved))
			assert.NilError(f.t, f.runAndPauseAt(f.prepareApply(fiveNodeCockroach(), "re-run"), matchStepEvent(rollout.EventStepStart,
				planner.KindDecommission)))
			f.assertMembersConverged(fiveNodeCockroach(), 2)
		},
	}))
}

// A run that adds replicas before it removes others would otherwise hold the lock while paused, and remove them after `quorate resume`.
func TestPauseStopsRunWithLaterRemoval(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(fiveNodeCockroach(), "install")
		f.mutateLocked(f.pauseDeployment)
		c := f.prepareApply(fiveNodeCockroach().withReplicas(1, 2, 2), "move")
		assert.Check(t, !slices.ContainsFunc(c.plan.Estimate.Waits,
			func(a planner.ExpectedWait) bool { return a.For == planner.AwaitResume }))
		f.assertStoppedByPause(f.runAndPauseAt(c, matchStepEvent(rollout.EventStepStart, planner.KindScale)), 0)
	})
}
