package rollout

import (
	"maps"
	"slices"
	"sync"

	"quorate.dev/quorate/internal/replicas"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// excused is the set of replicas that the run is about to add, remove or replace. They may be down or missing from the database, and only
// their own steps wait for them.
type excused struct {
	mu    sync.Mutex
	steps map[regions.ReplicaID][]string // the unfinished steps of each replica
	later map[regions.ReplicaID][]string // the same for replicas that are replaced later or removed last, until their turn
	leave regions.Departures             // for health events
}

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
			delete(e.leave, id) // a new replica reuses the name
		}
	}
}

// departures maps each replica that the run removes to whether its removal has finished.
func (e *excused) departures() regions.Departures {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.leave)
}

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

func (e *excused) all() []regions.ReplicaID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.SortedFunc(maps.Keys(e.steps), regions.ReplicaID.Compare)
}

// without deletes the replicas in the set from problems, and returns it.
func (e *excused) without(wrong map[regions.ReplicaID]string) map[regions.ReplicaID]string {
	maps.DeleteFunc(wrong, func(id regions.ReplicaID, _ string) bool { return e.has(id) })
	return wrong
}

// counted returns a cluster's expected replicas that are not in the set.
func (e *excused) counted(state regions.ClusterState) []regions.ReplicaID {
	return slices.DeleteFunc(planner.Expected(state), e.has)
}

func (e *excused) firstUp(state regions.ClusterState) (regions.ReplicaID, bool) {
	return replicas.FirstUp(state, e.counted(state))
}

// restarts is podInstances without the replicas in the set.
func (e *excused) restarts(v view) []service {
	return slices.DeleteFunc(restarts(v), func(s service) bool { return e.has(s.replica) })
}
