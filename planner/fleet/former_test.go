package fleet_test

import (
	"context"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/planner/rollout"
)

// When a region is added to a deployment with in-cluster DNS servers, the simulation starts with only the previous regions.
func TestRehearsalOfARegionThatIsAdded(t *testing.T) {
	t.Parallel()
	l := layout{
		profile: "cockroachdb", image: "v1.1.0", locality: "podLabel", failure: "region", gate: "20s", inCluster: true,
		replicas: [][]int{{3}, {3}, {3}},
	}
	before, _ := l.input(t)
	l.replicas = append(l.replicas, []int{3})
	wanted, _ := l.input(t)
	model := func() *fleet.Fleet {
		return fleet.New(wanted.Topology, fleet.Assumptions{Start: time.Unix(0, 0), Restart: 20 * time.Second})
	}

	live := model()
	rehearse(t, live, before, "what another topology describes")
	seen := live.Observe(wanted)
	saved := planner.Save(planner.Build(seen), seen)
	rehearse(t, live, wanted, "the region")

	again := model()
	former, installed := fleet.Former(saved, wanted)
	if !installed {
		t.Fatal("the saved plan is treated as a first installation")
	}
	rehearse(t, again, former, "what the saved plan found")
	if err := again.Run(context.Background(), again.Observe(wanted), saved.Plan, "saved", func(rollout.Event) {}); err != nil {
		t.Fatal(err)
	}
	if broken := again.Broken(); len(broken) > 0 {
		t.Errorf("the saved plan violated invariants: %q", broken)
	}
}
