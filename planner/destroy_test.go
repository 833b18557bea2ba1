package planner_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
)

// Destroy waits only if nothing else blocks it, and its hint never suggests an apply.
func TestDestroyWaitsForTerminatingNamespace(t *testing.T) {
	t.Parallel()
	in := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).buildInput()
	assert.Equal(t, len(planner.DestroyWaitConditions(in)), 0)

	markNamespaceTerminating(&in.Observed[1])
	assert.Equal(t, len(planner.DestroyWaitConditions(in)), 1)
	p := planner.BuildDestroy(in, true)
	assert.DeepEqual(t, refusalCodes(p), []string{"silent-cluster"})
	assert.Assert(t, !strings.Contains(formatNotesAndRefusals(p), "quorate apply"), formatNotesAndRefusals(p))

	in.Observed[0].Unreachable = "connection refused"
	assert.Equal(t, len(planner.DestroyWaitConditions(in)), 0)
}
