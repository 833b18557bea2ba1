package regions

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

const withFourth = `apiVersion: quorate.dev/v1alpha1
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

// fourthDropped returns a topology without cluster d, and its clusters' states after runs with and without d.
func fourthDropped(t *testing.T) (*Topology, []ClusterState) {
	t.Helper()
	text := strings.Replace(withFourth, "{name: d, context: far, namespace: money, pools: {db: 2, log: 1}, zones: [z1]}, ", "", 1)
	narrow, _ := Parse([]byte(text), "")
	var states []ClusterState
	for _, name := range ClusterNames(narrow) {
		states = append(states, ClusterState{Cluster: name, UID: "uid-" + name, Record: Record{
			Exists: true, Clusters: map[string]string{"a": "uid-a", "b": "uid-b", "c": "uid-c", "d": "uid-d"},
			Topologies: recordedTexts(t, strings.Replace(withFourth, "far", "older", 1), withFourth, text),
		}})
	}
	return narrow, states
}

func recordedTexts(t *testing.T, texts ...string) (out Topologies) {
	t.Helper()
	for _, text := range texts {
		var err error
		out, err = out.With(text)
		assert.NilError(t, err)
	}
	return out
}

func TestWhoLeaves(t *testing.T) {
	elsewhere := func(s *ClusterState, to string) {
		s.Record.Topologies = recordedTexts(t, strings.Replace(withFourth, "far", to, 1))
	}
	for name, tt := range map[string]struct {
		edit            func(*Topology, []ClusterState)
		dropped, leaves bool
	}{
		"recorded in all clusters": {func(*Topology, []ClusterState) {}, true, true},
		"one has forgotten it":     {func(_ *Topology, s []ClusterState) { s[0].Record.Forget("d") }, true, true},
		"most have forgotten it": {
			func(_ *Topology, s []ClusterState) { s[0].Record.Forget("d"); s[1].Record.Forget("d") }, false, false,
		},
		"new state ConfigMaps do not vote": {
			func(_ *Topology, s []ClusterState) { s[0].Record.Clusters, s[1].Record.Clusters = nil, nil }, true, true,
		},
		"one has another context": {func(_ *Topology, s []ClusterState) { elsewhere(&s[0], "mine") }, true, true},
		"each has another context": {
			func(_ *Topology, s []ClusterState) { elsewhere(&s[0], "mine"); elsewhere(&s[1], "yours") }, true, false,
		},
		"one has another UID": {func(_ *Topology, s []ClusterState) { s[0].Record.Clusters["d"] = "x" }, true, true},
		"each has another UID": {
			func(_ *Topology, s []ClusterState) { s[0].Record.Clusters["d"], s[1].Record.Clusters["d"] = "x", "y" }, true, false,
		},
		"only one records its location": {
			func(_ *Topology, s []ClusterState) { s[0].Record.Topologies, s[1].Record.Topologies = "", "" }, true, false,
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
			narrow, states := fourthDropped(t)
			tt.edit(narrow, states)
			_, dropped := Dropped(narrow, states)["d"]
			leavers := Leavers(narrow, states)
			assert.Equal(t, dropped, tt.dropped)
			assert.Equal(t, len(leavers) == 1, tt.leaves)
			for _, l := range leavers {
				assert.Equal(t, l.Region+" "+l.UID, "ra uid-d")
				assert.DeepEqual(t, l.Cluster, Cluster{
					Name: "d", Context: "far", Namespace: "money", Pools: map[string]int{"db": 0, "log": 0},
					Zones: []string{"z1"}, Leaves: true,
				})
			}
		})
	}
}

func TestLeaverSpeaksForItself(t *testing.T) {
	narrow, states := fourthDropped(t)
	l := Leavers(narrow, states)[0]
	pods := []PodState{{ID: ReplicaID{Cluster: "d", Pool: "db"}}}
	for name, tt := range map[string]struct {
		state  ClusterState
		usable bool
	}{
		"as on record":        {ClusterState{UID: "uid-d", Pods: pods, Record: states[0].Record}, true},
		"empty":               {ClusterState{UID: "uid-d"}, true},
		"another cluster":     {ClusterState{UID: "uid-x", Pods: pods, Record: states[0].Record}, false},
		"another, and empty":  {ClusterState{UID: "uid-x"}, false},
		"pods, and no record": {ClusterState{UID: "uid-d", Pods: pods}, false},
		"another deployment of that name": {
			ClusterState{UID: "uid-d", Record: Record{Exists: true, Clusters: map[string]string{"d": "uid-d", "a": "uid-other"}}}, false,
		},
	} {
		tt.state.Cluster = "d"
		assert.Equal(t, l.Disowns(tt.state) == "", tt.usable, name)
	}
}

func TestWidened(t *testing.T) {
	narrow, states := fourthDropped(t)
	leavers := append(Leavers(narrow, states), Leaver{Cluster: Cluster{Name: "e", Leaves: true}, Region: "re"})
	wide := Widened(narrow, leavers)
	assert.DeepEqual(t, ClusterNames(wide), []string{"a", "d", "b", "c", "e"})
	assert.DeepEqual(t, Voters(wide), []string{"a", "b", "c"})
	assert.DeepEqual(t, wide.CAClusters(), []string{"a", "b", "c"})
	assert.DeepEqual(t, wide.Replicas(), narrow.Replicas())
	assert.DeepEqual(t, Staying(wide), narrow)
	assert.DeepEqual(t, ClusterNames(narrow), []string{"a", "b", "c"})
}

func TestNoFileSaysThatAClusterLeaves(t *testing.T) {
	for _, key := range []string{"leaves", `"-"`} {
		parsed, problems := Parse([]byte(strings.Replace(withFourth, "{name: b, ", "{name: b, "+key+": true, ", 1)), "")
		assert.Assert(t, len(problems.Errors()) == 1 && !Leaves(parsed, "b"), "%s: %v", key, problems)
	}
}
