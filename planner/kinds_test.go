package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Each irreversible effect is listed once, however many clusters it affects.
func TestWhatCannotBeUndone(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	in := w.input()
	assert.Equal(t, len(planner.BuildDestroy(in, true).Final()), 1)
	assert.Equal(t, len(planner.BuildDestroy(in, false).Final()), 0)
	w.image = "B"
	assert.Equal(t, len(planner.Build(w.input()).Final()), 1) // it finalizes the upgrade
	plain := installed(t, deployment(t, "generic", "us: use1*3"))
	plain.image = "B"
	assert.Equal(t, len(planner.Build(plain.input()).Final()), 0)
}

// A rollback to the previous version is not reported as irreversible, although its last step closes the rollback window.
func TestWayBackIsNotFinal(t *testing.T) {
	t.Parallel()
	w := newWorld(t, deployment(t, "cockroachdb", three, promised, "rollout: {finalizeAfter: 72h}"), "v25.4.1")
	w.run(w.build())
	w.image = "v26.2.0"
	w.run(w.build())
	assert.Equal(t, len(planner.BuildFinalize(w.input()).Final()), 1)
	w.image = "v25.4.1"
	back := w.build()
	assert.Equal(t, back.Steps[len(back.Steps)-1].Payload.Hook, planner.HookFinalize)
	assert.DeepEqual(t, back.Final(), []string(nil))
}

func TestRightsOfAPlan(t *testing.T) {
	t.Parallel()
	in := installed(t, deployment(t, "cockroachdb", three, promised)).input()
	assert.Equal(t, planner.Build(in).Rights(), "apply")
	assert.Equal(t, planner.BuildDestroy(in, false).Rights(), "destroy")
	assert.Equal(t, planner.BuildDestroy(in, true).Rights(), "destroy-data")
	assert.Equal(t, planner.BuildDrill(in, planner.Drill{
		Fault: planner.FaultRestart, Replicas: []regions.ReplicaID{in.Topology.Replicas()[0].ID}, What: "one",
	}).Rights(), "drill")
}
