// Package statusadvice gives the simulator's tests, which cannot import cmd/internal, the summary of `quorate status`.
package statusadvice

import (
	"context"
	"io"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/regions"
)

// Read returns the state's code, and its summary with the next step. rollback may be nil.
func Read(ctx context.Context, c collector.Collector, collected collector.Status, rollback *regions.RollbackSuggestion,
) (state, sentence string, err error) {
	in := collected.Input
	hooks := in.EffectiveProfile().Hooks
	usage := lists.Map(planner.ReachableStates(in.Observed), func(s regions.ClusterState) diskusage.ClusterObservation {
		sizes, _ := c.ClusterSizes(ctx, hooks, s) // the status omits unknown sizes
		return diskusage.ClusterObservation{State: s, Disks: sizes.Disks, Members: sizes.Quotas}
	})
	status := view.NewStatus(in.Topology, in.Observed, in.Now, planner.EffectiveReplicationRules(in)...)
	status.DesiredDigest, status.CanRemoveMembers = planner.RollbackDigest(in.Topology, in.Desired), in.Profile.Members.CanRemove()
	status.HealthProblems, status.Corruption, status.Rollback = collected.HealthProblems, planner.FindCorruption(in), rollback
	status.AddEvidence(in.Reports, in.Evidence)
	status.CompareVolumes(in.Desired)
	status.DiskUsage = diskusage.BuildReport(in.Topology, hooks, usage, nil)
	status.AddDiagnosis(collected.Diagnosis)
	err = status.WriteJSON(io.Discard) // which sets both
	return string(status.State), status.Sentence, err
}

// States returns the codes of all states.
func States() []string {
	return lists.Map(condition.CodesByPriority(), func(code condition.Code) string { return string(code) })
}
