package simulator

import (
	"strings"
	"testing"

	"quorate.dev/quorate/planner/rollout"
)

// If a database's ID is not the recorded one, the next health check fails the run, however healthy its metrics are. No further replica is
// taken down.
func TestHealthCheckDetectsDifferentDatabase(t *testing.T) {
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && strings.HasSuffix(e.Step, "/partition/bank-2/gate") &&
				f.asCockroachDB().foreignCluster == "" {
				f.asCockroachDB().foreignCluster = "north" // event hooks hold the mutex
			}
		}
		assertRunFailedWith(t, c.executePlan(), cockroachClusterID)
		if down := f.disruptedReplicas(); len(down) != 1 {
			t.Errorf("took down %v after that", down)
		}
	})
}
