package simulator

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Bootstrap, cancelling a removal, scale-down and replace all run commands that must pass --cluster-name.
func TestCommandsPassClusterNameFlag(t *testing.T) {
	withBase := func(base string) func(*testSimulator) {
		return func(f *testSimulator) {
			nodes := func(n int) testTopology {
				return adoptedCockroach(n).withAdoptedEdit(func(o *adoptedDatabase) { o.base = base })
			}
			f.mustApply(nodes(5), "install")
			f.runAndCrashWhen(f.prepareApply(nodes(4), "killed"), f.anyMemberMatches(isBeingRemoved))
			f.mustRun(f.prepareApply(nodes(5), "cancel"))
			f.mustRun(f.prepareApply(nodes(4), "scale down"))
			f.mustRun(f.prepareReplace(nodes(4), replicaIn("east", 1), "replace"))
			f.assertMembersConverged(nodes(4), 2)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"literal":          withBase("cluster-name"),
		"from a ConfigMap": withBase("cluster-name-variable"),
	})
}

func TestDecommissionSurvivesRestartOfRemainingReplica(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(sevenNodeCockroach(), "install")
		f.mutateLocked(func() { f.asCockroachDB().moveDuration = 10 * time.Minute })
		c, restarted := f.prepareApply(fiveNodeCockroach(), "scale down"), false
		c.onEvent = func(e rollout.Event) {
			if !restarted && matchStepEvent(rollout.EventStepWait, planner.KindDecommission)(e) {
				restarted = true
				f.deletePodManually("west", 0)
			}
		}
		f.mustRun(c)
		assert.Assert(t, restarted)
		f.assertMembersConverged(fiveNodeCockroach(), 2)
	})
}

// Skipping the checks lets data keep moving while a remaining replica is down for longer than rollout.timeout.
func TestDecommissionSkipsChecksOnceStarted(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(sevenNodeCockroach(), "install")
		f.mutateLocked(func() { f.asCockroachDB().moveDuration = time.Hour })
		f.runAndCrashWhen(f.prepareApply(fiveNodeCockroach(), "killed"), f.anyMemberMatches(isBeingRemoved))
		f.mutateLocked(func() { f.asCockroachDB().requiredRegion = "r-nowhere" }) // fails every check from now on
		f.mustRun(f.prepareApply(fiveNodeCockroach(), "re-run"))
		f.assertMembersConverged(fiveNodeCockroach(), 2)
	})
}

func TestCancelledDecommissionRestartsDrainedNodes(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(sevenNodeCockroach(), "install")
		f.mutateLocked(func() { f.asCockroachDB().drainHangs = true })
		f.runAndCrashWhen(f.prepareApply(fiveNodeCockroach(), "killed"), func() bool { return len(f.asCockroachDB().drained) > 0 })
		f.mutateLocked(f.pauseDeployment)
		f.mustRun(f.prepareApply(sevenNodeCockroach(), "cancel"))
		f.assertMembersConverged(sevenNodeCockroach(), 0)
		f.assertNoRestartsExcept(replicaIn("east", 2), replicaIn("north", 1))
	})
}

func TestQueriesWorkWithoutDefaultDB(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(sevenNodeCockroach(), "install")
		f.mutateLocked(func() { f.asCockroachDB().defaultDBDropped = true })
		f.mustRun(f.prepareApply(fiveNodeCockroach().withImage(imageV2), "scale down and update"))
		f.assertMembersConverged(fiveNodeCockroach().withImage(imageV2), 2)
	})
}

func TestRegionExpansionRejectsLocalityFile(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(adoptedCockroach(3), "install")
		useLocalityFile := func(o *adoptedDatabase) { o.base = "locality-file" }
		f.assertRefused(f.prepareApply(adoptedCockroach(3).withCrossClusterDNSNames().withAdoptedEdit(useLocalityFile), "spread"),
			"not-spread")
	})
}

func TestPlanNotesBlockedEvictions(t *testing.T) {
	notes := func(from, to testTopology, want bool) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(from, "install")
			assert.Equal(f.t, hasPlanNote(f.prepareApply(to, "scale down").plan, "evictions"), want)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"cockroachdb moves data": notes(sevenNodeCockroach(), fiveNodeCockroach(), true), "etcd does not": notes(fiveMemberEtcd(),
			threeMemberEtcd(), false),
	})
}

// A decommissioned replica that is restored to the topology returns with an empty volume, which is a replacement and not a repair.
func TestRevertedRemovalIsRecordedAsReplacement(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(sevenNodeCockroach(), "install")
		f.runAndCrashWhen(f.prepareApply(fiveNodeCockroach(), "killed"), f.anyMemberMatches(isRemoved))
		in := f.observeInput(sevenNodeCockroach(), "revert")
		changes := planner.IntendedChanges(in, planner.Build(in))
		assert.Assert(t, len(changes) > 0)
		for _, change := range changes {
			assert.Check(t, change.Kind == regions.ChangeReplaced && change.Where != "", "%+v", changes)
		}
	})
}
