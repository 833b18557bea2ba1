package fleet

import (
	"strings"
	"testing"

	"quorate.dev/quorate/planner/rollout"
)

// If a database's ID is not the recorded one, the next health check fails the run, however healthy its metrics are. No further replica is
// taken down.
func TestTheGateKnowsAnotherDatabase(t *testing.T) {
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		c := f.prepare(want(imageTwo), "update")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && strings.HasSuffix(e.Step, "/partition/bank-2/gate") && f.cockroachDB().foreign == "" {
				f.cockroachDB().foreign = "north" // event hooks hold the mutex
			}
		}
		stopped(t, c.execute(), databaseID)
		if down := f.tookDown(); len(down) != 1 {
			t.Errorf("took down %v after that", down)
		}
	})
}
