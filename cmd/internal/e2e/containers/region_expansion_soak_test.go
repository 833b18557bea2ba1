//go:build soak

package containers

import "testing"

func TestRegionExpansionToFiveMembers(t *testing.T) {
	runExpansionScenario(t, "five", upstreamEtcdVariant, 2, 2, 1)
}

// This etcd has no flags and no probes, and its pods start and stop in order.
func TestRegionExpansionOfEnvConfiguredEtcd(t *testing.T) {
	runExpansionScenario(t, "variables", installVariant{manifests: "etcd-variables.yaml", statefulSet: "store", service: "store"}, 1, 1, 1)
}
