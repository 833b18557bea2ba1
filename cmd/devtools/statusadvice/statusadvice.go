// Package statusadvice gives the simulator's tests, which cannot import cmd/internal, the summary of `quorate status`.
package statusadvice

import (
	"io"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/regions"
)

// Read returns the state's code, and its summary with the next step. rollback may be nil.
func Read(collected collector.Status, rollback *regions.RollbackSuggestion) (state, sentence string, err error) {
	in := collected.Input
	status := view.NewStatus(in.Topology, in.Observed, in.Now, planner.EffectiveReplicationRules(in)...)
	status.DesiredDigest, status.CanRemoveMembers = planner.RollbackDigest(in.Topology, in.Desired), in.Profile.Members.CanRemove()
	status.HealthProblems, status.Corruption, status.Rollback = collected.HealthProblems, planner.FindCorruption(in), rollback
	status.AddEvidence(in.Reports, in.Evidence)
	status.AddDiagnosis(collected.Diagnosis)
	err = status.WriteJSON(io.Discard) // which sets both
	return string(status.State), status.Sentence, err
}
