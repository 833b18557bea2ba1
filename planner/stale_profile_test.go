package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A plan saved by commit 9edf4ca still runs, unless the current version would run additional database commands.
func TestSavedByAFormerVersion(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	w.image = "B"
	s, in := w.saved(), w.input()
	s.Basis.Profile = "sha256:92f40cdaa7a585d86e0b0af5942be389b39ae60bc94b4873d0f1932db63b0e21"
	rest, moved := planner.Continue(s, in)
	assert.Equal(t, len(moved), 0, "%v", moved)
	assert.Equal(t, len(rest.Steps), len(s.Steps))

	in.Replication = []regions.Replication{{Of: "RANGE default", Voters: 3}} // the survival goal assumes five
	_, moved = planner.Continue(s, in)
	assert.Assert(t, isMoved(moved, "profile", ""), "%v", moved)

	s.Basis.Profile = "sha256:0000000000000000000000000000000000000000000000000000000000000000"
	assert.Assert(t, isMoved(s.MovedOffline(w.input()), "profile", ""))
}
