package simulator

import (
	"fmt"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/rollout"
)

// If a replica goes down during a soak, even too briefly for any read to observe it, the soak restarts and the health check is repeated.
func TestSoakRestartsWhenReplicaGoesDown(t *testing.T) {
	t.Parallel()
	slow, brief := defaultOptions(), defaultOptions()
	brief.startTime, brief.controllerLag = 20*time.Millisecond, 20*time.Millisecond
	brief.watchLag = 20 * time.Second
	for name, opts := range map[string]simulatorOptions{"slow": slow, "fleeting": brief} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, opts, func(f *testSimulator) {
				installCockroach(f)
				two := cockroachTopology(imageV2)
				c := f.prepareApply(two, "update")
				ended := false
				c.onEvent = func(e rollout.Event) {
					const soak = "west/partition/bank-2/soak"
					switch {
					case e.Type == rollout.EventStepStart && e.Step == soak:
						f.runAfter(100*time.Second+3*time.Millisecond, func() { f.deletePodManually("east", 1) })
					case e.Type == rollout.EventStepDone && e.Step == soak:
						ended = true
						if healthyFor := time.Since(f.allUpSince); healthyFor < 2*time.Minute {
							t.Errorf("the soak ended %s after the last replica recovered", healthyFor)
						}
						if len(f.database.underReplicatingAt(time.Now())) > 0 {
							t.Errorf("the soak ended while ranges were under-replicated")
						}
					}
				}
				if err := c.executePlan(); err != nil || !ended {
					t.Error(describeRunError(err))
				}
				f.assertConverged(two)
			})
		})
	}
}

// If a replica restarts between two polls of the health check, the lagging metrics do not show it. The health check must still start
// over.
func TestHealthCheckRepeatsAfterRestartBetweenPolls(t *testing.T) {
	t.Parallel()
	for seed := range uint64(sampling.Size(t, 2, 6)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			opts := defaultOptions()
			opts.seed, opts.startTime = seed, time.Second
			runSimulation(t, opts, func(f *testSimulator) {
				installCockroach(f)
				two := cockroachTopology(imageV2)
				c := f.prepareApply(two, "update")
				injected := false
				c.onEvent = func(e rollout.Event) {
					if e.Step != "west/partition/bank-2" {
						return
					}
					switch {
					case e.Type == rollout.EventStepStart:
						f.deletePodManually("east", 2)
					case e.Type == rollout.EventStepWait && !injected && !f.allUpSince.IsZero(): // only the health check remains
						injected = true
						f.runAfter(18*time.Second, func() { f.deletePodManually("west", 2) })
					}
				}
				if err := c.executePlan(); err != nil || !injected {
					t.Fatal(describeRunError(err))
				}
				f.assertConverged(two)
			})
		})
	}
}
