package planner

import (
	"testing"

	"gotest.tools/v3/assert"
)

// The lock writes an annotation of its own between the plan and the apply.
func TestFirstAnnotationIsNoDrift(t *testing.T) {
	t.Parallel()
	annotated := func(annotations map[string]any) map[string]any {
		return map[string]any{"metadata": map[string]any{"annotations": annotations}}
	}
	saved := &ObjectChange{Fields: diffObjects(map[string]any{"metadata": map[string]any{}}, annotated(map[string]any{"a/b": "1"}))}
	for value, isDrift := range map[string]bool{"1": false, "2": true} {
		fresh := diffObjects(annotated(map[string]any{"epoch": "1"}), annotated(map[string]any{"epoch": "1", "a/b": value}))
		assert.Equal(t, describeFieldDrift(saved, fresh[0]) != "", isDrift, value)
	}
}
