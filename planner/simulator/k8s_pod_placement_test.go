package simulator

import (
	"os"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// The failures that a rehearsal reports depend on this placement.
func TestEachReplicaHasOwnNodeInItsZone(t *testing.T) {
	for _, file := range []string{"pools.yaml", "bank.yaml"} {
		data, err := os.ReadFile("../../regions/testdata/good/" + file)
		if err != nil {
			t.Fatal(err)
		}
		topology, problems := load.Parse(data, file)
		if len(problems.Errors()) > 0 {
			t.Fatal(problems)
		}
		f := New(topology, Assumptions{Restart: time.Second})
		taken := map[string]regions.ReplicaID{}
		for _, r := range topology.Replicas() {
			p := &fakePod{fakeStatefulSet: &fakeStatefulSet{fakeCluster: f.clusters[r.ID.Cluster]}, id: r.ID}
			node := nodeName(p.fakeCluster, p.originalNode())
			if other, found := taken[node]; found {
				t.Errorf("%s: %s and %s are both on %s", file, r.ID, other, node)
			}
			if taken[node] = r.ID; p.nodeZone(p.originalNode()) != r.Zone {
				t.Errorf("%s: %s is in zone %s, not %s", file, r.ID, p.nodeZone(p.originalNode()), r.Zone)
			}
		}
	}
}
