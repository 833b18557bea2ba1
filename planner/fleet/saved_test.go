package fleet

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
)

// After a crash at any write, the saved plan is accepted again and leads to the same state.
func TestSavedCrashAtEveryWrite(t *testing.T) {
	faults := []fault{crashAfter}
	if thorough() {
		faults = append(faults, crashBefore)
	}
	eachSavedCrash(t, kinds(), 61, faults, func(world *fleet, k kind, saved *planner.Saved) {
		world.goOnWith(k.wanted, saved, "again")
		time.Sleep(time.Minute) // the plan must still be accepted later
		world.goOnWith(k.wanted, saved, "more")
	})
}

// eachSavedCrash is runCrashTests for a plan that is saved just before it runs.
func eachSavedCrash(t *testing.T, kinds []kind, distance int, faults []fault, goOn func(*fleet, kind, *planner.Saved)) {
	var saved sync.Map // the saved plan of each simulator
	begin := func(world *fleet, k kind) *command {
		in := world.input(k.wanted, "saved")
		plan := planner.Save(planner.Build(in), in)
		saved.Store(world, plan)
		return world.command(in, plan.Plan, "killed")
	}
	eachCrash(t, kinds, distance, faults, begin, func(world *fleet, k kind) {
		plan, _ := saved.LoadAndDelete(world)
		goOn(world, k, plan.(*planner.Saved))
	})
}

func goOnOnce(f *fleet, k kind, saved *planner.Saved) { f.goOnWith(k.wanted, saved, "again") }

// goOnWith runs the remaining steps of a saved plan, and fails the test on drift.
func (f *fleet) goOnWith(w wanted, saved *planner.Saved, id string) {
	f.t.Helper()
	in := f.input(w, id)
	plan, moved := planner.Continue(saved, in)
	if len(moved) > 0 {
		f.t.Fatalf("the saved plan is stale after a crash: %v\n%s", moved, f.tail())
	}
	if err := f.command(in, plan, id).execute(); err != nil {
		f.t.Fatalf("resume the saved plan as %s: %v\n%s", id, account(err), f.tail())
	}
}

// If two users apply a saved plan concurrently, one is locked out. If they do so sequentially, the second has nothing to do. No replica
// restarts twice.
func TestSavedByTwo(t *testing.T) {
	t.Parallel()
	for _, atOnce := range []bool{true, false} {
		t.Run(fmt.Sprintf("at-once-%t", atOnce), func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) { savedByTwo(f, atOnce) })
		})
	}
}

func savedByTwo(f *fleet, atOnce bool) {
	installed(f)
	two := want(imageTwo)
	in := f.input(two, "saved")
	saved := planner.Save(planner.Build(in), in)
	var runs [2]*command
	for i := range runs {
		left, moved := planner.Continue(saved, in)
		if len(moved) > 0 {
			f.t.Fatalf("moved: %v", moved)
		}
		runs[i] = f.command(in, left, fmt.Sprintf("operator-%d", i))
	}
	var errs [2]error
	var both sync.WaitGroup
	for i, run := range runs {
		both.Go(func() { errs[i] = run.execute() })
		if !atOnce {
			both.Wait()
		}
	}
	both.Wait()
	failed := 0
	for _, err := range errs {
		if err != nil {
			failed++
		}
	}
	if want := map[bool]int{true: 1, false: 0}[atOnce]; failed != want {
		f.t.Errorf("%d of two runs failed, want %d: %v, %v", failed, want, account(errs[0]), account(errs[1]))
	}
	if got, want := f.tookDown(), updateOrder(two); !slices.Equal(got, want) {
		f.t.Errorf("taken down %v, want %v", got, want)
	}
	f.goOnWith(two, saved, "later")
	f.settled(two)
}
