package simulator

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// The saved plan can also be rehearsed from the state that it observed.
func TestSavedMembershipChangeResumesAfterCrash(t *testing.T) {
	saveAndCrash := func(from, to testTopology, when func(*databaseMember) bool) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(from, "install")
			in := f.observeInput(to, "plan")
			saved := planner.Save(planner.Build(in), in)
			f.runAndCrashWhen(f.preparePlan(in, saved.Plan, "killed"), f.anyMemberMatches(when))
			f.mustResumeSavedPlan(to, saved, "again")
			f.assertMembersConverged(to, -1)
			rehearseAndAssertMembers(f.t, saved, in)
		}
	}
	runScenarios(t, sampling.Map(t, 1, map[string]func(*testSimulator){
		"join":         saveAndCrash(threeMemberEtcd(), fiveMemberEtcd(), isLearner),
		"remove":       saveAndCrash(fiveMemberEtcd(), threeMemberEtcd(), isRemoved),
		"decommission": saveAndCrash(sevenNodeCockroach(), fiveNodeCockroach(), isBeingRemoved),
	}))
}

// rehearseAndAssertMembers rehearses a saved plan from the state that it observed, and checks the final number of members.
func rehearseAndAssertMembers(t testing.TB, saved *planner.SavedPlan, in planner.Input) {
	t.Helper()
	sim := New(in.Topology, Assumptions{Restart: 20 * time.Second, UIDs: ClusterUIDs(saved)})
	previous, _ := InputBeforePlan(saved, in)
	previous = sim.Observe(previous)
	if err := sim.RunSetup(t.Context(), previous, planner.Build(previous)); err != nil {
		t.Fatal(describeRunError(err))
	}
	err := sim.Run(t.Context(), sim.Observe(in), saved.Plan, "rehearsal", func(rollout.Event) {})
	if members := len(sim.database.members.currentMembers()); err != nil || len(sim.Violations()) > 0 ||
		members != len(in.Topology.Replicas()) {
		t.Errorf("the rehearsal ended with %d members and %v, violations %q", members, describeRunError(err), sim.Violations())
	}
}
