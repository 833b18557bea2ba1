package fleet

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

const (
	releaseOne = "cockroachdb/cockroach:v25.4.1"
	releaseTwo = "cockroachdb/cockroach:v26.2.0"
)

// The cluster version stays at the previous release while replicas are updated, and is the new one when the run finishes.
func TestDataKeepsItsVersion(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(want(releaseOne), "install")
		c := f.prepare(want(releaseTwo), "upgrade")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Kind == string(planner.KindPartition) && f.cockroachDB().kept != "25.4" {
				t.Errorf("%s starts, but the data version is not pinned", e.Step)
			}
		}
		assert.NilError(t, c.execute())
		assert.Equal(t, f.cockroachDB().kept, "")
		assert.Equal(t, f.cockroachDB().dataVersion(), "26.2")
		assert.Assert(t, f.clusters["north"].record.Upgrade == nil)
		assert.Assert(t, f.prepare(want(releaseTwo), "again").plan.Empty())
	})
}

// The upgrade can be rolled back until rollout.finalizeAfter has elapsed. The first apply after that finalizes it, or the finalize
// command does so earlier.
func TestUpgradeWaitsToBeFinalized(t *testing.T) {
	t.Parallel()
	patient := func(image string) wanted {
		w := want(image)
		w.edit = func(t *regions.Topology) { t.Spec.Rollout.FinalizeAfter = "72h" }
		return w
	}
	finalize := func(f *fleet) error {
		in := f.input(patient(releaseTwo), "finalize")
		for i := range in.Observed {
			in.Observed[i].Objects = nil // the command diffs no objects
		}
		plan := planner.BuildFinalize(in)
		assert.Equal(f.t, plan.Steps[len(plan.Steps)-1].Payload.Version, "26.2")
		return f.command(in, plan, "finalize").execute()
	}
	for name, test := range map[string]struct {
		after   time.Duration
		then    func(*fleet) error
		version string
	}{
		"an apply that comes early": {time.Hour, func(f *fleet) error { return f.apply(patient(releaseTwo), "early") }, "25.4"},
		"an apply after the finalization delay": {73 * time.Hour, func(f *fleet) error { return f.apply(patient(releaseTwo), "later") },
			"26.2"},
		"the finalize command":         {time.Hour, finalize, "26.2"},
		"back to the previous version": {time.Hour, func(f *fleet) error { return f.apply(patient(releaseOne), "back") }, "25.4"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, defaults(), func(f *fleet) {
				f.mustApply(patient(releaseOne), "install")
				f.mustApply(patient(releaseTwo), "upgrade")
				time.Sleep(test.after)
				assert.NilError(t, test.then(f))
				assert.Equal(t, f.cockroachDB().dataVersion(), test.version)
				open := name == "an apply that comes early"
				assert.Equal(t, f.cockroachDB().kept != "", open)
				assert.Equal(t, f.clusters["east"].record.Upgrade != nil, open)
			})
		})
	}
}

// If the user pinned the cluster version, only the user may unpin it.
func TestVersionKeptByOthersStays(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(want(releaseOne), "install")
		f.do(func() { f.cockroachDB().kept = f.cockroachDB().dataVersion() })
		f.mustApply(want(releaseTwo), "upgrade")
		in := f.input(want(releaseTwo), "finalize")
		in.DataVersion = "25.4"
		assert.Assert(t, f.command(in, planner.BuildFinalize(in), "finalize").execute() != nil)
		assert.Equal(t, f.cockroachDB().kept, "25.4")
	})
}

// If automatic finalization is disabled in the database, an apply does not finalize, but the finalize command does. The next upgrade is
// refused until then.
func TestFinalizedByHand(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(want(releaseOne), "install")
		f.do(func() { f.cockroachDB().byHand = true })
		c := f.prepare(want(releaseTwo), "upgrade")
		told := 0
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventNote && e.Step == "finalize" {
				told++
			}
		}
		assert.NilError(t, c.execute())
		assert.Equal(t, told, 1)
		assert.Equal(t, f.cockroachDB().dataVersion(), "25.4")
		assert.Equal(t, f.cockroachDB().kept, "")
		assert.Assert(t, f.prepare(want(releaseTwo), "again").plan.Empty())

		in := f.input(want("cockroachdb/cockroach:v26.4.0"), "next")
		in.DataVersion = "25.4"
		assert.Equal(t, planner.Build(in).Refusals[0].Code, "not-finalized")

		in = f.input(want(releaseTwo), "finalize")
		assert.Assert(t, planner.BuildFinalize(in).Empty()) // the cluster version is unknown
		in.DataVersion = "25.4"
		assert.NilError(t, f.command(in, planner.BuildFinalize(in), "finalize").execute())
		assert.Equal(t, f.cockroachDB().dataVersion(), "26.2")
		in.DataVersion = "26.2"
		assert.Assert(t, planner.BuildFinalize(in).Empty())
	})
}

// The run waits longer for finalization than for a replica, as long as nothing blocks it.
func TestFinalizationTakesLong(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(want(releaseOne), "install")
		c := f.prepare(want(releaseTwo), "upgrade")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "finalize" {
				f.cockroachDB().silent = true
				time.AfterFunc(3*time.Hour, func() { f.do(func() { f.cockroachDB().silent = false }) })
			}
		}
		assert.NilError(t, c.execute())
		assert.Equal(t, f.cockroachDB().dataVersion(), "26.2")
	})
}

// After the installation, the database has as many voters as the survival goal assumes.
func TestVotersOfANewDatabase(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(want(releaseOne), "install")
		assert.Equal(t, f.cockroachDB().voters, 5)
		f.do(func() { f.cockroachDB().voters = 3 }) // as installed by an earlier version of quorate
		assert.Assert(t, f.prepare(want(releaseOne), "idle").plan.Empty())
		f.mustApply(want(releaseTwo), "upgrade")
		assert.Equal(t, f.cockroachDB().voters, 5)
	})
}
