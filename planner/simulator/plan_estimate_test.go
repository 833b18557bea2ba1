package simulator

import (
	"context"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
)

// A plan's estimate is close to the duration of a rehearsal, but cheaper to compute. Copying data takes no time here.
func TestEstimatedDurationMatchesRehearsal(t *testing.T) {
	t.Parallel()
	first := manyClusterInput(t, 9, imageV1)
	f := New(first.Topology, Assumptions{Start: time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC), Restart: 30 * time.Second})
	for _, c := range []struct {
		what string
		in   planner.Input
		plan func(planner.Input) *planner.Plan
	}{
		{"an installation", first, planner.Build},
		{"an upgrade", manyClusterInput(t, 9, imageV2), planner.Build},
		{"restarts", manyClusterInput(t, 9, imageV2), func(in planner.Input) *planner.Plan {
			return planner.BuildRestart(in,
				planner.Restart{})
		}},
	} {
		in := f.Observe(c.in)
		plan := c.plan(in)
		if plan.Estimate == nil {
			t.Fatalf("%s: no estimate: %v", c.what, plan.Refusals)
		}
		timing, err := f.MeasureRun(context.Background(), in, plan)
		if err != nil {
			t.Fatal(c.what, describeRunError(err))
		}
		estimate := time.Duration(plan.Estimate.Length.Seconds) * time.Second
		t.Logf("%s: %s estimated, %s rehearsed", c.what, estimate, timing.Took)
		if estimate < timing.Took*3/4 || estimate > timing.Took*5/4 {
			t.Errorf("%s takes %s, but the plan estimates %s", c.what, timing.Took, estimate)
		}
	}
}

// The estimate also holds for adding, removing and replacing members. It excludes the time to move their data.
func TestEstimatedDurationOfMembershipChanges(t *testing.T) {
	t.Parallel()
	for name, sizes := range map[string][2]testTopology{
		"etcd":        {threeMemberEtcd(), fiveMemberEtcd()},
		"cockroachdb": {fiveNodeCockroach(), sevenNodeCockroach()},
	} {
		f := New(sizes[0].buildTopology(t), Assumptions{Restart: 30 * time.Second})
		check := func(what string, in planner.Input, plan *planner.Plan) {
			timing, err := f.MeasureRun(t.Context(), in, plan)
			if err != nil || plan.Estimate == nil {
				t.Fatal(name, what, plan.Refusals, describeRunError(err))
			}
			length := plan.Estimate.Length
			estimate := time.Duration(length.Seconds) * time.Second
			t.Logf("%s, %s: %s estimated, %s rehearsed", name, what, estimate, timing.Took)
			if open := len(length.Open) > 0; estimate > timing.Took*4/3 || estimate < timing.Took*3/4 && !open ||
				!open && name == "cockroachdb" && what != "founding" {
				t.Errorf("%s, %s takes %s, but the plan estimates %s and %q", name, what, timing.Took, estimate, length.Open)
			}
		}
		for i, what := range []string{"founding", "more", "fewer"} {
			in, plan := observeAndPlan(t, f, sizes[i%2])
			check(what, in, plan)
		}
		f.LoseVolume(t.Context(), replicaIn("east", 0))
		in, _ := observeAndPlan(t, f, sizes[0])
		in, plan := f.Replace(in, replicaIn("east", 0))
		check("replace", in, plan)
	}
}
