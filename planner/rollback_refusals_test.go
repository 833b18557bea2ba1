package planner_test

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// If the rollback is unfinished, the hint says how to finish it.
func TestRolledBackChangeIsRefused(t *testing.T) {
	t.Parallel()
	for outcome, next := range map[regions.Outcome]string{
		regions.OutcomeDone: "fix the cause in the topology", regions.OutcomeFailed: "quorate rollback", "": "quorate rollback",
	} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).withEdit(setImage("B"))
		digest := planner.StatefulSetsDigest(w.buildInput().Desired)
		for _, cluster := range []string{"use1", "usw1"} {
			assert.Equal(t, len(w.buildPlan().Refusals), 0, "before a majority of clusters record the rollback")
			state := &w.clusters[cluster].state
			var err error
			state.Stored.Runs, err = state.Stored.Runs.WithRun(regions.RunRecord{
				ID: "back", Started: time.Unix(1, 0), Outcome: outcome, StatefulSetsDigest: "former", Reverts: digest,
			})
			assert.NilError(t, err)
		}
		p := w.buildPlan()
		assert.DeepEqual(t, refusalCodes(p), []string{"taken-back"})
		assert.Assert(t, strings.Contains(p.Refusals[0].Hint, next), "%q: %s", outcome, p.Refusals[0].Hint)
		in := w.buildInput()
		in.Reapply = true // --reapply
		p = planner.Build(in)
		assert.Equal(t, len(p.Refusals), 0)
		assert.Equal(t, p.RolledBackBy, "back")
	}
}
