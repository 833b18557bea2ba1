package regions

import (
	"testing"
	"time"
)

func TestRebuiltNow(t *testing.T) {
	t.Parallel()
	said := func(cluster, uid string, minute int, former ...string) ClusterState {
		at := time.Date(2026, 3, 1, 12, minute, 0, 0, time.UTC)
		return ClusterState{Cluster: cluster, Record: Record{Rebuilt: map[string]Rebuilt{"a": {UID: uid, Former: former, At: at}}}}
	}
	for name, test := range map[string]struct {
		states            []ClusterState
		recorded, answers string
		outdated          bool
	}{
		"nothing recorded":                        {nil, "one", "two", false},
		"recorded by another cluster":             {[]ClusterState{said("b", "two", 1, "one")}, "one", "two", true},
		"recorded by the cluster itself":          {[]ClusterState{said("a", "two", 1, "one")}, "one", "two", false},
		"a copy elsewhere, of its own past":       {[]ClusterState{said("b", "copy", 1, "first")}, "one", "copy", false},
		"the previous cluster is reachable again": {[]ClusterState{said("b", "two", 1, "one")}, "two", "one", false},
		"and that was said": {
			[]ClusterState{said("b", "two", 1, "one"), said("c", "one", 2, "one", "two")}, "two", "one", true,
		},
		"and then the other one": {
			[]ClusterState{said("b", "two", 1, "one"), said("c", "one", 2, "one", "two")}, "one", "two", false,
		},
		"the third one, silent since one": {
			[]ClusterState{said("b", "three", 3, "one", "two"), said("c", "two", 2, "one")}, "one", "three", true,
		},
	} {
		if got := RebuiltNow("a", test.states).Replaces(test.recorded, test.answers); got != test.outdated {
			t.Errorf("%s: recorded %s is outdated: %t", name, test.recorded, got)
		}
	}
}
