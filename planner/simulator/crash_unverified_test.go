package simulator

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// A run that crashes between its last change and the following health check leaves an "unverified" marker. The next plan contains only
// that check and its soak, and the plan after that is empty.
func TestSkippedHealthCheckRunsAfterCrash(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachTopology(imageV1), "install")
		bigger := cockroachTopology(imageV1)
		bigger.replicas = map[string]int{"east": 3, "west": 3, "north": 4}
		c := f.prepareApply(bigger, "killed")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && strings.HasSuffix(e.Step, "north/scale/bank-3/gate") {
				_ = c.crashProcess()
			}
		}
		if err := c.executePlan(); err == nil || !c.crashed {
			t.Fatalf("the run was not killed before its last health gate: %v\n%s", err, f.logTail())
		}
		time.Sleep(time.Minute)
		next := f.prepareApply(bigger, "next")
		if n := len(next.plan.Steps); n != 2 || next.plan.Steps[0].Kind != planner.KindHealthCheck ||
			next.plan.Steps[1].Kind != planner.KindSoak {
			t.Fatalf("the next plan does not check database health: %v", next.plan.Steps)
		}
		if err := next.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(bigger)
	})
}

// A run that crashes before a new replica is ready leaves the marker, even without a health check or soak. The next plan waits for that
// replica and clears the marker.
func TestUnverifiedReplicaIsAwaitedAfterCrash(t *testing.T) {
	t.Parallel()
	for _, hasHealthCheck := range []bool{true, false} {
		t.Run(fmt.Sprintf("gate-%t", hasHealthCheck), func(t *testing.T) {
			t.Parallel()
			opts := defaultOptions()
			opts.fixedDelays = true // no pod becomes ready before the crashed run has returned
			runSimulation(t, opts, func(f *testSimulator) { crashDuringScaleUpAndResume(f, hasHealthCheck) })
		})
	}
}

func crashDuringScaleUpAndResume(f *testSimulator, hasHealthCheck bool) {
	one, bigger := cockroachTopology(imageV1), cockroachTopology(imageV1)
	bigger.replicas = map[string]int{"east": 3, "west": 3, "north": 4}
	if !hasHealthCheck {
		one, bigger = withoutHealthChecks(one), withoutHealthChecks(bigger)
	}
	f.mustApply(one, "install")
	c := f.prepareApply(bigger, "killed")
	c.fault = func(op string, _ int) writeFault {
		if op == "set-rollout" {
			return faultCrashAfterWrite
		}
		return noFault
	}
	if err := c.executePlan(); err == nil || !c.crashed {
		f.t.Fatalf("the run was not killed: %v", err)
	}
	time.Sleep(100 * time.Millisecond) // the controller has observed the write, but no pod is ready
	next := f.prepareApply(bigger, "next")
	waits := func(s planner.Step) bool { return s.Kind == planner.KindWait && len(s.Payload.Targets) == 1 }
	if !slices.ContainsFunc(next.plan.Steps, waits) {
		f.t.Fatalf("the next plan does not wait for the new replica: %v\n%s", next.plan.Steps, f.logTail())
	}
	if err := next.executePlan(); err != nil {
		f.t.Fatal(describeRunError(err))
	}
	f.assertConverged(bigger)
	for name, cluster := range f.clusters {
		if run := cluster.stateConfigMap.Database.Unverified; run != "" {
			f.t.Errorf("%s: run %s is still recorded as unverified", name, run)
		}
	}
}
