package simulator

import (
	"errors"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func withRetention(days int) func(*regions.Topology) {
	return func(t *regions.Topology) { t.Spec.Archive.RetentionDays = days }
}

// A plan shows one parameter. Before it runs, another operator changes a part of the configuration that the plan would overwrite.
func TestStalePlanKeepsAnotherOperatorsConfiguration(t *testing.T) {
	w := postgresTopology().withArchive().withParameter("100")
	planned := w.withParameter("200")
	scenarios := map[string]func(*testSimulator){}
	for change, other := range map[string]testTopology{
		"parameter": w.withParameter("150"),
		"rules":     w.withEdit(func(t *regions.Topology) { t.Spec.ClientAuthentication = []string{"hostssl all all all cert"} }),
		"retention": w.withEdit(withRetention(90)),
	} {
		for name, configure := range map[string]func(*preparedRun) *preparedRun{
			"at the prompt": func(c *preparedRun) *preparedRun { return c }, "at the step": (*preparedRun).withoutReplanning,
		} {
			scenarios[change+" "+name] = func(f *testSimulator) {
				f.installWithLeader(w)
				stale := configure(f.prepareApply(planned, "stale"))
				f.mustApply(other, "other")
				assert.Check(f.t, errors.Is(stale.executePlan(), rollout.ErrOutdated))
				assert.Equal(f.t, len(f.prepareApply(other, "compare").plan.Settings), 0)
			}
		}
		scenarios[change+" in a saved plan"] = func(f *testSimulator) {
			f.installWithLeader(w)
			c := f.prepareApply(planned, "saved")
			saved := planner.Save(c.plan, c.input)
			_, drift := planner.ReplanSaved(saved, f.observeInput(planned, "unchanged"))
			assert.Equal(f.t, len(drift), 0)
			f.mustApply(other, "other")
			_, drift = planner.ReplanSaved(saved, f.observeInput(planned, "stale"))
			assert.Check(f.t, slices.ContainsFunc(drift, func(d planner.Drift) bool { return d.Code == "setting" }), "%v", drift)
		}
		scenarios[change+" in a plan of a role that cannot query"] = func(f *testSimulator) {
			f.installWithLeader(w)
			f.forbidExec()
			rules := w.withEdit(func(t *regions.Topology) { t.Spec.ClientAuthentication = []string{"hostssl all all all reject"} })
			c := f.prepareApply(rules, "saved")
			saved := planner.Save(c.plan, c.input)
			f.clearQueryFaults()
			_, drift := planner.ReplanSaved(saved, f.observeInput(rules, "unchanged"))
			assert.Assert(f.t, len(drift) == 0, "%v", drift)
			f.mustApply(other, "other")
			_, drift = planner.ReplanSaved(saved, f.observeInput(rules, "stale"))
			assert.Check(f.t, slices.ContainsFunc(drift, func(d planner.Drift) bool { return d.Code == "setting" }), "%v", drift)
		}
	}
	scenarios["a saved plan that was applied already"] = func(f *testSimulator) {
		f.installWithLeader(w)
		c := f.prepareApply(w, "empty")
		f.mustApply(planned, "other")
		_, drift := planner.ReplanSaved(planner.Save(c.plan, c.input), f.observeInput(w, "stale"))
		assert.Check(f.t, slices.ContainsFunc(drift, func(d planner.Drift) bool { return d.Code == "setting" }), "%v", drift)
	}
	runScenarios(t, scenarios)
}

func TestLowerRetentionIsIrreversible(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := postgresTopology().withArchive()
		f.installWithLeader(w.withEdit(withRetention(30)))
		for days, isFinal := range map[int]bool{7: true, 90: false} {
			plan := f.prepareApply(w.withEdit(withRetention(days)), "plan").plan
			assert.Equal(t, plan.HasStep(func(t planner.Traits) bool { return t.Final != "" }), isFinal)
		}
	})
}

func TestPreferredLeaderMovesOnlyIfSafe(t *testing.T) {
	w := postgresTopology().withArchive()
	scenarios := map[string]func(*testSimulator){}
	for name, introduce := range map[string]func(*testSimulator){
		"the split-brain query fails": func(f *testSimulator) { f.failCommands(*f.declaredDatabase().profile.Hooks.ClusterID) },
		"archiving fails":             (*testSimulator).failArchiving,
	} {
		scenarios[name] = func(f *testSimulator) {
			f.installWithLeader(w)
			introduce(f)
			f.mustRun(f.prepareApply(w.preferringLeaderIn("r-west"), "unsafe"))
			f.readLocked(func() { assert.Equal(f.t, f.declaredDatabase().leader, east0) })
			f.clearQueryFaults()
			f.mustRun(f.prepareApply(w.preferringLeaderIn("r-west"), "safe"))
			f.readLocked(func() { assert.Equal(f.t, f.declaredDatabase().leader, west0) })
		}
	}
	runScenarios(t, scenarios)
}
