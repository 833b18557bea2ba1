package planner_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestCanariesAreMarked(t *testing.T) {
	t.Parallel()
	for canaries, want := range map[int][]string{1: {"Update use1/bank-2"}, 2: {"Update use1/bank-2", "Update use1/bank-1"}} {
		w := installed(t, deployment(t, "cockroachdb", three, promised)).change(to("B"))
		w.topology.Spec.Rollout.Canary.Replicas = canaries
		var marked []string
		for _, s := range w.build().Steps {
			if strings.HasPrefix(s.Why, "canary; ") {
				marked = append(marked, s.Summary)
			}
		}
		assert.DeepEqual(t, marked, want)
	}
}
