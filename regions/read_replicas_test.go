package regions

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
)

const topologyWithReadReplicas = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: postgres
  image: example.com/postgres:17.1
  sidecars: {etcd: {image: "example.com/etcd:v3.6.16"}}
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: "1", memory: 1Gi}, limits: {memory: 1Gi}}
  readReplicaResources: {requests: {cpu: "2"}}
  locality: {zone: none}
  dns: {zone: bank.example.com, publish: [{serve: {listen: "0.0.0.0:53"}}]}
  regions:
    - {name: far, clusters: [{name: far1, readReplicas: 1}]}
    - {name: east, clusters: [{name: east0, readReplicas: 3}, {name: east1, replicas: 1}]}
    - {name: west, clusters: [{name: west1, replicas: 1, readReplicas: 2}]}
    - {name: north, clusters: [{name: north1, replicas: 1}]}
`

func TestReadReplicasDoNotVote(t *testing.T) {
	t.Parallel()
	topology, problems := Parse([]byte(topologyWithReadReplicas), "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	counts := []int{len(topology.Replicas()), len(topology.MemberReplicas()), len(DeclaredLayout(topology).Members)}
	assert.DeepEqual(t, counts, []int{9, 3, 3})
	assert.DeepEqual(t, DeclaredLockVoters(topology), []string{"east1", "north1", "west1"})
	west, _ := topology.ClusterByName("west1")
	assert.DeepEqual(t, topology.ReadReplicaResourcesOf(west).Requests, map[string]string{"cpu": "2", "memory": "1Gi"})
}

func TestInvalidReadReplicas(t *testing.T) {
	t.Parallel()
	for _, k := range []struct{ old, new, code string }{
		{"readReplicas: 2", "readReplicas: -1", "invalid-replicas"},
		{"far1, readReplicas: 1", "far1, readReplicas: 0", "unsupported-layout"},
		{"north1, replicas: 1", "north1, readReplicas: 1", "unsupported-layout"},
		{`{cpu: "2"}`, "{memory: 2Gi}", "requests-over-limits"},
		{`{cpu: "2"}`, "{memory: 2m}", "invalid-quantity"},
		{"  locality:", "  preferredLeaderRegions: [far]\n  locality:", "invalid-leader-region"},
		{"profile: postgres", "profile: etcd", "not-for-profile"},
		{"{name: bank}", "{name: " + strings.Repeat("b", 52-4) + "}", "name-too-long"},
	} {
		_, problems := Parse([]byte(strings.Replace(topologyWithReadReplicas, k.old, k.new, 1)), "topology.yaml")
		found := lists.Filter(problems.Errors(), func(p Problem) bool { return p.Code == k.code })
		assert.Check(t, len(found) > 0, "%s: %v", k.new, problems)
	}
}
