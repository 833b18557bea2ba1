package simulator

import (
	"testing"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestNoFaultToleranceReportedWhileUnderReplicated(t *testing.T) {
	t.Parallel()
	more := cockroachTopology(imageV2)
	more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
	for name, w := range map[string]testTopology{"update": cockroachTopology(imageV2), "update and scale-up": more} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			installCockroach(f)
			c := f.prepareApply(w, "run")
			sure, unsure := 0, 0
			c.onEvent = func(e rollout.Event) {
				if e.Type != rollout.EventHealth {
					return
				}
				if e.Health.IsUnknown {
					unsure++
					return
				}
				if !e.Health.FaultTolerance.Survives[regions.FailureRegion] {
					return
				}
				sure++
				for _, id := range f.database.underReplicatingAt(f.now()) { // events are delivered with the simulator's mutex held
					if f.database.replicaStatuses[id].up { // otherwise it just went down, and the run has not observed that yet
						t.Errorf("%s: reports tolerating a region loss at %s, but %s lacks data replicas\n%s", name, e.Time, id,
							f.logTail())
					}
				}
			}
			if err := c.executePlan(); err != nil {
				t.Fatal(describeRunError(err))
			}
			if last := c.events[len(c.events)-2]; sure == 0 || unsure == 0 || last.Health != nil && last.Health.IsUnknown {
				t.Errorf("%s: %d health snapshots are certain and %d uncertain, the last event is %+v", name, sure, unsure, last)
			}
		})
	}
}
