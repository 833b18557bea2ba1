package simulator_test

import (
	"context"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
)

// When a region is added to a deployment with in-cluster DNS servers, the simulation starts with only the previous regions.
func TestRehearseSavedPlanThatAddsRegion(t *testing.T) {
	t.Parallel()
	l := topologyParams{
		profile: "cockroachdb", image: "v1.1.0", locality: "podLabel", failure: "region", gateInterval: "20s", inClusterDNS: true,
		replicas: [][]int{{3}, {3}, {3}},
	}
	before, _ := l.plannerInput(t)
	l.replicas = append(l.replicas, []int{3})
	target, _ := l.plannerInput(t)
	newSim := func() *simulator.Simulator {
		return simulator.New(target.Topology, simulator.Assumptions{Start: time.Unix(0, 0), Restart: 20 * time.Second})
	}

	live := newSim()
	mustRehearse(t, live, before, "what another topology describes")
	seen := live.Observe(target)
	saved := planner.Save(planner.Build(seen), seen)
	mustRehearse(t, live, target, "the region")

	again := newSim()
	previous, installed := simulator.InputBeforePlan(saved, target)
	if !installed {
		t.Fatal("the saved plan is treated as a first installation")
	}
	mustRehearse(t, again, previous, "what the saved plan found")
	if err := again.Run(context.Background(), again.Observe(target), saved.Plan, "saved", func(rollout.Event) {}); err != nil {
		t.Fatal(err)
	}
	if violations := again.Violations(); len(violations) > 0 {
		t.Errorf("the saved plan violated invariants: %q", violations)
	}
}
