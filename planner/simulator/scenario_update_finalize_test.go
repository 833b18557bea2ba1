package simulator

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

const (
	cockroachV25Image = "cockroachdb/cockroach:v25.4.1"
	cockroachV26Image = "cockroachdb/cockroach:v26.2.0"
)

// The cluster version stays at the previous release while replicas are updated, and is the new one when the run finishes.
func TestClusterVersionIsPinnedDuringUpgrade(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(cockroachV25Image), "install")
		c := f.prepareApply(cockroachTopology(cockroachV26Image), "upgrade")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Kind == string(planner.KindPartition) && f.asCockroachDB().pinnedVersion != "25.4" {
				t.Errorf("%s starts, but the data version is not pinned", e.Step)
			}
		}
		assert.NilError(t, c.executePlan())
		assert.Equal(t, f.asCockroachDB().pinnedVersion, "")
		assert.Equal(t, f.asCockroachDB().dataVersion(), "26.2")
		assert.Assert(t, f.clusters["north"].stateConfigMap.Upgrade == nil)
		assert.Assert(t, f.prepareApply(cockroachTopology(cockroachV26Image), "again").plan.Empty())
	})
}

// The upgrade can be rolled back until rollout.finalizeAfter has elapsed. The first apply after that finalizes it, or the finalize
// command does so earlier.
func TestFinalizeAfterDelaysFinalization(t *testing.T) {
	t.Parallel()
	withLateFinalize := func(image string) testTopology {
		w := cockroachTopology(image)
		w.edit = func(t *regions.Topology) { t.Spec.Rollout.FinalizeAfter = "72h" }
		return w
	}
	finalize := func(f *testSimulator) error {
		in := f.observeInput(withLateFinalize(cockroachV26Image), "finalize")
		for i := range in.Observed {
			in.Observed[i].Objects = nil // the command diffs no objects
		}
		plan := planner.BuildFinalize(in)
		assert.Equal(f.t, plan.Steps[len(plan.Steps)-1].Payload.Version, "26.2")
		return f.preparePlan(in, plan, "finalize").executePlan()
	}
	for name, test := range map[string]struct {
		after   time.Duration
		then    func(*testSimulator) error
		version string
	}{
		"an apply that comes early": {time.Hour, func(f *testSimulator) error {
			return f.runApply(withLateFinalize(cockroachV26Image),
				"early")
		}, "25.4"},
		"an apply after the finalization delay": {
			73 * time.Hour,
			func(f *testSimulator) error { return f.runApply(withLateFinalize(cockroachV26Image), "later") },
			"26.2",
		},
		"the finalize command": {time.Hour, finalize, "26.2"},
		"back to the previous version": {
			time.Hour,
			func(f *testSimulator) error { return f.runApply(withLateFinalize(cockroachV25Image), "back") }, "25.4",
		},
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(withLateFinalize(cockroachV25Image), "install")
				f.mustApply(withLateFinalize(cockroachV26Image), "upgrade")
				time.Sleep(test.after)
				assert.NilError(t, test.then(f))
				assert.Equal(t, f.asCockroachDB().dataVersion(), test.version)
				open := name == "an apply that comes early"
				assert.Equal(t, f.asCockroachDB().pinnedVersion != "", open)
				assert.Equal(t, f.clusters["east"].stateConfigMap.Upgrade != nil, open)
			})
		})
	}
}

// If the user pinned the cluster version, only the user may unpin it.
func TestExternallyPinnedVersionIsNotFinalized(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(cockroachV25Image), "install")
		f.mutateLocked(func() { f.asCockroachDB().pinnedVersion = f.asCockroachDB().dataVersion() })
		f.mustApply(cockroachTopology(cockroachV26Image), "upgrade")
		in := f.observeInput(cockroachTopology(cockroachV26Image), "finalize")
		in.DataVersion = "25.4"
		assert.Assert(t, f.preparePlan(in, planner.BuildFinalize(in), "finalize").executePlan() != nil)
		assert.Equal(t, f.asCockroachDB().pinnedVersion, "25.4")
	})
}

// If automatic finalization is disabled in the database, an apply does not finalize, but the finalize command does. The next upgrade is
// refused until then.
func TestManualFinalizeWhenAutoUpgradeIsDisabled(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(cockroachV25Image), "install")
		f.mutateLocked(func() { f.asCockroachDB().autoUpgradeOff = true })
		c := f.prepareApply(cockroachTopology(cockroachV26Image), "upgrade")
		reported := 0
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventNote && e.Step == "finalize" {
				reported++
			}
		}
		assert.NilError(t, c.executePlan())
		assert.Equal(t, reported, 1)
		assert.Equal(t, f.asCockroachDB().dataVersion(), "25.4")
		assert.Equal(t, f.asCockroachDB().pinnedVersion, "")
		assert.Assert(t, f.prepareApply(cockroachTopology(cockroachV26Image), "again").plan.Empty())

		in := f.observeInput(cockroachTopology("cockroachdb/cockroach:v26.4.0"), "next")
		in.DataVersion = "25.4"
		assert.Equal(t, planner.Build(in).Refusals[0].Code, "not-finalized")

		in = f.observeInput(cockroachTopology(cockroachV26Image), "finalize")
		assert.Assert(t, planner.BuildFinalize(in).Empty()) // the cluster version is unknown
		in.DataVersion = "25.4"
		assert.NilError(t, f.preparePlan(in, planner.BuildFinalize(in), "finalize").executePlan())
		assert.Equal(t, f.asCockroachDB().dataVersion(), "26.2")
		in.DataVersion = "26.2"
		assert.Assert(t, planner.BuildFinalize(in).Empty())
	})
}

// The run waits longer for finalization than for a replica, as long as nothing blocks it.
func TestRunWaitsForSlowFinalization(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(cockroachV25Image), "install")
		c := f.prepareApply(cockroachTopology(cockroachV26Image), "upgrade")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "finalize" {
				f.asCockroachDB().diagnosticsOff = true
				time.AfterFunc(3*time.Hour, func() { f.mutateLocked(func() { f.asCockroachDB().diagnosticsOff = false }) })
			}
		}
		assert.NilError(t, c.executePlan())
		assert.Equal(t, f.asCockroachDB().dataVersion(), "26.2")
	})
}

// After the installation, the database has as many voters as the survival goal assumes.
func TestInstallSetsReplicationFactor(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(cockroachV25Image), "install")
		assert.Equal(t, f.asCockroachDB().voters, 5)
		f.mutateLocked(func() { f.asCockroachDB().voters = 3 }) // as installed by an earlier version of quorate
		assert.Assert(t, f.prepareApply(cockroachTopology(cockroachV25Image), "idle").plan.Empty())
		f.mustApply(cockroachTopology(cockroachV26Image), "upgrade")
		assert.Equal(t, f.asCockroachDB().voters, 5)
	})
}
