package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Each irreversible effect is listed once, however many clusters it affects.
func TestIrreversibleEffects(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	in := w.buildInput()
	assert.Equal(t, len(planner.BuildDestroy(in, true).IrreversibleEffects()), 1)
	assert.Equal(t, len(planner.BuildDestroy(in, false).IrreversibleEffects()), 0)
	w.image = "B"
	assert.Equal(t, len(planner.Build(w.buildInput()).IrreversibleEffects()), 1) // it finalizes the upgrade
	plain := installedDeployment(t, mustParseTopology(t, "generic", "us: use1*3"))
	plain.image = "B"
	assert.Equal(t, len(planner.Build(plain.buildInput()).IrreversibleEffects()), 0)
}

// A rollback to the previous version is not reported as irreversible, although its last step closes the rollback window.
func TestUpgradeRollbackIsNotIrreversible(t *testing.T) {
	t.Parallel()
	w := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal,
		"rollout: {finalizeAfter: 72h}"), "v25.4.1")
	w.runPlan(w.buildPlan())
	w.image = "v26.2.0"
	w.runPlan(w.buildPlan())
	assert.Equal(t, len(planner.BuildFinalize(w.buildInput()).IrreversibleEffects()), 1)
	w.image = "v25.4.1"
	rollback := w.buildPlan()
	assert.Equal(t, rollback.Steps[len(rollback.Steps)-1].Payload.Hook, planner.HookFinalize)
	assert.DeepEqual(t, rollback.IrreversibleEffects(), []string(nil))
}

func TestPlanRBACMode(t *testing.T) {
	t.Parallel()
	in := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).buildInput()
	assert.Equal(t, planner.Build(in).RBACMode(), "apply")
	assert.Equal(t, planner.BuildDestroy(in, false).RBACMode(), "destroy")
	assert.Equal(t, planner.BuildDestroy(in, true).RBACMode(), "destroy-data")
	assert.Equal(t, planner.BuildDrill(in, planner.Drill{
		Fault: planner.FaultRestart, Replicas: []regions.ReplicaID{in.Topology.Replicas()[0].ID}, What: "one",
	}).RBACMode(), "drill")
}
