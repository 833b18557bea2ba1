package fleet

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func textOf(t testing.TB, topology *regions.Topology) string {
	t.Helper()
	text, err := json.Marshal(topology)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (f *fleet) rollback(w wanted, to, id string) *command {
	f.t.Helper()
	in := f.input(w, id)
	way, err := regions.FindWayBack(states(in), to, f.now())
	if err != nil {
		f.t.Fatal(err)
	}
	former, problems := regions.Parse([]byte(way.Text), "")
	if len(problems.Errors()) > 0 {
		f.t.Fatal(problems)
	}
	in.Topology, in.Desired, in.Again, in.GoesBack = former, desired(former, f.opts), true, true
	in = f.Observe(in)
	c := f.command(in, planner.Build(in), id)
	c.work.By.TakesBack = way.Leaves
	return c
}

func states(in planner.Input) []regions.ClusterState {
	var out []regions.ClusterState
	for _, o := range in.Observed {
		if o.Unreachable == "" {
			out = append(out, o.State)
		}
	}
	return out
}

func refused(plan *planner.Plan, code string) bool {
	return slices.ContainsFunc(plan.Refusals, func(r planner.Refusal) bool { return r.Code == code })
}

func TestTopologyOnRecord(t *testing.T) {
	t.Parallel()
	for _, w := range []wanted{want(imageOne), wantEtcd(etcdOne)} {
		topology := w.topology(t)
		again, problems := regions.Parse([]byte(textOf(t, topology)), "")
		if len(problems.Errors()) > 0 || !reflect.DeepEqual(again, topology) {
			t.Errorf("%v\n%+v\n%+v", problems, again, topology)
		}
	}
}

// The new version fails to start. The rollback restores the previous one, starting with the stuck replica, and applying the same file
// again is refused.
func TestRollbackAfterABadImage(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, bad := want(imageOne), want(imageBad)
		f.mustApply(one, "install")
		stopped(t, f.apply(bad, "upgrade"), "west")
		back := f.rollback(bad, "", "rollback")
		if err := back.execute(); err != nil {
			t.Fatalf("%s\n%s", account(err), f.tail())
		}
		f.settled(one)
		if got := f.tookDown(); len(got) > 2 {
			t.Errorf("taken down: %v", got)
		}
		more := bad
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		if plan := f.prepare(more, "scale").plan; !refused(plan, "taken-back") {
			t.Errorf("the rolled-back image is accepted with more replicas: %v", plan.Refusals)
		}
		again := f.input(bad, "timer")
		if plan := planner.Build(again); !refused(plan, "taken-back") {
			t.Errorf("the rolled-back topology is accepted: %v", plan.Refusals)
		}
		again.Again = true
		if plan := planner.Build(again); len(plan.Refusals) > 0 {
			t.Errorf("refused despite --reapply: %v", plan.Refusals)
		}
		f.mustApply(want(imageTwo), "mended")
	})
}

// A rollback only reverts changes that were already allowed.
func TestRollbackAtAnyTime(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two := want(imageOne), want(imageTwo)
		closed := func(t *regions.Topology) {
			from := f.now().UTC().Add(10 * time.Hour)
			t.Spec.Rollout.Windows = []regions.Window{{From: from.Format("15:04"), To: from.Add(time.Minute).Format("15:04")}}
			t.Spec.Rollout.Approve = []string{"r-west", "r-east", "r-north"}
		}
		one.edit = closed
		f.mustApply(one, "install")
		f.mustApply(two, "upgrade")
		began := f.now()
		if err := f.rollback(two, "", "rollback").execute(); err != nil {
			t.Fatal(account(err))
		}
		if took := f.now().Sub(began); took > 2*time.Hour || len(f.tookDown()) != 18 {
			t.Errorf("the rollback took %s, and %d replicas were taken down", took, len(f.tookDown()))
		}
	})
}

// A crashed rollback resumes towards the same target run, from any machine.
func TestRollbackGoesOn(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two, three := want(imageOne), want(imageTwo), want(imageThree)
		f.mustApply(one, "install")
		f.mustApply(two, "second")
		f.mustApply(three, "third")
		first := f.rollback(three, "", "killed")
		first.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "east/partition/bank-1" {
				_ = first.crash()
			}
		}
		if err := first.execute(); err == nil {
			t.Fatal("the run should have been killed")
		}
		if err := f.rollback(three, "", "again").execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(two)
		if err := f.rollback(three, "install", "to the first").execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(one)
	})
}

func TestRollbackOfAScaleOutKeepsTheUpgrade(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two, more := want(imageTwo), want(imageTwo)
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		f.mustApply(two, "upgrade")
		f.mustApply(more, "grow")
		back := f.rollback(more, "", "rollback")
		if sum := back.plan.Summary; sum.Removed != 1 || sum.Disruptive != 0 {
			t.Fatalf("%+v, refusals: %v", sum, back.plan.Refusals)
		}
		if err := back.execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(two)
		if again := f.rollback(more, "", "again").plan; !again.Empty() {
			t.Errorf("a re-run rolls back further: %v %v", again.Steps, again.Refusals)
		}
	})
}

// A run takes replicas down only during its maintenance windows, and reports that it is waiting for one.
func TestWindowsOfARun(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		two := want(imageTwo)
		opens := f.now().UTC().Add(3 * time.Hour).Truncate(time.Minute)
		window := regions.Window{From: opens.Format("15:04"), To: opens.Add(5 * time.Minute).Format("15:04")}
		two.edit = func(t *regions.Topology) { t.Spec.Rollout.Windows = []regions.Window{window} }
		c := f.prepare(two, "update")
		waited := false
		c.on = func(e rollout.Event) {
			waited = waited || e.Awaits == rollout.AwaitsWindow
			if e.Type == rollout.EventStepDone && e.Kind == "partition" && !e.Time.Before(opens.Add(6*time.Minute)) &&
				e.Time.Before(opens.Add(24*time.Hour)) {
				t.Errorf("%s ended at %s, after the window of %s", e.Step, e.Time, opens)
			}
		}
		if err := c.execute(); err != nil {
			t.Fatalf("%s\n%s", account(err), f.tail())
		}
		if !waited || f.now().Before(opens.Add(24*time.Hour)) {
			t.Errorf("the run ended at %s; waited: %t", f.now(), waited)
		}
		f.settled(two)
	})
}
