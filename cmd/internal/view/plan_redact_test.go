package view

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
)

func TestJSONPlanHasNoURLPassword(t *testing.T) {
	t.Parallel()
	const url = "postgresql://me:hunter2@db"
	plan := &planner.Plan{Objects: []planner.ObjectChange{{Fields: []planner.FieldChange{
		{Before: url, After: []any{map[string]any{"value": url}}},
	}}}}
	var out strings.Builder
	assert.NilError(t, WritePlanJSONLine(&out, plan))
	assert.Equal(t, strings.Count(out.String(), "postgresql://me:xxxxx@db"), 2)
	assert.DeepEqual(t, plan.Objects[0].Fields[0], planner.FieldChange{Before: url, After: []any{map[string]any{"value": url}}})
}
