package simulator

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
)

// After a crash at any write, the saved plan is accepted again and leads to the same state.
func TestSavedPlanCrashAtEveryWrite(t *testing.T) {
	faults := []writeFault{faultCrashAfterWrite}
	if isExhaustiveMode() {
		faults = append(faults, faultCrashBeforeWrite)
	}
	runSavedPlanCrashTests(t, applyCases(), 61, faults, func(sim *testSimulator, k commandCase, saved *planner.SavedPlan) {
		sim.mustResumeSavedPlan(k.target, saved, "again")
		time.Sleep(time.Minute) // the plan must still be accepted later
		sim.mustResumeSavedPlan(k.target, saved, "more")
	})
}

// runSavedPlanCrashTests is runCrashTests for a plan that is saved just before it runs.
func runSavedPlanCrashTests(t *testing.T, cases []commandCase, stride int, faults []writeFault, resume func(*testSimulator, commandCase,
	*planner.SavedPlan),
) {
	var saved sync.Map // the saved plan of each simulator
	begin := func(sim *testSimulator, k commandCase) *preparedRun {
		in := sim.observeInput(k.target, "saved")
		plan := planner.Save(planner.Build(in), in)
		saved.Store(sim, plan)
		return sim.preparePlan(in, plan.Plan, "killed")
	}
	runCrashTests(t, cases, stride, faults, begin, func(sim *testSimulator, k commandCase) {
		plan, _ := saved.LoadAndDelete(sim)
		resume(sim, k, plan.(*planner.SavedPlan))
	})
}

func resumeSavedPlanOnce(f *testSimulator, k commandCase, saved *planner.SavedPlan) {
	f.mustResumeSavedPlan(k.target, saved, "again")
}

// mustResumeSavedPlan runs the remaining steps of a saved plan, and fails the test on drift.
func (f *testSimulator) mustResumeSavedPlan(w testTopology, saved *planner.SavedPlan, id string) {
	f.t.Helper()
	in := f.observeInput(w, id)
	plan, drift := planner.ReplanSaved(saved, in)
	if len(drift) > 0 {
		f.t.Fatalf("the saved plan is stale after a crash: %v\n%s", drift, f.logTail())
	}
	if err := f.preparePlan(in, plan, id).executePlan(); err != nil {
		f.t.Fatalf("resume the saved plan as %s: %v\n%s", id, describeRunError(err), f.logTail())
	}
}

// If two users apply a saved plan concurrently, one is locked out. If they do so sequentially, the second has nothing to do. No replica
// restarts twice.
func TestSavedPlanAppliedByTwoUsers(t *testing.T) {
	t.Parallel()
	for _, concurrent := range []bool{true, false} {
		t.Run(fmt.Sprintf("at-once-%t", concurrent), func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) { applySavedPlanTwice(f, concurrent) })
		})
	}
}

func applySavedPlanTwice(f *testSimulator, concurrent bool) {
	installCockroach(f)
	two := cockroachTopology(imageV2)
	in := f.observeInput(two, "saved")
	saved := planner.Save(planner.Build(in), in)
	var runs [2]*preparedRun
	for i := range runs {
		remaining, drift := planner.ReplanSaved(saved, in)
		if len(drift) > 0 {
			f.t.Fatalf("moved: %v", drift)
		}
		runs[i] = f.preparePlan(in, remaining, fmt.Sprintf("operator-%d", i))
	}
	var errs [2]error
	var wg sync.WaitGroup
	for i, run := range runs {
		wg.Go(func() { errs[i] = run.executePlan() })
		if !concurrent {
			wg.Wait()
		}
	}
	wg.Wait()
	failed := 0
	for _, err := range errs {
		if err != nil {
			failed++
		}
	}
	if want := map[bool]int{true: 1, false: 0}[concurrent]; failed != want {
		f.t.Errorf("%d of two runs failed, want %d: %v, %v", failed, want, describeRunError(errs[0]), describeRunError(errs[1]))
	}
	if got, want := f.disruptedReplicas(), expectedUpdateOrder(two); !slices.Equal(got, want) {
		f.t.Errorf("taken down %v, want %v", got, want)
	}
	f.mustResumeSavedPlan(two, saved, "later")
	f.assertConverged(two)
}
