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
func TestTakenBackRefusal(t *testing.T) {
	t.Parallel()
	for outcome, next := range map[regions.Outcome]string{
		regions.OutcomeDone: "fix the cause in the topology", regions.OutcomeFailed: "quorate rollback", "": "quorate rollback",
	} {
		w := installed(t, deployment(t, "cockroachdb", three, promised)).change(to("B"))
		takesBack := planner.SetsDigest(w.input().Desired)
		for _, cluster := range []string{"use1", "usw1"} {
			assert.Equal(t, len(w.build().Refusals), 0, "before a majority of clusters record the rollback")
			state := &w.clusters[cluster].state
			var err error
			state.Record.Runs, err = state.Record.Runs.With(regions.RunRecord{
				ID: "back", Started: time.Unix(1, 0), Outcome: outcome, Sets: "former", TakesBack: takesBack,
			})
			assert.NilError(t, err)
		}
		p := w.build()
		assert.DeepEqual(t, refused(p), []string{"taken-back"})
		assert.Assert(t, strings.Contains(p.Refusals[0].Hint, next), "%q: %s", outcome, p.Refusals[0].Hint)
		in := w.input()
		in.Again = true // --reapply
		p = planner.Build(in)
		assert.Equal(t, len(p.Refusals), 0)
		assert.Equal(t, p.TakenBack, "back")
	}
}
