package simulator

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func marshalTopology(t testing.TB, topology *regions.Topology) string {
	t.Helper()
	text, err := json.Marshal(topology)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (f *testSimulator) prepareRollback(w testTopology, to, id string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	target, err := regions.FindRollbackTarget(reachableClusterStates(in), to, f.now(), load.ParseRecorded)
	if err != nil {
		f.t.Fatal(err)
	}
	previous, problems := load.Parse([]byte(target.Text), "")
	if len(problems.Errors()) > 0 {
		f.t.Fatal(problems)
	}
	in.Topology, in.Desired, in.Reapply, in.IsRollback = previous, desiredObjects(previous, f.opts), true, true
	in = f.Observe(in)
	c := f.preparePlan(in, planner.Build(in), id)
	c.work.By.Reverts = target.Reverts
	return c
}

func reachableClusterStates(in planner.Input) []regions.ClusterState {
	var out []regions.ClusterState
	for _, o := range in.Observed {
		if o.Unreachable == "" {
			out = append(out, o.State)
		}
	}
	return out
}

func hasRefusal(plan *planner.Plan, code string) bool {
	return slices.ContainsFunc(plan.Refusals, func(r planner.Refusal) bool { return r.Code == code })
}

func TestRecordedTopologyRoundTrips(t *testing.T) {
	t.Parallel()
	for _, w := range []testTopology{cockroachTopology(imageV1), etcdTopology(etcdImageV1)} {
		topology := w.buildTopology(t)
		again, problems := load.Parse([]byte(marshalTopology(t, topology)), "")
		again.Omitted = topology.Omitted // the recorded form spells out the computed values
		if len(problems.Errors()) > 0 || !reflect.DeepEqual(again, topology) {
			t.Errorf("%v\n%+v\n%+v", problems, again, topology)
		}
	}
}

// The new version fails to start. The rollback restores the previous one, starting with the stuck replica, and applying the same file
// again is refused.
func TestRollbackAfterBadImage(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, bad := cockroachTopology(imageV1), cockroachTopology(imageBroken)
		f.mustApply(one, "install")
		assertRunFailedWith(t, f.runApply(bad, "upgrade"), "west")
		rollback := f.prepareRollback(bad, "", "rollback")
		if err := rollback.executePlan(); err != nil {
			t.Fatalf("%s\n%s", describeRunError(err), f.logTail())
		}
		f.assertConverged(one)
		if got := f.disruptedReplicas(); len(got) > 2 {
			t.Errorf("taken down: %v", got)
		}
		more := bad
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		if plan := f.prepareApply(more, "scale").plan; !hasRefusal(plan, "taken-back") {
			t.Errorf("the rolled-back image is accepted with more replicas: %v", plan.Refusals)
		}
		again := f.observeInput(bad, "timer")
		if plan := planner.Build(again); !hasRefusal(plan, "taken-back") {
			t.Errorf("the rolled-back topology is accepted: %v", plan.Refusals)
		}
		again.Reapply = true
		if plan := planner.Build(again); len(plan.Refusals) > 0 {
			t.Errorf("refused despite --reapply: %v", plan.Refusals)
		}
		f.mustApply(cockroachTopology(imageV2), "mended")
	})
}

// A rollback only reverts changes that were already allowed.
func TestRollbackIgnoresWindowsAndApprovals(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two := cockroachTopology(imageV1), cockroachTopology(imageV2)
		closed := func(t *regions.Topology) {
			from := f.now().UTC().Add(10 * time.Hour)
			t.Spec.Rollout.Windows = []regions.Window{{From: from.Format("15:04"), To: from.Add(time.Minute).Format("15:04")}}
			t.Spec.Rollout.Approve = []string{"r-west", "r-east", "r-north"}
		}
		one.edit = closed
		f.mustApply(one, "install")
		f.mustApply(two, "upgrade")
		began := f.now()
		if err := f.prepareRollback(two, "", "rollback").executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		if took := f.now().Sub(began); took > 2*time.Hour || len(f.disruptedReplicas()) != 18 {
			t.Errorf("the rollback took %s, and %d replicas were taken down", took, len(f.disruptedReplicas()))
		}
	})
}

// A crashed rollback resumes towards the same target run, from any machine.
func TestRollbackResumesAfterCrash(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two, three := cockroachTopology(imageV1), cockroachTopology(imageV2), cockroachTopology(imageV3)
		f.mustApply(one, "install")
		f.mustApply(two, "second")
		f.mustApply(three, "third")
		first := f.prepareRollback(three, "", "killed")
		first.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "east/partition/bank-1" {
				_ = first.crashProcess()
			}
		}
		if err := first.executePlan(); err == nil {
			t.Fatal("the run should have been killed")
		}
		if err := f.prepareRollback(three, "", "again").executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
		if err := f.prepareRollback(three, "install", "to the first").executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(one)
	})
}

func TestRollbackOfScaleUpKeepsEarlierUpgrade(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two, more := cockroachTopology(imageV2), cockroachTopology(imageV2)
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		f.mustApply(two, "upgrade")
		f.mustApply(more, "grow")
		rollback := f.prepareRollback(more, "", "rollback")
		if sum := rollback.plan.Summary; sum.Removed != 1 || sum.Disruptive != 0 {
			t.Fatalf("%+v, refusals: %v", sum, rollback.plan.Refusals)
		}
		if err := rollback.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
		if again := f.prepareRollback(more, "", "again").plan; !again.Empty() {
			t.Errorf("a re-run rolls back further: %v %v", again.Steps, again.Refusals)
		}
	})
}

// A run takes replicas down only during its maintenance windows, and reports that it is waiting for one.
func TestUpdateRespectsMaintenanceWindows(t *testing.T) {
	t.Parallel()
	wide := sampling.Wide(t)
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		opens := f.now().UTC().Add(20 * time.Minute).Truncate(time.Minute)
		windows := []regions.Window{{From: opens.Format("15:04"), To: opens.Add(5 * time.Minute).Format("15:04")}}
		reopens := opens.Add(24 * time.Hour)
		if !wide { // polling for a day is slow
			reopens = opens.Add(30 * time.Minute)
			windows = append(windows, regions.Window{From: reopens.Format("15:04"), To: reopens.Add(time.Hour).Format("15:04")})
		}
		two.edit = func(t *regions.Topology) { t.Spec.Rollout.Windows = windows }
		c := f.prepareApply(two, "update")
		waited := false
		c.onEvent = func(e rollout.Event) {
			waited = waited || e.Awaits == planner.AwaitWindow
			if e.Type == rollout.EventStepDone && e.Kind == "partition" && !e.Time.Before(opens.Add(6*time.Minute)) &&
				e.Time.Before(reopens) {
				t.Errorf("%s ended at %s, after the window of %s", e.Step, e.Time, opens)
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatalf("%s\n%s", describeRunError(err), f.logTail())
		}
		if !waited || f.now().Before(reopens) {
			t.Errorf("the run ended at %s; waited: %t", f.now(), waited)
		}
		f.assertConverged(two)
	})
}
