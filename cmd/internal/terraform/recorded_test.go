package terraform

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// recordedState names clusters by single letters. The topologies are in the order in which they were applied.
func recordedState(t *testing.T, name, members string, topologies ...string) regions.ClusterState {
	t.Helper()
	s := regions.ClusterState{Cluster: name, UID: name, Namespace: "bank"}
	s.Stored.Clusters = map[string]string{}
	for _, member := range members {
		s.Stored.Clusters[string(member)] = string(member)
	}
	for _, clusters := range topologies {
		text := []byte("apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata: {name: bank}\nspec:\n  profile: ./absent\n  regions:\n")
		for _, c := range clusters {
			text = fmt.Appendf(text, "    - {name: %c, clusters: [{name: %c, replicas: 1}]}\n", c, c)
		}
		var err error
		s.Stored.Topologies, err = s.Stored.Topologies.WithTopology(string(text))
		assert.NilError(t, err)
	}
	return s
}

func TestRecordedTopology(t *testing.T) {
	t.Parallel()
	type states = []regions.ClusterState
	id := Identity{"bank", "bank", map[string]Location{"a": {"renamed", "bank"}}, nil}
	b, c := recordedState(t, "b", "abc", "abc"), recordedState(t, "c", "abc", "abc")
	recovered, grown := recordedState(t, "a", "a", "abc"), recordedState(t, "a", "ade", "abc", "ade")
	for _, lost := range []string{"b", "c"} {
		recovered.Stored.Tombstones = append(recovered.Stored.Tombstones,
			regions.Tombstone{Name: lost, Region: lost, Context: lost, Namespace: "bank", UID: lost})
	}
	grown.Stored.Tombstones = recovered.Stored.Tombstones
	for name, test := range map[string]struct {
		states states
		want   string
	}{
		"a region was added":      {states{recordedState(t, "a", "abc", "ab", "abc"), recordedState(t, "b", "abc", "ab", "abc")}, "abc"},
		"a region was removed":    {states{recordedState(t, "a", "a", "ab", "a"), recordedState(t, "b", "", "ab")}, "a"},
		"a removal is unfinished": {states{recordedState(t, "a", "ab", "ab", "a"), recordedState(t, "b", "ab", "ab", "a")}, "ab"},
		"one cluster disagrees":   {states{recordedState(t, "a", "ax", "abc", "ax"), b, c}, "abc"},
		"after a recovery":        {states{recovered}, "a"},
		"the lost side returns":   {states{grown, b, c}, "ade"},
	} {
		found := id.RecordedTopology(test.states)
		assert.Assert(t, found != nil, name)
		assert.Equal(t, strings.Join(slices.Sorted(maps.Keys(Locations(found))), ""), test.want, name)
		assert.Equal(t, len(regions.ClustersBeingRemoved(found)), 0, name)
		assert.Equal(t, Locations(found)["a"].Context, "renamed", name)
	}
	assert.Assert(t, id.RecordedTopology(states{recordedState(t, "a", "ab", "ab"), b}) == nil, "no majority")
	assert.Assert(t, Identity{Name: "bank", Namespace: "other"}.RecordedTopology(states{b, c}) == nil)
}
