package simulator

import (
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// A paused run takes no replica down until it is resumed, even if that takes longer than any timeout. It also waits in a region that
// requires approval.
func TestRunWaitsForResumeAndApproval(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		two.edit = func(t *regions.Topology) { t.Spec.Rollout.Approve = []string{"r-north"} }
		c := f.prepareApply(two, "update")
		setPaused := func(pause bool) {
			f.mutateLocked(func() { // only one cluster records it, as if the others were unreachable
				f.clusters["north"].stateConfigMap.Control.Pause = &regions.Pause{On: pause, By: "somebody", At: f.now()}
			})
		}
		resumed, approved := false, false
		c.onEvent = func(e rollout.Event) {
			switch {
			case e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2":
				f.clock.Go(func() {
					setPaused(true)
					if f.clock.Wait(c.ctx, nil, 2*time.Hour) {
						resumed = true
						setPaused(false)
					}
				})
			case e.Type == rollout.EventStepDone && e.Step == "east/partition/bank-0":
				f.clock.Go(func() {
					if f.clock.Wait(c.ctx, nil, time.Hour) {
						approved = true
						f.approveRun([]string{"r-north"}, "update")
					}
				})
			case e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-1" && !resumed:
				t.Error("a paused run continued")
			case e.Type == rollout.EventStepDone && e.Cluster == "north" && e.Kind == "partition" && !approved:
				t.Error("a region was updated without approval")
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatalf("%s\n%s", describeRunError(err), f.logTail())
		}
		f.assertConverged(two)
		if !resumed || !approved {
			t.Errorf("resumed: %t, approved: %t", resumed, approved)
		}
	})
}

func TestApprovalCoversOnlyNamedRegion(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		two.edit = func(t *regions.Topology) { t.Spec.Rollout.Approve = []string{"r-west", "r-east"} }
		f.approveRun([]string{"r-west"}, "update")
		c := f.prepareApply(two, "update")
		waited := ""
		c.onEvent = func(e rollout.Event) {
			if e.Awaits == planner.AwaitApproval && waited == "" {
				waited = e.Cluster
				f.clock.Go(func() { f.approveRun([]string{"r-west", "r-east"}, "update") })
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		if waited != "east" {
			t.Errorf("the run waited for approval in %q", waited)
		}
	})
}

// pauseDeployment records a pause in one cluster's state ConfigMap.
func (f *testSimulator) pauseDeployment() {
	f.clusters["north"].stateConfigMap.Control.Pause = &regions.Pause{On: true, By: "somebody", At: f.now()}
}

// A pause prevents drills and evacuations from taking replicas down, even if it comes after they started.
func TestPauseStopsDrills(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testSimulator, testTopology) *preparedRun{
		"drill": func(f *testSimulator, w testTopology) *preparedRun { return f.prepareFailoverDrill(w, "drill") },
		"evacuation": func(f *testSimulator, w testTopology) *preparedRun {
			return f.prepareEvacuate(w, "r-east", "evacuation")
		},
	} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := installCockroach(f)
			c := prepare(f, w)
			f.runAfter(time.Second, f.pauseDeployment)
			if err := c.executePlan(); err == nil || len(f.clusters["east"].pods) != w.replicas["east"] {
				t.Errorf("%s: %d replicas are left, %v", name, len(f.clusters["east"].pods), err)
			}
			if refused := prepare(f, w).plan.Refusals; len(refused) == 0 || !slices.ContainsFunc(refused, func(r planner.Refusal) bool {
				return r.Code == "paused"
			}) {
				t.Errorf("%s: refused with %v", name, refused)
			}
		})
	}
}

// A drill restores its replicas even while the deployment is paused, and restoring an evacuated region needs no approval.
func TestRestoreNeedsNoResumeOrApproval(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		w.edit = func(t *regions.Topology) { t.Spec.Rollout.Approve = []string{"r-east"} }
		failOnWait := func(e rollout.Event) {
			if e.Awaits != "" {
				t.Errorf("the run waits: %+v", e)
			}
		}
		f.mustRun(f.prepareEvacuate(w, "r-east", "evacuate"))
		restore := f.prepareRestore(w, "r-east", "restore")
		restore.onEvent = failOnWait
		f.mustRun(restore)
		drill := f.prepareFailoverDrill(w, "drill")
		f.runAfter(4*time.Minute, f.pauseDeployment)
		drill.onEvent = failOnWait
		f.mustRun(drill)
		if running := len(f.clusters["east"].pods); running != w.replicas["east"] {
			t.Errorf("%d replicas were restored", running)
		}
	})
}
