//go:build soak

package e2e

import (
	"path/filepath"
	"testing"
)

// If only the PVCs of a database remain, a new CA requires --new-ca, which must be repeated when a saved plan is applied.
func TestOnlyDisksAreLeft(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "disksleft")
	b.write(func(s *settings) {
		s.TLS = ""
	})
	b.apply()
	for _, cluster := range clusterNames {
		b.sandbox.kubectl(t, "", "--context", cluster, "-n", b.settings.Name, "delete", "statefulset", b.settings.Name,
			"--cascade=foreground")
	}
	b.losesAuthority(true)
	b.refusesNewAuthority("ca-gone")
	file := filepath.Join(b.dir, "new.plan")
	b.expect(0, "plan", "--new-ca", "-o", file)
	b.expect(10, "apply", file)
	b.expect(0, "apply", file, "--new-ca")
	b.expect(0, "certs", "check")
	b.expectSettled()
	b.expectEmpty()
}
