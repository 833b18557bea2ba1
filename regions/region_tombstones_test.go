package regions

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
)

// stateWithTombstones returns a cluster of the deployment that lists these tombstones.
func stateWithTombstones(cluster string, removed ...string) ClusterState {
	state := ClusterState{Cluster: cluster, UID: "uid-" + cluster, Namespace: "bank"}
	state.Stored = StateConfigMap{Exists: true, Clusters: map[string]string{cluster: state.UID}}
	for _, name := range removed {
		state.Stored.Tombstones = state.Stored.Tombstones.With(Tombstone{Name: name, Region: "r", Namespace: "bank", UID: "uid-" + name})
	}
	return state
}

func TestRecordedTombstones(t *testing.T) {
	t.Parallel()
	of := stateWithTombstones
	renamed, fenced, redirected := of("b"), of("b", "a"), of("b", "x")
	renamed.Cluster, fenced.Stored.Restore = "other", &RestoreRecord{Phase: RestoreFenced}
	redirected.Stored.Tombstones[0].Context = "elsewhere"
	for name, c := range map[string]struct {
		states []ClusterState
		want   string
	}{
		"majority":                          {[]ClusterState{of("a", "x"), of("b", "x"), of("c")}, "x"},
		"minority":                          {[]ClusterState{of("a", "x"), of("b"), of("c")}, ""},
		"tie":                               {[]ClusterState{of("a", "x"), of("b")}, ""},
		"one cluster cannot remove another": {[]ClusterState{of("a", "b"), of("b"), of("c")}, ""},
		"different locations":               {[]ClusterState{of("a", "x"), redirected}, ""},
		"returned clusters outnumber":       {[]ClusterState{of("a", "b", "c"), of("b"), of("c")}, "b c"},
		"returned under another name":       {[]ClusterState{of("a", "b"), renamed}, "b"},
		"returned with outdated tombstones": {[]ClusterState{of("a", "b", "c"), of("b", "x"), of("c", "x")}, "b c"},
		"returned without a later one":      {[]ClusterState{of("a", "b", "c", "x"), of("b"), of("c")}, "b c x"},
		"empty clusters":                    {[]ClusterState{of("a", "x"), {Cluster: "d"}, {Cluster: "e"}}, "x"},
		"both sides removed each other":     {[]ClusterState{of("a", "b", "c"), of("b", "a"), of("c", "a")}, "a b c"},
		"one side is fenced":                {[]ClusterState{of("a", "b"), fenced}, "b"},
		"invalid name":                      {[]ClusterState{of("a", "x; rm")}, ""},
	} {
		names := lists.Map(RecordedTombstones(c.states), func(t Tombstone) string { return t.Name })
		assert.Check(t, strings.Join(names, " ") == c.want, "%s: %v", name, names)
	}
}
