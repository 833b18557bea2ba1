//go:build soak

package containers

import "testing"

func TestSpreadToFive(t *testing.T) { spreads(t, "five", published, 2, 2, 1) }

// This etcd has no flags and no probes, and its pods start and stop in order.
func TestSpreadOfAnotherForm(t *testing.T) {
	spreads(t, "variables", form{manifests: "etcd-variables.yaml", set: "store", service: "store"}, 1, 1, 1)
}
