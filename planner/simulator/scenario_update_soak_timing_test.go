package simulator

import (
	"testing"
	"time"

	"quorate.dev/quorate/planner/rollout"
)

// A soak that restarts between two polls ends when its duration has elapsed, not at the next poll. So does the health check after it.
func TestSoakEndsOnTimeBetweenPolls(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		two := cockroachTopology(imageV2)
		c := f.prepareApply(two, "update")
		var late time.Duration
		c.onEvent = func(e rollout.Event) {
			const (
				step           = "west/partition/bank-2/soak"
				soak, interval = 2 * time.Minute, 22 * time.Second // the canary's soak and CockroachDB's health check interval
			)
			switch {
			case e.Type == rollout.EventStepStart && e.Step == step:
				f.runAfter(31*time.Second+700*time.Millisecond, func() { f.deletePodManually("east", 1) })
			case e.Type == rollout.EventStepDone && e.Step == step:
				late = time.Since(f.allUpSince) - soak - interval
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
		if late <= 0 || late > 2*time.Second {
			t.Errorf("the soak finished %s late", late)
		}
	})
}
