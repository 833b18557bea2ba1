package fleet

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
func TestUnverified(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(want(imageOne), "install")
		bigger := want(imageOne)
		bigger.replicas = map[string]int{"east": 3, "west": 3, "north": 4}
		c := f.prepare(bigger, "killed")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && strings.HasSuffix(e.Step, "north/scale/bank-3/gate") {
				_ = c.crash()
			}
		}
		if err := c.execute(); err == nil || !c.dead {
			t.Fatalf("the run was not killed before its last health gate: %v\n%s", err, f.tail())
		}
		time.Sleep(time.Minute)
		next := f.prepare(bigger, "next")
		if n := len(next.plan.Steps); n != 2 || next.plan.Steps[0].Kind != planner.KindProbe ||
			next.plan.Steps[1].Kind != planner.KindSoak {
			t.Fatalf("the next plan does not check database health: %v", next.plan.Steps)
		}
		if err := next.execute(); err != nil {
			t.Fatal(account(err))
		}
		f.settled(bigger)
	})
}

// A run that crashes before a new replica is ready leaves the marker, even without a health check or soak. The next plan waits for that
// replica and clears the marker.
func TestUnverifiedWithoutLooks(t *testing.T) {
	t.Parallel()
	for _, hooked := range []bool{true, false} {
		t.Run(fmt.Sprintf("gate-%t", hooked), func(t *testing.T) {
			t.Parallel()
			opts := defaults()
			opts.even = true // no pod becomes ready before the crashed run has returned
			simulate(t, opts, func(f *fleet) { crashedWhileGrowing(f, hooked) })
		})
	}
}

func crashedWhileGrowing(f *fleet, hooked bool) {
	one, bigger := want(imageOne), want(imageOne)
	bigger.replicas = map[string]int{"east": 3, "west": 3, "north": 4}
	if !hooked {
		one, bigger = withoutLooks(one), withoutLooks(bigger)
	}
	f.mustApply(one, "install")
	c := f.prepare(bigger, "killed")
	c.fault = func(op string, _ int) fault {
		if op == "set-rollout" {
			return crashAfter
		}
		return fine
	}
	if err := c.execute(); err == nil || !c.dead {
		f.t.Fatalf("the run was not killed: %v", err)
	}
	time.Sleep(100 * time.Millisecond) // the controller has observed the write, but no pod is ready
	next := f.prepare(bigger, "next")
	waits := func(s planner.Step) bool { return s.Kind == planner.KindWait && len(s.Payload.Targets) == 1 }
	if !slices.ContainsFunc(next.plan.Steps, waits) {
		f.t.Fatalf("the next plan does not wait for the new replica: %v\n%s", next.plan.Steps, f.tail())
	}
	if err := next.execute(); err != nil {
		f.t.Fatal(account(err))
	}
	f.settled(bigger)
	for name, cluster := range f.clusters {
		if run := cluster.record.Database.Unverified; run != "" {
			f.t.Errorf("%s: run %s is still recorded as unverified", name, run)
		}
	}
}
