package rollout

import (
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// changeTracker tracks the progress of each of the run's changes. historyRecorder.mu guards it.
type changeTracker struct {
	changes []regions.Change // irreversible ones first, since a cluster records only so many
	steps   [][]string       // for each change; empty if the whole run implements it
	stages  map[string]regions.ChangeProgress
}

func newChangeTracker(plan *planner.Plan, changes []regions.Change) changeTracker {
	t := changeTracker{changes: regions.IrreversibleFirst(changes), stages: map[string]regions.ChangeProgress{}}
	for _, change := range t.changes {
		t.steps = append(t.steps, planner.StepsFor(plan, change))
	}
	return t
}

func (t changeTracker) changeStages() []regions.ChangeProgress {
	var out []regions.ChangeProgress
	for _, steps := range t.steps {
		switch {
		case len(steps) == 0:
			out = append(out, regions.ChangeStarted)
		case !slices.ContainsFunc(steps, func(id string) bool { return t.stages[id] != regions.ChangeDone }):
			out = append(out, regions.ChangeDone)
		case slices.ContainsFunc(steps, func(id string) bool { return t.stages[id] != "" }):
			out = append(out, regions.ChangeStarted)
		default:
			out = append(out, regions.ChangePlanned)
		}
	}
	return out
}

// startsChange reports whether a step belongs to a change of which no step is done yet, so that the clusters may not know that it has
// started.
func (t changeTracker) startsChange(step string) bool {
	done := func(id string) bool { return t.stages[id] == regions.ChangeDone }
	return slices.ContainsFunc(t.steps, func(steps []string) bool {
		return slices.Contains(steps, step) && !slices.ContainsFunc(steps, done)
	})
}
