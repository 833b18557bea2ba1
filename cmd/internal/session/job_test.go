package session

import (
	"os"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/manifest"
)

func TestJobSimulatesWithoutTheTopologysFiles(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../../../docs/examples/bank/topology.yaml")
	assert.NilError(t, err)
	parsed, err := ParseTopology(data, "the recorded topology")
	assert.NilError(t, err)
	parsed.isRecorded = true
	cluster := &parsed.Topology.Spec.Regions[0].Clusters[0]
	parsed.Topology.Spec.Components, cluster.Components = []string{"./absent"}, []string{"./absent-too"}

	s := &Session{Env: os.Getenv}
	d, err := s.BuildDeployment(parsed)
	assert.NilError(t, err)
	in, err := s.SimulationInput(d)
	assert.NilError(t, err)
	assert.Assert(t, manifest.FindObject(in.Desired[cluster.Name], "Namespace", cluster.Namespace) != nil)
	assert.Equal(t, len(cluster.Components), 1, "the Job's own topology must not change")
}
