package planner

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// An apply writes whole objects, so the approval of one field must not extend to another operator's change of the same object.
func TestApprovalCoversOnlyTheFieldsShown(t *testing.T) {
	t.Parallel()
	object := regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: "bank", Name: "rules"}
	planWith := func(fields ...FieldChange) *Plan {
		return &Plan{
			Steps:   []Step{{ID: "east/apply", Kind: KindApply, Cluster: "east", Payload: Payload{Objects: []regions.ObjectRef{object}}}},
			Objects: []ObjectChange{{Cluster: "east", Object: object, Action: ActionUpdate, Fields: fields}},
		}
	}
	shown := FieldChange{Path: "data.a", Before: "1", After: "2"}
	for name, c := range map[string]struct {
		fresh   *Plan
		isStale bool
	}{
		"unchanged":       {planWith(shown), false},
		"already applied": {planWith(), false},
		"another field":   {planWith(shown, FieldChange{Path: "data.b", Before: "theirs", After: "ours"}), true},
		"another value":   {planWith(FieldChange{Path: "data.a", Before: "theirs", After: "2"}), true},
	} {
		refusals := CompareWithApproved(planWith(shown), c.fresh, true).Refusals
		assert.Check(t, c.isStale == (len(refusals) == 1 && refusals[0].Code == CodePlanChanged), "%s: %v", name, refusals)
	}
}
