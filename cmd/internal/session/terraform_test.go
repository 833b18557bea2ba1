package session

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestRecordedDeploymentTakesOnlyConfirmationsFromTheFile(t *testing.T) {
	t.Parallel()
	parse := func(keyFile string) *regions.Topology {
		topology, _ := load.Parse([]byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: etcd
  dns: {zone: bank.example.com, publish: [{rfc2136: {server: "127.0.0.1:1", keyFile: `+keyFile+`}}]}
  regions: [{name: r, clusters: [{name: listed, replicas: 1}, {name: added, replicas: 1}, {name: lost, replicas: 1}]}]
`), "")
		return topology
	}
	observed := []planner.Observation{{Cluster: "listed"}, {Cluster: "added"}, {Cluster: "lost", Unreachable: "timed out"}}
	d, err := new(Session).newRecordedDeployment(parse("recorded"), nil, observed)
	assert.NilError(t, err)
	assert.DeepEqual(t, d.ClusterNames(), []string{"listed", "added", "lost"})
	assert.Equal(t, len(d.Topology.Spec.DNS.Publish), 0)

	file := &Deployment{
		Topology: regions.WithoutClusters(parse("local"), []string{"added", "lost"}),
		Desired:  map[string][]map[string]any{"listed": {{"kind": "ClusterRole"}}},
	}
	d, err = new(Session).newRecordedDeployment(parse("recorded"), file, observed)
	assert.NilError(t, err)
	assert.DeepEqual(t, d.ClusterNames(), []string{"listed", "added"})
	assert.Equal(t, d.Topology.Spec.DNS.Publish[0].RFC2136.KeyFile, "local")
	assert.DeepEqual(t, d.Desired["listed"], file.Desired["listed"])

	file.Topology.Spec.Regions[0].Clusters[0].Context = "another-environment"
	d, err = new(Session).newRecordedDeployment(parse("recorded"), file, observed)
	assert.NilError(t, err)
	assert.DeepEqual(t, d.ClusterNames(), []string{"listed", "added", "lost"})
	assert.Equal(t, len(d.Topology.Spec.DNS.Publish), 0)
}
