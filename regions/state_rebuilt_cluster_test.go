package regions

import (
	"testing"
	"time"
)

func TestLatestRebuildIgnoresClustersOwnEntry(t *testing.T) {
	t.Parallel()
	recordedIn := func(cluster, uid string, minute int, previous ...string) ClusterState {
		at := time.Date(2026, 3, 1, 12, minute, 0, 0, time.UTC)
		return ClusterState{Cluster: cluster, Stored: StateConfigMap{Rebuilt: map[string]ClusterRebuild{"a": {
			UID:          uid,
			PreviousUIDs: previous, At: at,
		}}}}
	}
	for name, test := range map[string]struct {
		states         []ClusterState
		recorded, live string
		outdated       bool
	}{
		"nothing recorded":                        {nil, "one", "two", false},
		"recorded by another cluster":             {[]ClusterState{recordedIn("b", "two", 1, "one")}, "one", "two", true},
		"recorded by the cluster itself":          {[]ClusterState{recordedIn("a", "two", 1, "one")}, "one", "two", false},
		"a copy elsewhere, of its own past":       {[]ClusterState{recordedIn("b", "copy", 1, "first")}, "one", "copy", false},
		"the previous cluster is reachable again": {[]ClusterState{recordedIn("b", "two", 1, "one")}, "two", "one", false},
		"and that was said": {
			[]ClusterState{recordedIn("b", "two", 1, "one"), recordedIn("c", "one", 2, "one", "two")}, "two", "one", true,
		},
		"and then the other one": {
			[]ClusterState{recordedIn("b", "two", 1, "one"), recordedIn("c", "one", 2, "one", "two")}, "one", "two", false,
		},
		"the third one, silent since one": {
			[]ClusterState{recordedIn("b", "three", 3, "one", "two"), recordedIn("c", "two", 2, "one")}, "one", "three", true,
		},
	} {
		if got := LatestClusterRebuild("a", test.states).ReplacesUID(test.recorded, test.live); got != test.outdated {
			t.Errorf("%s: recorded %s is outdated: %t", name, test.recorded, got)
		}
	}
}
