package rollout

import (
	"maps"
	"slices"
	"sync"

	"quorate.dev/quorate/internal/replicas"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// excused are the replicas that the run is about to let in, take out or replace. They may be down, and the database may lack them:
// nothing waits for them but their own steps.
type excused struct {
	mu    sync.Mutex
	steps map[regions.ReplicaID][]string // those that have not ended
	later map[regions.ReplicaID][]string // the same for replicas that are replaced after another one or leave last, until their turn comes
	leave regions.Departures             // for the picture
}

// expect notes the steps of a plan.
func (e *excused) expect(plan *planner.Plan) {
	e.steps, e.later, e.leave = map[regions.ReplicaID][]string{}, map[regions.ReplicaID][]string{}, departuresOf(plan)
	for _, s := range plan.Steps {
		if t := s.Traits(); !t.Removes && !t.Counts && t.News != regions.ChangeReplaced {
			continue
		}
		for _, id := range s.Payload.Targets {
			if s.Payload.Last || e.later[id] != nil || s.Payload.Replaces && len(e.steps) > 0 && e.steps[id] == nil {
				e.later[id] = append(e.later[id], s.ID)
			} else {
				e.steps[id] = append(e.steps[id], s.ID)
			}
		}
	}
}

// begins notes that a step is about to run.
func (e *excused) begins(s planner.Step) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for id, steps := range e.later {
		if steps[0] == s.ID {
			e.steps[id] = steps
			delete(e.later, id)
		}
	}
}

// ended notes that a step is done.
func (e *excused) ended(s planner.Step) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, id := range s.Payload.Targets {
		if e.steps[id] = slices.DeleteFunc(e.steps[id], func(step string) bool { return step == s.ID }); len(e.steps[id]) == 0 {
			delete(e.steps, id)
		}
		if t := s.Traits(); t.Removes {
			e.leave[id] = true
		} else if t.Replicas == planner.Adds {
			delete(e.leave, id) // a new one has its name
		}
	}
}

// departures returns the replicas that the run takes out, and how far they are.
func (e *excused) departures() regions.Departures {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.leave)
}

// departuresOf returns those of a plan that has not begun.
func departuresOf(plan *planner.Plan) regions.Departures {
	out := regions.Departures{}
	for _, id := range plan.Removed() {
		out[id] = false
	}
	return out
}

func (e *excused) has(id regions.ReplicaID) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.steps[id]) > 0
}

// all returns them, sorted.
func (e *excused) all() []regions.ReplicaID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.SortedFunc(maps.Keys(e.steps), regions.ReplicaID.Compare)
}

// without takes them out of what is wrong with replicas.
func (e *excused) without(wrong map[regions.ReplicaID]string) map[regions.ReplicaID]string {
	maps.DeleteFunc(wrong, func(id regions.ReplicaID, _ string) bool { return e.has(id) })
	return wrong
}

// counted returns the expected replicas of a cluster that are not excused.
func (e *excused) counted(state regions.ClusterState) []regions.ReplicaID {
	return slices.DeleteFunc(planner.Expected(state), e.has)
}

// firstUp returns the first of those that is up.
func (e *excused) firstUp(state regions.ClusterState) (regions.ReplicaID, bool) {
	return replicas.FirstUp(state, e.counted(state))
}

// restarts is the function of that name for the replicas that are not excused.
func (e *excused) restarts(v view) []service {
	return slices.DeleteFunc(restarts(v), func(s service) bool { return e.has(s.replica) })
}
