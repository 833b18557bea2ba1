package planner_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
)

// Destroy waits only if nothing else blocks it, and its hint never suggests an apply.
func TestDestroyWhileANamespaceGoes(t *testing.T) {
	t.Parallel()
	in := installed(t, deployment(t, "cockroachdb", three, promised)).input()
	assert.Equal(t, len(planner.BeforeDestroy(in)), 0)

	namespaceGoes(&in.Observed[1])
	assert.Equal(t, len(planner.BeforeDestroy(in)), 1)
	p := planner.BuildDestroy(in, true)
	assert.DeepEqual(t, refused(p), []string{"silent-cluster"})
	assert.Assert(t, !strings.Contains(remarks(p), "quorate apply"), remarks(p))

	in.Observed[0].Unreachable = "connection refused"
	assert.Equal(t, len(planner.BeforeDestroy(in)), 0)
}
