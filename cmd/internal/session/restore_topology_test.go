package session

import (
	"os"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/load"
)

// The in-cluster DNS servers parse the remaining topology, and exit if it is invalid.
func TestRemainingTopologyIsValid(t *testing.T) {
	t.Parallel()
	for _, example := range []string{"etcd", "bank"} {
		data, err := os.ReadFile("../../../docs/examples/" + example + "/topology.yaml")
		assert.NilError(t, err)
		file, _ := load.Parse(data, example)
		order := file.Spec.Rollout.Order
		file.Spec.Rollout.Approve, file.Spec.Rollout.Canary.Replicas = order, len(file.Replicas())
		for _, lost := range [][]string{order[:1], order[1:]} {
			remaining, err := LostClusterSelection{Lost: lost}.remainingTopology(file)
			assert.NilError(t, err)
			text, err := load.CanonicalYAML(remaining)
			assert.NilError(t, err)
			_, problems := load.Parse(text, example)
			assert.Check(t, len(problems.Errors()) == 0, "%s without %s: %v", example, lost, problems.Errors())
		}
	}
}
