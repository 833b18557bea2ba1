//go:build soak

package e2e

import (
	"path/filepath"
	"testing"
)

// If only the PVCs of a database remain, a new CA requires --new-ca, which must be repeated when a saved plan is applied.
func TestNewCARequiresFlagWhenOnlyPVCsRemain(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "disksleft")
	d.writeTopology(func(s *topologySettings) {
		s.TLS = ""
	})
	d.mustApply()
	for _, cluster := range clusterNames {
		d.sandbox.kubectl(t, "", "--context", cluster, "-n", d.settings.Name, "delete", "statefulset", d.settings.Name,
			"--cascade=foreground")
	}
	d.deleteCASecrets(true)
	d.expectNewCARefused("ca-gone")
	file := filepath.Join(d.dir, "new.plan")
	d.expectExit(0, "plan", "--new-ca", "-o", file)
	d.expectExit(10, "apply", file)
	d.expectExit(0, "apply", file, "--new-ca")
	d.expectExit(0, "certs", "check")
	d.expectSteadyState()
	d.expectEmptyPlan()
}
