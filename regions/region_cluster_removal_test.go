package regions

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

const fourClusterTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: generic
  base: ./base
  dns: {zone: bank.example.com}
  regions:
    - {name: ra, clusters: [{name: d, context: far, namespace: money, pools: {db: 2, log: 1}, zones: [z1]}, {name: a, replicas: 1}]}
    - {name: rb, clusters: [{name: b, replicas: 1}]}
    - {name: rc, clusters: [{name: c, replicas: 1}]}
`

// topologyWithoutFourthCluster returns a topology without cluster d, and its clusters' states after runs with and without d.
func topologyWithoutFourthCluster(t *testing.T) (*Topology, []ClusterState) {
	t.Helper()
	text := strings.Replace(fourClusterTopology, "{name: d, context: far, namespace: money, pools: {db: 2, log: 1}, zones: [z1]}, ", "", 1)
	reduced, _ := Parse([]byte(text), "")
	var states []ClusterState
	for _, name := range ClusterNames(reduced) {
		states = append(states, ClusterState{Cluster: name, UID: "uid-" + name, Stored: StateConfigMap{
			Exists: true, Clusters: map[string]string{"a": "uid-a", "b": "uid-b", "c": "uid-c", "d": "uid-d"},
			Topologies: newTopologyHistory(t, strings.Replace(fourClusterTopology, "far", "older", 1), fourClusterTopology, text),
		}})
	}
	return reduced, states
}

func newTopologyHistory(t *testing.T, texts ...string) (out TopologyHistory) {
	t.Helper()
	for _, text := range texts {
		var err error
		out, err = out.WithTopology(text)
		assert.NilError(t, err)
	}
	return out
}

func TestClustersToRemoveNeedsMajority(t *testing.T) {
	elsewhere := func(s *ClusterState, to string) {
		s.Stored.Topologies = newTopologyHistory(t, strings.Replace(fourClusterTopology, "far", to, 1))
	}
	for name, tt := range map[string]struct {
		edit            func(*Topology, []ClusterState)
		dropped, leaves bool
	}{
		"recorded in all clusters": {func(*Topology, []ClusterState) {}, true, true},
		"one has forgotten it":     {func(_ *Topology, s []ClusterState) { s[0].Stored.ForgetCluster("d") }, true, true},
		"most have forgotten it": {
			func(_ *Topology, s []ClusterState) { s[0].Stored.ForgetCluster("d"); s[1].Stored.ForgetCluster("d") }, false, false,
		},
		"new state ConfigMaps do not vote": {
			func(_ *Topology, s []ClusterState) { s[0].Stored.Clusters, s[1].Stored.Clusters = nil, nil }, true, true,
		},
		"one has another context": {func(_ *Topology, s []ClusterState) { elsewhere(&s[0], "mine") }, true, true},
		"each has another context": {
			func(_ *Topology, s []ClusterState) { elsewhere(&s[0], "mine"); elsewhere(&s[1], "yours") }, true, false,
		},
		"one has another UID": {func(_ *Topology, s []ClusterState) { s[0].Stored.Clusters["d"] = "x" }, true, true},
		"each has another UID": {
			func(_ *Topology, s []ClusterState) { s[0].Stored.Clusters["d"], s[1].Stored.Clusters["d"] = "x", "y" }, true, false,
		},
		"only one records its location": {
			func(_ *Topology, s []ClusterState) { s[0].Stored.Topologies, s[1].Stored.Topologies = "", "" }, true, false,
		},
		"it has another name": {
			func(t *Topology, s []ClusterState) {
				t.Spec.Regions[1].Clusters[0].Namespace, s[1].UID = "money", "uid-d"
			}, true, false,
		},
		"another one has its place": {func(t *Topology, _ []ClusterState) {
			t.Spec.Regions[1].Clusters[0].Namespace, t.Spec.Regions[1].Clusters[0].Context = "money", "far"
		}, true, false},
		"another namespace of its cluster stays": {func(_ *Topology, s []ClusterState) { s[1].UID = "uid-d" }, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			reduced, states := topologyWithoutFourthCluster(t)
			tt.edit(reduced, states)
			_, dropped := ClustersMissingFromTopology(reduced, states)["d"]
			removed := ClustersToRemove(reduced, states, ParseRecorded)
			assert.Equal(t, dropped, tt.dropped)
			assert.Equal(t, len(removed) == 1, tt.leaves)
			for _, l := range removed {
				assert.Equal(t, l.Region+" "+l.UID, "ra uid-d")
				assert.DeepEqual(t, l.Cluster, Cluster{
					Name: "d", Context: "far", Namespace: "money", Pools: map[string]int{"db": 0, "log": 0},
					Zones: []string{"z1"}, IsBeingRemoved: true,
				})
			}
		})
	}
}

func TestRemovedClusterMustProveOwnership(t *testing.T) {
	reduced, states := topologyWithoutFourthCluster(t)
	l := ClustersToRemove(reduced, states, ParseRecorded)[0]
	pods := []PodState{{ID: ReplicaID{Cluster: "d", Pool: "db"}}}
	for name, tt := range map[string]struct {
		state  ClusterState
		usable bool
	}{
		"as on record":        {ClusterState{UID: "uid-d", Pods: pods, Stored: states[0].Stored}, true},
		"empty":               {ClusterState{UID: "uid-d"}, true},
		"another cluster":     {ClusterState{UID: "uid-x", Pods: pods, Stored: states[0].Stored}, false},
		"another, and empty":  {ClusterState{UID: "uid-x"}, false},
		"pods, and no record": {ClusterState{UID: "uid-d", Pods: pods}, false},
		"it has removed the others": {ClusterState{UID: "uid-d", Pods: pods, Stored: StateConfigMap{
			Clusters: map[string]string{"d": "uid-d"}, Tombstones: Tombstones{{Name: "a", UID: "uid-a"}},
		}}, true},
		"it has removed another cluster of that name": {ClusterState{UID: "uid-d", Pods: pods, Stored: StateConfigMap{
			Clusters: map[string]string{"d": "uid-d"}, Tombstones: Tombstones{{Name: "a", UID: "uid-other"}},
		}}, false},
		"another deployment of that name": {
			ClusterState{UID: "uid-d", Stored: StateConfigMap{Exists: true, Clusters: map[string]string{
				"d": "uid-d",
				"a": "uid-other",
			}}}, false,
		},
	} {
		tt.state.Cluster = "d"
		assert.Equal(t, l.OwnershipProblem(tt.state) == "", tt.usable, name)
	}
}

func TestRemovedClusterHasNoVoteCAOrReplicas(t *testing.T) {
	reduced, states := topologyWithoutFourthCluster(t)
	removed := append(ClustersToRemove(reduced, states, ParseRecorded),
		RemovedCluster{Cluster: Cluster{Name: "e", IsBeingRemoved: true}, Region: "re"})
	extended := WithRemovedClusters(reduced, removed)
	assert.DeepEqual(t, ClusterNames(extended), []string{"a", "d", "b", "c", "e"})
	assert.DeepEqual(t, DeclaredLockVoters(extended), []string{"a", "b", "c"})
	assert.DeepEqual(t, extended.CAClusters(), []string{"a", "b", "c"})
	assert.DeepEqual(t, extended.Replicas(), reduced.Replicas())
	assert.DeepEqual(t, WithoutRemovedClusters(extended), reduced)
	assert.DeepEqual(t, ClusterNames(reduced), []string{"a", "b", "c"})
}

func TestTopologyFileCannotSetRemovalFlag(t *testing.T) {
	for _, key := range []string{"leaves", `"-"`} {
		parsed, problems := Parse([]byte(strings.Replace(fourClusterTopology, "{name: b, ", "{name: b, "+key+": true, ", 1)), "")
		assert.Assert(t, len(problems.Errors()) == 1 && !IsClusterBeingRemoved(parsed, "b"), "%s: %v", key, problems)
	}
}
