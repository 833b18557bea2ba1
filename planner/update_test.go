package planner_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestCanaryStepsAreMarked(t *testing.T) {
	t.Parallel()
	for canaries, want := range map[int][]string{1: {"Update use1/bank-2"}, 2: {"Update use1/bank-2", "Update use1/bank-1"}} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).withEdit(setImage("B"))
		w.topology.Spec.Rollout.Canary.Replicas = canaries
		var marked []string
		for _, s := range w.buildPlan().Steps {
			if strings.HasPrefix(s.Why, "canary; ") {
				marked = append(marked, s.Summary)
			}
		}
		assert.DeepEqual(t, marked, want)
	}
}
