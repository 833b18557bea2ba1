package simulator

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestDestroyStopsIfControllerRecreatesStatefulSet(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		destroy := f.prepareDestroy(w, "reconciled", true)
		hazardScene{preparedRun: destroy}.editState(func(state *regions.ClusterState) {
			if state.Cluster == "east" && len(state.StatefulSets) == 0 {
				state.StatefulSets = []regions.StatefulSetState{{Name: "bank", UID: "recreated", Replicas: 1, AppliedBy: "Flux"}}
			}
		})
		assert.ErrorContains(t, destroy.executePlan(), "Flux")
		_, pvcs, _, _ := f.countRemainingResources()
		assert.Equal(t, pvcs, 9)
		hazardScene{preparedRun: destroy}.editState(nil)
		f.mustDestroy(w, "suspended", true)
	})
}
