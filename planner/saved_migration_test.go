package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A plan saved by commit 9edf4ca still runs, unless the current version would run additional database commands.
func TestPlanSavedByEarlierVersion(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	s, in := w.saveAndReloadPlan(), w.buildInput()
	s.Baseline.Profile = "sha256:92f40cdaa7a585d86e0b0af5942be389b39ae60bc94b4873d0f1932db63b0e21"
	rest, drift := planner.ReplanSaved(s, in)
	assert.Equal(t, len(drift), 0, "%v", drift)
	assert.Equal(t, len(rest.Steps), len(s.Steps))

	in.Replication = []regions.ReplicationRule{{Of: "RANGE default", Voters: 3}} // the survival goal assumes five
	_, drift = planner.ReplanSaved(s, in)
	assert.Assert(t, hasDrift(drift, "profile", ""), "%v", drift)

	s.Baseline.Profile = "sha256:0000000000000000000000000000000000000000000000000000000000000000"
	assert.Assert(t, hasDrift(s.OfflineDrift(w.buildInput()), "profile", ""))
}
