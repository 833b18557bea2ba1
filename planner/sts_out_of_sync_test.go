package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
)

// An automatic rollback returns only to the pod templates that the StatefulSets had before the run.
func TestStatefulSetsOutOfSync(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	assert.Equal(t, len(planner.StatefulSetsOutOfSync(w.buildInput())), 0)
	assert.Equal(t, len(planner.StatefulSetsOutOfSync(w.withEdit(setImage("B")).buildInput())), 3)
}
