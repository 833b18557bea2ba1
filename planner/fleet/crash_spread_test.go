package fleet

import (
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// spreadKinds are the ways from one cluster to three regions.
func spreadKinds() []kind {
	var out []kind
	for _, name := range []string{"etcd 3 to 1+1+1", "nodes 5 to 3+3+3"} {
		w := ways()[name]
		out = append(out, kind{
			name: name, wanted: w.to, prepared: func(f *fleet) { f.adopts(w.from) }, end: func(f *fleet) { f.spreadOut(w.from, w.to) },
		})
	}
	return out
}

// After a crash at any write the same command goes on, without a journal, and no replica restarts twice.
func TestCrashWhileSpreading(t *testing.T) {
	t.Parallel()
	begin := func(f *fleet, k kind) *command { return k.begins(f, "killed") }
	eachCrash(t, spreadKinds(), 97, []fault{crashBefore, crashAfter}, begin, func(f *fleet, k kind) { f.must(k.begins(f, "again")) })
}

// So does the same saved plan.
func TestSavedCrashWhileSpreading(t *testing.T) {
	t.Parallel()
	var saved sync.Map // of a world → the plan that was saved in it
	begin := func(f *fleet, k kind) *command {
		in := f.input(k.wanted, "saved")
		plan := planner.Save(planner.Build(in), in)
		saved.Store(f, plan)
		return f.command(in, plan.Plan, "killed")
	}
	eachCrash(t, spreadKinds(), 97, []fault{crashAfter}, begin, func(f *fleet, k kind) {
		plan, _ := saved.LoadAndDelete(f)
		f.goOnWith(k.wanted, plan.(*planner.Saved), "again")
	})
}

// A saved plan is rehearsed from what it found.
func TestSavedSpreadIsRehearsed(t *testing.T) {
	both(t, func(f *fleet, w way) {
		f.adopts(w.from)
		in := f.input(w.to, "plan")
		saved := planner.Save(planner.Build(in), in)
		model := New(in.Topology, Assumptions{Restart: 20 * time.Second, UIDs: UIDs(saved)})
		former, _ := Former(saved, in)
		former = model.Observe(former)
		if err := model.Bring(f.t.Context(), former, planner.Build(former)); err != nil {
			f.t.Fatal(account(err))
		}
		err := model.Run(f.t.Context(), model.Observe(in), saved.Plan, "rehearsal", func(rollout.Event) {})
		if members := len(model.database.roll.present()); err != nil || len(model.Broken()) > 0 || members != len(in.Topology.Replicas()) {
			f.t.Errorf("it ends with %d members and %v, and breaks %q", members, account(err), model.Broken())
		}
	})
}
