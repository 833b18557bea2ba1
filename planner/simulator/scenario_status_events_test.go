package simulator

import (
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// The health events of an update show each replica going down and returning with the new template, one at a time. The fault tolerance
// changes accordingly, and there is at most one event per second.
func TestHealthEventsTrackUpdate(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "update")
		if err := c.executePlan(); err != nil {
			t.Fatal(err)
		}
		down, last := map[regions.ReplicaID]bool{}, rollout.Event{}
		healthEvents := slices.DeleteFunc(slices.Clone(c.events), func(e rollout.Event) bool { return e.Type != rollout.EventHealth })
		for i, e := range healthEvents {
			out := 0
			for _, r := range e.Health.Replicas {
				if r.State != rollout.ReplicaServing {
					down[r.ID], out = true, out+1
				}
			}
			if out > 1 {
				t.Errorf("%d replicas are shown down at once", out)
			}
			if out > 0 && e.Health.FaultTolerance.QuorumMargin >= healthEvents[0].Health.FaultTolerance.QuorumMargin {
				t.Errorf("with %d down, the quorum margin is still %d", out, e.Health.FaultTolerance.QuorumMargin)
			}
			if i > 0 && i < len(healthEvents)-1 && e.Time.Sub(last.Time) < time.Second {
				t.Errorf("two health snapshots within %s", e.Time.Sub(last.Time))
			}
			last = e
		}
		if len(down) != len(last.Health.Replicas) || len(down) == 0 {
			t.Errorf("%d of %d replicas were seen down", len(down), len(last.Health.Replicas))
		}
		for _, r := range last.Health.Replicas {
			if r.State != rollout.ReplicaServing || !r.Updated || r.Region == "" {
				t.Errorf("the last health snapshot shows %+v", r)
			}
		}
		if end := c.events[len(c.events)-1]; end.Type != rollout.EventRunEnd {
			t.Errorf("the last event is %s", end.Type)
		}
	})
}
