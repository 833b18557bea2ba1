package view

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// The report, the history and Terraform show Brief. It must agree with the summary in the terminal.
func TestBriefAndSummaryCountRecreatedStatefulSetsAndPVCs(t *testing.T) {
	set := regions.ObjectRef{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: "bank", Name: "bank"}
	p := &planner.Plan{
		Objects: []planner.ObjectChange{
			{Cluster: "use1", Object: set, Action: planner.ActionUpdate},
			{Cluster: "usw1", Object: set, Action: planner.ActionUpdate},
		},
		Steps: []planner.Step{
			{Kind: planner.KindExpandPVC, Cluster: "use1"},
			{Kind: planner.KindExpandPVC, Cluster: "use1"},
			{Kind: planner.KindRecreateStatefulSet, Cluster: "use1", Payload: planner.Payload{Pool: "bank"}},
		},
	}
	p.Summary.Update = 2
	const counts = "0 to create, 1 to update, 0 to delete, 1 StatefulSet to recreate, 2 PVCs to expand. Replicas: 0 to restart."
	assert.Equal(t, p.SummaryLine(), "Objects: "+counts)
	assert.Equal(t, describePlanCounts(p), "Plan: "+counts)
}

func TestUndoLineNamesTheIrreversibleSteps(t *testing.T) {
	grow := planner.Step{Kind: planner.KindExpandPVC, Summary: "Expand PVC use1/data-bank-0"}
	undo := func(steps ...planner.Step) []string {
		return describeUndo(planner.Undo{Final: (&planner.Plan{Steps: steps}).IrreversibleEffects()})
	}
	assert.DeepEqual(t, undo(grow),
		[]string{`not possible; step "Expand PVC use1/data-bank-0" is irreversible, because volumes cannot shrink`})
	assert.DeepEqual(t, undo(grow, grow, grow),
		[]string{`not possible; step "Expand PVC use1/data-bank-0" and 2 more steps are irreversible, because volumes cannot shrink`})
}
