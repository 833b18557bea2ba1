package view

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// operation names a run for its last line, as in "Restart complete".
func operation(p *planner.Plan, rollback bool) string {
	switch {
	case rollback:
		return "Rollback"
	case p.Destroys:
		return "Destroy"
	case p.Discards:
		return "Volume deletion"
	}
	does := func(kind regions.ChangeKind) bool {
		return p.Has(func(t planner.Traits) bool { return t.News == kind })
	}
	switch {
	case does(regions.ChangeDrilled), does(regions.ChangeEvacuated) && does(regions.ChangeRestored):
		return "Drill run"
	case does(regions.ChangeEvacuated):
		return "Evacuation"
	case does(regions.ChangeRestored):
		return "Region restore"
	case len(p.Objects) > 0, tallyOf(p, nil).updated > 0:
	case does(regions.ChangeRestarted):
		return "Restart"
	case does(regions.ChangeReplaced):
		return "Replacement"
	}
	return "Apply"
}

// results summarises a completed run. Objects are counted only if nothing else changed, or if they were deleted.
func results(p *planner.Plan, skipped map[string]bool) string {
	t := tallyOf(p, skipped)
	parts := []string{
		counted(t.stopped, "replica", "stopped"), counted(t.started, "replica", "started"), counted(t.updated, "replica", "updated"),
		counted(t.restarted, "replica", "restarted"), counted(t.replaced, "replica", "replaced"), counted(t.removed, "replica", "removed"),
		counted(t.disrupted, "replica", "disrupted"), counted(t.expanded, "PVC", "expanded"),
		counted(t.recreated, "StatefulSet", "recreated"),
	}
	for _, step := range p.Steps {
		if text := stepResult(step); !skipped[step.ID] && !slices.Contains(parts, text) {
			parts = append(parts, text)
		}
	}
	deleted := counted(p.Summary.Delete, "object", "deleted")
	if text := clauses(parts...); text != "" {
		return clauses(text, deleted)
	}
	return cmp.Or(
		clauses(counted(p.Summary.Create, "object", "created"), counted(p.Summary.Update, "object", "updated"), deleted,
			counted(t.credentials, "DNS server token", "issued")),
		count(len(p.Steps), "step", "steps")+" done",
	)
}

// stepResult describes a step that stepCounts does not cover, or returns "" for a minor one.
func stepResult(step planner.Step) string {
	switch {
	case step.Payload.Release:
		return "rolling-update partitions released"
	case step.Payload.TakeBack:
		return "rolling-update partitions pinned"
	case len(step.Payload.TakeOver) > 0:
		return "existing objects adopted"
	case step.Traits().Initialises:
		return "database initialised"
	case step.Traits().Erases:
		return "data deleted"
	}
	return map[regions.ChangeKind]string{
		regions.ChangeCertificates: "certificates updated",
		regions.ChangeFinalized:    "upgrade finalized",
		regions.ChangeDisarmed:     "alarm disarmed",
		regions.ChangeRecalled:     "decommissioning cancelled",
		regions.ChangeLeft:         "cluster " + regions.InLine(step.Cluster) + " removed",
	}[step.Traits().News]
}
