package fleet

import (
	"testing"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestNothingIsClaimedWhileCopiesAreMissing(t *testing.T) {
	t.Parallel()
	more := want(imageTwo)
	more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
	for name, w := range map[string]wanted{"update": want(imageTwo), "update and scale-up": more} {
		simulate(t, defaults(), func(f *fleet) {
			installed(f)
			c := f.prepare(w, "run")
			sure, unsure := 0, 0
			c.on = func(e rollout.Event) {
				if e.Type != rollout.EventHealth {
					return
				}
				if e.Health.Unsure {
					unsure++
					return
				}
				if !e.Health.Exposure.Survives[regions.FailureRegion] {
					return
				}
				sure++
				for _, id := range f.database.underReplicated(f.now()) { // events are delivered with the simulator's mutex held
					if f.database.members[id].up { // otherwise it just went down, and the run has not observed that yet
						t.Errorf("%s: reports tolerating a region loss at %s, but %s lacks data replicas\n%s", name, e.Time, id, f.tail())
					}
				}
			}
			if err := c.execute(); err != nil {
				t.Fatal(account(err))
			}
			if last := c.events[len(c.events)-2]; sure == 0 || unsure == 0 || last.Health != nil && last.Health.Unsure {
				t.Errorf("%s: %d health snapshots are certain and %d uncertain, the last event is %+v", name, sure, unsure, last)
			}
		})
	}
}
