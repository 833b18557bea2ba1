package regions

import (
	"cmp"
	"slices"
)

// ChangeProgress is the stage that a run reached with one of its changes.
type ChangeProgress string

// The stages of a change. They are recorded before a step acts, so a change that is only planned was not made.
const (
	ChangePlanned ChangeProgress = "planned"
	ChangeStarted ChangeProgress = "started"
	ChangeDone    ChangeProgress = "done"
)

func (p ChangeProgress) stageIndex() int {
	return slices.Index([]ChangeProgress{ChangePlanned, ChangeStarted, ChangeDone}, p)
}

// Irreversible reports whether no later run can undo the change.
func (c Change) Irreversible() bool { return c.irreversibilityRank() > 0 }

// irreversibilityRank is 2 for a change that removes members or data, 1 for another irreversible one, and 0 for the rest.
func (c Change) irreversibilityRank() int {
	switch {
	case c.IsScaleDown(), c.Kind == ChangeReplaced, c.Kind == ChangeVolumesDeleted, c.Kind == ChangeRemoved:
		return 2
	case c.Kind == ChangeFinalized, c.Kind == ChangeStorage && (c.To == "" || QuantityBytes(c.To) > QuantityBytes(c.From)):
		return 1
	}
	return 0
}

// IrreversibleFirst returns the changes with removals first, then the other irreversible ones, and otherwise in their order.
func IrreversibleFirst(changes []Change) []Change {
	out := slices.Clone(changes)
	slices.SortStableFunc(out, func(a, b Change) int { return cmp.Compare(b.irreversibilityRank(), a.irreversibilityRank()) })
	return out
}

// PrependRunProgress is PrependRunChanges, and also records the stage of each change.
func PrependRunProgress(known []RunChanges, run string, changes []Change, progress []ChangeProgress) []RunChanges {
	out := PrependRunChanges(known, run, changes)
	if len(changes) > 0 {
		out[0].Progress = slices.Clone(progress[:min(len(progress), len(out[0].Changes))])
	}
	return out
}

// recordedProgress returns the furthest stage that any cluster recorded for each change of a run; nil if none recorded stages.
func recordedProgress(states []ClusterState, run string, changes []Change) map[Change]ChangeProgress {
	var out map[Change]ChangeProgress
	for _, s := range states {
		for _, known := range s.Stored.Changes {
			if known.Run != run || len(known.Progress) != len(changes) || !slices.Equal(known.Changes, changes) {
				continue
			}
			for i, c := range changes {
				if out == nil {
					out = map[Change]ChangeProgress{}
				}
				if known.Progress[i].stageIndex() > out[c].stageIndex() {
					out[c] = known.Progress[i]
				}
			}
		}
	}
	return out
}
