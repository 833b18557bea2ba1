package regions

import (
	"maps"
	"slices"
	"testing"

	"gotest.tools/v3/assert"
)

// Cluster d is recorded with context "far", namespace "money" and two pools, but is not in the file.
func TestClustersOutside(t *testing.T) {
	t.Parallel()
	all, none := func(string, string) bool { return true }, func(string, string) bool { return false }
	tombstone := func(states []ClusterState) {
		for i := range states {
			states[i].Stored.ForgetCluster("d")
			states[i].Stored.Tombstones = Tombstones{{Name: "d", Region: "ra", Context: "far", Namespace: "money", UID: "uid-d"}}
		}
	}
	for name, tt := range map[string]struct {
		edit    func([]ClusterState)
		selects func(cluster, region string) bool
		hasD    bool
	}{
		"a recorded cluster":      {func([]ClusterState) {}, none, true},
		"a selected tombstone":    {tombstone, func(_, region string) bool { return region == "ra" }, true},
		"an unselected tombstone": {tombstone, none, false},
		"a tombstone in only one cluster": {
			func(s []ClusterState) { tombstone(s); s[1].Stored.Tombstones = nil }, all, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			file, states := topologyWithoutFourthCluster(t)
			states = states[:2]
			tt.edit(states)
			got := ClustersOutside(WithoutClusters(file, []string{"c"}), file, states, tt.selects, ParseRecorded)
			assert.Equal(t, len(got) == 2, tt.hasD)
			for i, l := range got {
				assert.Equal(t, l.Cluster.Name, []string{"c", "d"}[i])
				assert.Equal(t, l.Region, []string{"rc", "ra"}[i])
				assert.Equal(t, l.UID, "uid-"+l.Cluster.Name)
				assert.Assert(t, l.Cluster.IsBeingRemoved && l.Cluster.Replicas == 0)
				assert.DeepEqual(t, l.ListedBy, map[string]string{"a": "uid-a", "b": "uid-b"})
			}
			if tt.hasD {
				assert.Equal(t, got[1].Cluster.Context+"/"+got[1].Cluster.Namespace, "far/money")
				assert.DeepEqual(t, slices.Sorted(maps.Keys(got[1].Cluster.Pools)), []string{"db", "log"})
			}
		})
	}
}

// Without an agreed UID, whatever runs behind a lost cluster's context must not be stopped.
func TestClustersOutsideNeedAnAgreedUID(t *testing.T) {
	t.Parallel()
	file, states := topologyWithoutFourthCluster(t)
	states[0].Stored.Clusters["c"] = "forged"
	lost := ClustersOutside(WithoutClusters(file, []string{"c"}), file, states[:2], nil, ParseRecorded)[0]
	assert.Equal(t, lost.Cluster.Name, "c")
	for _, uid := range []string{"forged", "uid-c"} {
		assert.Assert(t, lost.OwnershipProblem(ClusterState{Cluster: "c", UID: uid}) != "", uid)
	}
}
