package fleet

import (
	"context"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
)

// A plan's estimate is close to the duration of a rehearsal, but cheaper to compute. Copying data takes no time here.
func TestPlansTakeAsLongAsTheySay(t *testing.T) {
	t.Parallel()
	first := wide(t, 9, imageOne)
	f := New(first.Topology, Assumptions{Start: time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC), Restart: 30 * time.Second})
	for _, c := range []struct {
		what string
		in   planner.Input
		plan func(planner.Input) *planner.Plan
	}{
		{"an installation", first, planner.Build},
		{"an upgrade", wide(t, 9, imageTwo), planner.Build},
		{"restarts", wide(t, 9, imageTwo), func(in planner.Input) *planner.Plan { return planner.BuildRestart(in, planner.Restart{}) }},
	} {
		in := f.Observe(c.in)
		plan := c.plan(in)
		if plan.Outlook == nil {
			t.Fatalf("%s: no estimate: %v", c.what, plan.Refusals)
		}
		course, err := f.Course(context.Background(), in, plan)
		if err != nil {
			t.Fatal(c.what, account(err))
		}
		said := time.Duration(plan.Outlook.Length.Seconds) * time.Second
		t.Logf("%s: %s estimated, %s rehearsed", c.what, said, course.Took)
		if said < course.Took*3/4 || said > course.Took*5/4 {
			t.Errorf("%s takes %s, but the plan estimates %s", c.what, course.Took, said)
		}
	}
}

// The estimate also holds for adding, removing and replacing members. It excludes the time to move their data.
func TestChangesOfMembersTakeAsLongAsTheySay(t *testing.T) {
	t.Parallel()
	for name, sizes := range map[string][2]wanted{"etcd": {threeMembers(), fiveMembers()}, "cockroachdb": {fiveNodes(), sevenNodes()}} {
		f := New(sizes[0].topology(t), Assumptions{Restart: 30 * time.Second})
		check := func(what string, in planner.Input, plan *planner.Plan) {
			course, err := f.Course(t.Context(), in, plan)
			if err != nil || plan.Outlook == nil {
				t.Fatal(name, what, plan.Refusals, account(err))
			}
			length := plan.Outlook.Length
			said := time.Duration(length.Seconds) * time.Second
			t.Logf("%s, %s: %s estimated, %s rehearsed", name, what, said, course.Took)
			if open := len(length.Open) > 0; said > course.Took*4/3 || said < course.Took*3/4 && !open ||
				!open && name == "cockroachdb" && what != "founding" {
				t.Errorf("%s, %s takes %s, but the plan estimates %s and %q", name, what, course.Took, said, length.Open)
			}
		}
		for i, what := range []string{"founding", "more", "fewer"} {
			in, plan := inputOf(t, f, sizes[i%2])
			check(what, in, plan)
		}
		f.LoseDisk(t.Context(), bankIn("east", 0))
		in, _ := inputOf(t, f, sizes[0])
		in, plan := f.Replace(in, bankIn("east", 0))
		check("replace", in, plan)
	}
}
