//go:build soak

package containers

import "testing"

// TestSpreadToFive is TestSpread with two members in each of two regions, and one in the third.
func TestSpreadToFive(t *testing.T) { spreads(t, "five", published, 2, 2, 1) }

// TestSpreadOfAnotherForm is TestSpread for an etcd without flags and probes, whose pods come and go in order.
func TestSpreadOfAnotherForm(t *testing.T) {
	spreads(t, "variables", form{manifests: "etcd-variables.yaml", set: "store", service: "store"}, 1, 1, 1)
}
