package fleet

import "testing"

// Pods in a dual-stack cluster have an address of each IP family, but a Service publishes only one unless it requests both.
func TestDualStack(t *testing.T) {
	t.Parallel()
	for name, stack := range map[string]stack{"one family published": dualStack, "both published": dualNamed} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opts := defaults()
			opts.stack = stack
			simulate(t, opts, func(f *fleet) {
				installed(f)
				two := want(imageTwo)
				f.mustApply(two, "update")
				f.settled(two)
			})
		})
	}
}
