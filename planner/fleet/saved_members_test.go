package fleet

import (
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// The saved plan can also be rehearsed from the state that it observed.
func TestSavedChangesOfMembers(t *testing.T) {
	saves := func(from, to wanted, when func(*entry) bool) func(*fleet) {
		return func(f *fleet) {
			f.mustApply(from, "install")
			in := f.input(to, "plan")
			saved := planner.Save(planner.Build(in), in)
			f.killedWhen(f.command(in, saved.Plan, "killed"), f.anyMember(when))
			f.goOnWith(to, saved, "again")
			f.regrouped(to, -1)
			rehearsesMembers(f.t, saved, in)
		}
	}
	scenarios(t, map[string]func(*fleet){
		"join":         saves(threeMembers(), fiveMembers(), isLearner),
		"remove":       saves(fiveMembers(), threeMembers(), isGone),
		"decommission": saves(sevenNodes(), fiveNodes(), isLeaving),
	})
}

// rehearsesMembers rehearses a saved plan from the state that it observed, and checks the final number of members.
func rehearsesMembers(t testing.TB, saved *planner.Saved, in planner.Input) {
	t.Helper()
	model := New(in.Topology, Assumptions{Restart: 20 * time.Second, UIDs: UIDs(saved)})
	former, _ := Former(saved, in)
	former = model.Observe(former)
	if err := model.Bring(t.Context(), former, planner.Build(former)); err != nil {
		t.Fatal(account(err))
	}
	err := model.Run(t.Context(), model.Observe(in), saved.Plan, "rehearsal", func(rollout.Event) {})
	if members := len(model.database.roll.present()); err != nil || len(model.Broken()) > 0 || members != len(in.Topology.Replicas()) {
		t.Errorf("the rehearsal ended with %d members and %v, violations %q", members, account(err), model.Broken())
	}
}
