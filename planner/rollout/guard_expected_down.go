package rollout

import (
	"maps"
	"slices"
	"sync"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// expectedDown is the set of replicas that the run is about to add, remove or replace. They may be down or missing from the database, and
// only their own steps wait for them.
type expectedDown struct {
	mu       sync.Mutex
	steps    map[regions.ReplicaID][]string // the unfinished steps of each replica
	deferred map[regions.ReplicaID][]string // the same for replicas that are replaced later or removed last, until their turn
	removals regions.DepartingReplicas      // for health events
}

func (e *expectedDown) initFromPlan(plan *planner.Plan) {
	e.steps, e.deferred, e.removals = map[regions.ReplicaID][]string{}, map[regions.ReplicaID][]string{}, plannedRemovals(plan)
	for _, s := range plan.Steps {
		if t := s.Traits(); !t.Removes && !t.ChangesMemberCount && t.HistoryChange != regions.ChangeReplaced || s.Payload.ReadReplica {
			continue
		}
		for _, id := range s.Payload.Targets {
			if s.Payload.Last || e.deferred[id] != nil || s.Payload.Replaces && len(e.steps) > 0 && e.steps[id] == nil {
				e.deferred[id] = append(e.deferred[id], s.ID)
			} else {
				e.steps[id] = append(e.steps[id], s.ID)
			}
		}
	}
}

func (e *expectedDown) onStepStart(s planner.Step) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for id, steps := range e.deferred {
		if steps[0] == s.ID {
			e.steps[id] = steps
			delete(e.deferred, id)
		}
	}
}

// addUntilStepEnds adds one of the step's targets.
func (e *expectedDown) addUntilStepEnds(id regions.ReplicaID, s planner.Step) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !slices.Contains(e.steps[id], s.ID) {
		e.steps[id] = append(e.steps[id], s.ID)
	}
}

func (e *expectedDown) onStepEnd(s planner.Step) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, id := range s.Payload.Targets {
		if e.steps[id] = slices.DeleteFunc(e.steps[id], func(step string) bool { return step == s.ID }); len(e.steps[id]) == 0 {
			delete(e.steps, id)
		}
		if t := s.Traits(); t.Removes {
			e.removals[id] = true
		} else if t.Replicas == planner.EffectAdds {
			delete(e.removals, id) // a new replica reuses the name
		}
	}
}

// removalProgress maps each replica that the run removes to whether its removal has finished.
func (e *expectedDown) removalProgress() regions.DepartingReplicas {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.removals)
}

func plannedRemovals(plan *planner.Plan) regions.DepartingReplicas {
	out := regions.DepartingReplicas{}
	for _, id := range plan.RemovedReplicas() {
		out[id] = false
	}
	return out
}

func (e *expectedDown) containsReplica(id regions.ReplicaID) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.steps[id]) > 0
}

func (e *expectedDown) sortedReplicas() []regions.ReplicaID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.SortedFunc(maps.Keys(e.steps), regions.ReplicaID.Compare)
}

// filterProblems deletes the replicas in the set from problems, and returns it.
func (e *expectedDown) filterProblems(problems map[regions.ReplicaID]string) map[regions.ReplicaID]string {
	maps.DeleteFunc(problems, func(id regions.ReplicaID, _ string) bool { return e.containsReplica(id) })
	return problems
}

// requiredReplicas returns a cluster's expected members that are not in the set.
func (e *expectedDown) requiredReplicas(state regions.ClusterState) []regions.ReplicaID {
	return slices.DeleteFunc(planner.ExpectedMembers(state), e.containsReplica)
}

func (e *expectedDown) firstReadyRequired(state regions.ClusterState) (regions.ReplicaID, bool) {
	return replicas.FirstUp(state, e.requiredReplicas(state))
}

// requiredPodInstances is podInstances without the replicas in the set.
func (e *expectedDown) requiredPodInstances(v clusterSnapshot) []podInstance {
	return slices.DeleteFunc(podInstances(v), func(s podInstance) bool { return e.containsReplica(s.replica) })
}
