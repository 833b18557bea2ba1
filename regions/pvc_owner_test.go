package regions

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestParsePVCName(t *testing.T) {
	both := []string{"bank", "big-bank"}
	tests := []struct {
		claim   string
		pools   []string
		pool    string
		ordinal int
	}{
		{"data-bank-0", both, "bank", 0},
		{"data-bank-12", both, "bank", 12},
		{"data-big-bank-1", both, "big-bank", 1},
		{"data-big-bank-1", []string{"big-bank", "bank"}, "big-bank", 1},
		{"data-big-bank-1", []string{"bank"}, "bank", 1}, // template data-big
		{"wal-of-db-bank-3", both, "bank", 3},
		{"bank-0", both, "", 0},         // no template
		{"-bank-0", both, "", 0},        // an empty template name
		{"big-bank-0", both, "bank", 0}, // template big
		{"data-piggybank-0", both, "", 0},
		{"data-bank", both, "", 0},
		{"data-bank-", both, "", 0},
		{"data-bank-x", both, "", 0},
		{"data-bank-01", both, "", 0},
		{"data-bank-+1", both, "", 0},
		{"data-bank-99999999999999999999", both, "", 0},
		{"", both, "", 0},
		{"data-bank-0", nil, "", 0},
	}
	for _, tt := range tests {
		pool, ordinal, ok := ParsePVCName(tt.claim, tt.pools)
		if pool != tt.pool || ordinal != tt.ordinal || ok != (tt.pool != "") {
			t.Errorf("PVC %q of %v belongs to %q %d, %v; want %q %d", tt.claim, tt.pools, pool, ordinal, ok, tt.pool, tt.ordinal)
		}
	}
}

// A replica's PVC is attributed to it, unless a pool with a longer name also matches.
func TestPVCBelongsToExactlyOnePool(t *testing.T) {
	name := rapid.StringMatching(`[a-c](-?[a-c]){0,4}`)
	rapid.Check(t, func(t *rapid.T) {
		pools := rapid.SliceOfN(name, 1, 4).Draw(t, "pools")
		id := ReplicaID{Cluster: "c", Pool: rapid.SampledFrom(pools).Draw(t, "pool"), Ordinal: rapid.IntRange(0, 1000).Draw(t, "ordinal")}
		claim := PVCState{Name: name.Draw(t, "template") + "-" + id.Pod()}
		pool, ordinal, ok := ParsePVCName(claim.Name, pools)
		if !ok || ordinal != id.Ordinal || len(pool) < len(id.Pool) {
			t.Fatalf("PVC %s of %s belongs to %s-%d (%v)", claim.Name, id, pool, ordinal, ok)
		}
		state := ClusterState{Cluster: "c", PVCs: []PVCState{claim}}
		for _, p := range pools {
			state.StatefulSets = append(state.StatefulSets, StatefulSetState{Name: p})
		}
		owners := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(pools))), func(p string) bool {
			return !IsPVCOfReplica(state, claim, ReplicaID{Cluster: "c", Pool: p, Ordinal: id.Ordinal})
		})
		if !slices.Equal(owners, []string{pool}) {
			t.Fatalf("PVC %s belongs to %v, ClaimReplica returns %s", claim.Name, owners, pool)
		}
		if got := ReplicasWithPVCs(state, nil); len(got) != 1 || got[0].Pool != pool {
			t.Fatalf("replicas with PVCs: %v", got)
		}
	})
}

func TestIsClusterEmptied(t *testing.T) {
	pinned := func() []ClusterState {
		one := StateConfigMap{
			Exists: true, Clusters: map[string]string{"a": "uid-a", "b": "uid-b"},
			Database: DatabaseRecord{Installed: "r1"},
		}
		return []ClusterState{{Cluster: "a", Stored: one}, {Cluster: "b"}}
	}
	tests := map[string]struct {
		edit func(states []ClusterState)
		want bool
	}{
		"nothing left": {func([]ClusterState) {}, true},
		"a set":        {func(s []ClusterState) { s[1].StatefulSets = []StatefulSetState{{Name: "bank"}} }, false},
		"a pod":        {func(s []ClusterState) { s[1].Pods = []PodState{{}} }, false},
		"a volume":     {func(s []ClusterState) { s[1].PVCs = []PVCState{{Name: "data-bank-0"}} }, false},
		"a record": {func(s []ClusterState) {
			s[1].Stored = StateConfigMap{Exists: true, Inventory: []ObjectRef{{Kind: "StatefulSet", Name: "bank"}}}
		}, false},
		"state of a run that created nothing": {func(s []ClusterState) {
			s[1].Stored = StateConfigMap{Exists: true, Database: DatabaseRecord{Unverified: "r2"}}
		}, true},
		"unknown to all clusters": {func(s []ClusterState) { delete(s[0].Stored.Clusters, "b") }, false},
		"nothing installed":       {func(s []ClusterState) { s[0].Stored.Database = DatabaseRecord{IntentRun: "r1"} }, false},
		"an initialised one":      {func(s []ClusterState) { s[0].Stored.Database = DatabaseRecord{ClusterID: "id"} }, true},
		"one that only serves": {func(s []ClusterState) {
			s[0].Stored.Database, s[0].Pods = DatabaseRecord{}, []PodState{{Phase: "Running", Ready: true}}
		}, true},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			states := pinned()
			tt.edit(states)
			if got := IsClusterEmptied(&Topology{}, "b", states); got != tt.want {
				t.Errorf("emptied: %v", got)
			}
			if IsClusterEmptied(&Topology{}, "a", states) || IsClusterEmptied(&Topology{}, "c", states) {
				t.Error("an unobserved cluster, or one with a state ConfigMap, is treated as emptied")
			}
		})
	}
}

// The replicas of an emptied cluster are still members; those of a new cluster are not yet.
func TestLiveLayoutOfEmptiedCluster(t *testing.T) {
	topology, state := newObservedBankCluster(t)
	topology.Spec.Regions = topology.Spec.Regions[:2]
	lost := topology.Spec.Regions[1].Clusters[0]
	state.Stored = StateConfigMap{Exists: true, Clusters: map[string]string{"use1": "u"}, Database: DatabaseRecord{Installed: "r1"}}
	states := []ClusterState{state, {Cluster: lost.Name}}
	if n := len(LiveLayout(topology, states).Members); n != 3 {
		t.Errorf("a new region adds members: %d", n)
	}
	state.Stored.Clusters[lost.Name] = "u2"
	if n := len(LiveLayout(topology, states).Members); n != 3+lost.Replicas {
		t.Errorf("%d members, want %d", n, 3+lost.Replicas)
	}
}
