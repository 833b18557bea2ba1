package simulator

import (
	"testing"
)

// savedPlanCasesAt94c3d5b9 are the changes whose plans are in testdata/saved/94c3d5b9. They cover the step kinds that commit 15f7125 did
// not have.
func savedPlanCasesAt94c3d5b9() []commandCase {
	three, five := threeMemberEtcd(), fiveMemberEtcd()
	return []commandCase{
		membershipChangeCase("decommission", sevenNodeCockroach(), fiveNodeCockroach(), 2),
		membershipChangeCase("three-to-five", three, five, 0),
		membershipChangeCase("five-to-three", five, three, 2),
		regionRemovalCase("cluster-removal", fiveNodeCockroach(), 1),
		volumeChangeCase("expansion", expandOnline, fiveNodeCockroach(), fiveNodeCockroach().withVolumeSize("2Gi"), 0),
	}
}

// Plans that commit 94c3d5b9 saved against running clusters are still accepted, and reach the same state.
func TestPlansSavedByCommit94c3d5b9StillRun(t *testing.T) {
	t.Parallel()
	for _, k := range savedPlanCasesAt94c3d5b9() {
		t.Run(k.name, func(t *testing.T) {
			opts := defaultOptions()
			opts.seed = 1
			runSimulation(t, opts, func(f *testSimulator) {
				k.setup(f)
				f.mustResumeSavedPlan(k.target, readSavedPlan(t, "testdata/saved/94c3d5b9/"+k.name+".json.gz"), "released")
				f.assertConverged(k.target)
			})
		})
	}
}
