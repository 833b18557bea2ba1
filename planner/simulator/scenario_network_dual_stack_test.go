package simulator

import "testing"

// Pods in a dual-stack cluster have an address of each IP family, but a Service publishes only one unless it requests both.
func TestUpdateInDualStackClusters(t *testing.T) {
	t.Parallel()
	for name, stack := range map[string]ipFamilyMode{"one family published": dualStack, "both published": preferDualStack} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opts := defaultOptions()
			opts.ipFamilies = stack
			runSimulation(t, opts, func(f *testSimulator) {
				installCockroach(f)
				two := cockroachTopology(imageV2)
				f.mustApply(two, "update")
				f.assertConverged(two)
			})
		})
	}
}
