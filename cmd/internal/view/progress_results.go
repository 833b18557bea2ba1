package view

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// operationName names a run for its last line, as in "Restart complete".
func operationName(p *planner.Plan, rollback bool) string {
	switch {
	case rollback:
		return "Rollback"
	case p.Recovery != nil:
		return map[planner.RecoveryOperation]string{
			planner.OperationRestore: "Restore", planner.OperationRecover: "Recovery", planner.OperationUndo: "Undo",
		}[p.Recovery.Operation]
	case p.Destroys:
		return "Destroy"
	case p.Discards:
		return "Volume deletion"
	}
	does := func(kind regions.ChangeKind) bool {
		return p.HasStep(func(t planner.Traits) bool { return t.HistoryChange == kind })
	}
	switch {
	case does(regions.ChangeDrilled), does(regions.ChangeEvacuated) && does(regions.ChangeRestored):
		return "Drill run"
	case does(regions.ChangeEvacuated):
		return "Evacuation"
	case does(regions.ChangeRestored):
		return "Region restore"
	case len(p.Objects) > 0, countSteps(p, nil).updated > 0:
	case does(regions.ChangeRestarted):
		return "Restart"
	case does(regions.ChangeReplaced):
		return "Replacement"
	}
	return "Apply"
}

// describeRunResults summarises a completed run. Objects are counted only if nothing else changed, or if they were deleted.
func describeRunResults(p *planner.Plan, skipped map[string]bool) string {
	t := countSteps(p, skipped)
	parts := []string{
		countClause(t.stopped, "replica", "stopped"), countClause(t.started, "replica", "started"), countClause(t.updated, "replica",
			"updated"),
		countClause(t.restarted, "replica", "restarted"), countClause(t.replaced, "replica", "replaced"), countClause(t.removed,
			"replica", "removed"),
		countClause(t.disrupted, "replica", "disrupted"), countClause(t.expanded, "PVC", "expanded"),
		countClause(t.recreated, "StatefulSet", "recreated"), describeLoadBalancerResults(p),
	}
	for _, step := range p.Steps {
		if text := describeStepResult(step); !skipped[step.ID] && !slices.Contains(parts, text) {
			parts = append(parts, text)
		}
	}
	deleted := countClause(p.Summary.Delete, "object", "deleted")
	if text := joinClauses(parts...); text != "" {
		return joinClauses(text, deleted)
	}
	return cmp.Or(
		joinClauses(countClause(p.Summary.Create, "object", "created"), countClause(p.Summary.Update, "object", "updated"), deleted,
			countClause(t.credentials, "DNS server token", "issued")),
		texts.CountAs(len(p.Steps), "step", "steps")+" done",
	)
}

// describeStepResult describes a step that stepCounts does not cover, or returns "" for a minor one.
func describeStepResult(step planner.Step) string {
	switch {
	case step.Payload.Release:
		return "rolling-update partitions released"
	case step.Payload.Undo:
		return "rolling-update partitions pinned"
	case len(step.Payload.TakeOver) > 0:
		return "existing objects adopted"
	case step.Traits().Initialises:
		return "database initialised"
	case step.Traits().Erases:
		return "data deleted"
	}
	return map[regions.ChangeKind]string{
		regions.ChangeCertificates:     "certificates updated",
		regions.ChangeDatabaseID:       "database ID recorded",
		regions.ChangeFinalized:        "upgrade finalized",
		regions.ChangeAlarmDisarmed:    "alarm disarmed",
		regions.ChangeRemovalCancelled: "decommissioning cancelled",
		regions.ChangeClusterRemoved:   "cluster " + texts.SafeValue(step.Cluster) + " removed",
	}[step.Traits().HistoryChange]
}
