package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
)

// An automatic rollback returns only to the pod templates that the StatefulSets had before the run.
func TestOtherTemplates(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	assert.Equal(t, len(planner.OtherTemplates(w.input())), 0)
	assert.Equal(t, len(planner.OtherTemplates(w.change(to("B")).input())), 3)
}
