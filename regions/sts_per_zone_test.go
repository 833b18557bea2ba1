package regions

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"
)

// perZoneTopologyYAML returns good/bank.yaml with a StatefulSet per zone, and the given old/new replacements.
func perZoneTopologyYAML(t testing.TB, edits ...string) string {
	t.Helper()
	edits = append([]string{"{zone: podLabel}", "{zone: statefulSetPerZone}"}, edits...)
	text := string(mustReadFile(t, "testdata/good/bank.yaml"))
	for i := 0; i < len(edits); i += 2 {
		if !strings.Contains(text, edits[i]) {
			t.Fatalf("the good topology has no %q", edits[i])
		}
		text = strings.Replace(text, edits[i], edits[i+1], 1)
	}
	return text
}

func mustParseTopology(t testing.TB, text string) *Topology {
	t.Helper()
	top, problems := Parse([]byte(text), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	return top
}

func TestPoolsPerZone(t *testing.T) {
	top := mustParseTopology(t, perZoneTopologyYAML(t, "replicas: 3", "replicas: 5"))
	want := []PoolSize{{"bank-us-east1-b", "us-east1-b", 2}, {"bank-us-east1-c", "us-east1-c", 2}, {"bank-us-east1-d", "us-east1-d", 1}}
	cluster, _ := top.ClusterByName("use1")
	if got := top.Pools(cluster); !slices.Equal(got, want) {
		t.Errorf("pools %v, want %v", got, want)
	}
	var first []string
	for _, id := range AssignSeeds(top, nil) {
		first = append(first, id.String())
	}
	wantSeeds := []string{
		"use1/bank-us-east1-b-0", "usw1/bank-us-west1-a-0", "euw1/bank-europe-west1-b-0", "use1/bank-us-east1-c-0",
		"usw1/bank-us-west1-b-0",
	}
	if !slices.Equal(first, wantSeeds) {
		t.Errorf("slots %v, want %v", first, wantSeeds)
	}
}

func TestInvalidPerZoneStatefulSetNames(t *testing.T) {
	long := strings.Repeat("a", 44)
	tests := []struct {
		name  string
		edits []string
		code  string
		line  int
	}{
		{"upper case", []string{"[us-east1-b,", "[US-east1-b,"}, "invalid-zone", 36},
		{"a dot", []string{"[us-west1-a,", "[us.west1,"}, "invalid-zone", 44},
		{"too long by one", []string{"  name: bank\n", "  name: " + long[:42] + "\n"}, "name-too-long", 36},
		{"generic", []string{
			"  profile: cockroachdb", "  profile: generic\n  base: ./base", "  storage: {size: 100Gi, className: fast-ssd}\n", "",
			"  resources:\n    requests: {cpu: \"4\", memory: 16Gi}\n    limits: {cpu: \"4\", memory: 16Gi}\n", "",
			"{failure: region, voters: 5, whileUpdating: zone}", "{}",
		}, "not-supported-yet", 13},
		{"a base of the user's own", []string{
			"  profile: cockroachdb", "  profile: cockroachdb\n  base: ./base", "  storage: {size: 100Gi, className: fast-ssd}\n", "",
			"  resources:\n    requests: {cpu: \"4\", memory: 16Gi}\n    limits: {cpu: \"4\", memory: 16Gi}\n", "",
		}, "not-supported-yet", 13},
	}
	var output strings.Builder
	for _, tt := range tests {
		_, problems := Parse([]byte(perZoneTopologyYAML(t, tt.edits...)), "topology.yaml")
		i := slices.IndexFunc(problems, func(p Problem) bool { return p.Code == tt.code && p.Line == tt.line })
		if i < 0 {
			t.Fatalf("%s: no %s on line %d in:\n%v", tt.name, tt.code, tt.line, problems)
		}
		fmt.Fprintf(&output, "%s: %v\n", tt.name, problems[i])
	}
	golden.Assert(t, output.String(), "errors-zones-of-sets.golden")
	if _, problems := Parse([]byte(perZoneTopologyYAML(t, "  name: bank\n", "  name: "+long[:36]+"\n", "zones: [europe-west1-b",
		"zones: [europe-west-b")), "topology.yaml"); len(problems.Errors()) > 0 {
		t.Errorf("a name of 52 characters is refused: %v", problems)
	}
}

// drawPerZoneCluster generates a cluster, and topologies for it with a StatefulSet per zone and with a single one.
func drawPerZoneCluster(r *rapid.T) (perZone, one *Topology, c Cluster) {
	var zones []string
	for i := range rapid.IntRange(1, 5).Draw(r, "zones") {
		zones = append(zones, fmt.Sprintf("z%d", (i*7+3)%5)) // not in alphabetical order
	}
	c = Cluster{Name: "c1", Zones: zones, Replicas: rapid.IntRange(0, 17).Draw(r, "replicas")}
	make := func(zoneSource string) *Topology {
		return &Topology{Metadata: Metadata{Name: "bank"}, Spec: Spec{
			Profile: "cockroachdb", Locality: Locality{Zone: zoneSource}, Regions: []Region{{Name: "r", Clusters: []Cluster{c}}},
		}}
	}
	return make(LocalityStatefulSetPerZone), make(LocalityPodLabel), c
}

// Names are unique, zones are balanced, a scale-up moves or renames no replica, and updates and scale-ups visit the zones in the same
// order as with a single StatefulSet.
func TestPerZoneMatchesSingleStatefulSet(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		top, one, c := drawPerZoneCluster(r)
		sizes := map[string]int{}
		seen := map[string]bool{}
		replicas := top.Replicas()
		if len(replicas) != c.Replicas {
			r.Fatalf("%d replicas of %d", len(replicas), c.Replicas)
		}
		for _, m := range replicas {
			if seen[m.ID.Pod()] || m.ID.Pool != "bank-"+m.Zone {
				r.Fatalf("%s in zone %s is there twice, or elsewhere", m.ID, m.Zone)
			}
			seen[m.ID.Pod()] = true
			sizes[m.Zone]++
		}
		for _, zone := range c.Zones {
			if n := sizes[zone]; n < c.Replicas/len(c.Zones) || n > (c.Replicas+len(c.Zones)-1)/len(c.Zones) {
				r.Fatalf("zone %s has %d of %d replicas over %d zones", zone, n, c.Replicas, len(c.Zones))
			}
		}
		grown := c
		grown.Replicas += rapid.IntRange(0, 7).Draw(r, "more")
		top.Spec.Regions[0].Clusters[0] = grown
		for _, m := range replicas {
			if !slices.Contains(top.Replicas(), m) {
				r.Fatalf("%s moved when %d replicas became %d", m.ID, c.Replicas, grown.Replicas)
			}
		}
		top.Spec.Regions[0].Clusters[0] = c
		for _, order := range []func(*Topology) func(a, b Replica) int{
			func(t *Topology) func(a, b Replica) int {
				return func(a, b Replica) int { return t.CompareUpdateOrder(c, a.ID, b.ID) }
			},
			func(t *Topology) func(a, b Replica) int {
				return func(a, b Replica) int { return t.CompareScaleUpOrder(c, a.ID, b.ID) }
			},
		} {
			if got, want := zonesInReplicaOrder(top, order(top)), zonesInReplicaOrder(one, order(one)); !slices.Equal(got, want) {
				r.Fatalf("the zones' order is %v, with one set %v", got, want)
			}
		}
	})
}

func zonesInReplicaOrder(t *Topology, order func(a, b Replica) int) []string {
	var out []string
	for _, m := range slices.SortedFunc(slices.Values(t.Replicas()), order) {
		out = append(out, m.Zone)
	}
	return out
}

func TestPoolsOfOtherLocalityAreRecognized(t *testing.T) {
	perZone, one := mustParseTopology(t, perZoneTopologyYAML(t)), mustParseTopology(t, string(mustReadFile(t, "testdata/good/bank.yaml")))
	generic := mustParseTopology(t, string(mustReadFile(t, "testdata/good/generic.yaml")))
	adopted := mustParseTopology(t, string(mustReadFile(t, "testdata/good/adopted.yaml")))
	for name, tt := range map[string]struct {
		top       *Topology
		set       string
		isFormer  bool
		lookedFor bool
	}{
		"the one set":            {perZone, "bank", true, true},
		"its own":                {perZone, "bank-us-east1-b", false, false},
		"a zone's":               {one, "bank-us-east1-b", true, true},
		"of a zone that is gone": {one, "bank-us-east1-z", true, false},
		"the one there is":       {one, "bank", false, false},
		"somebody's":             {one, "vault-0", false, false},
		"the user's":             {generic, "shop-a", false, false},
		"the user's, adopted":    {adopted, "shop-a", false, false},
	} {
		c := tt.top.Spec.Regions[0].Clusters[0]
		if got := tt.top.IsOtherLocalityPool(tt.set); got != tt.isFormer {
			t.Errorf("%s: %s is of another locality: %v", name, tt.set, got)
		}
		if got := slices.Contains(tt.top.OtherLocalityPools(c), tt.set); got != tt.lookedFor {
			t.Errorf("%s: %s is looked for: %v", name, tt.set, got)
		}
	}
}

// Observed replicas are in the zone of their StatefulSet.
func TestLiveLayoutPerZone(t *testing.T) {
	top := mustParseTopology(t, perZoneTopologyYAML(t))
	state := ClusterState{Cluster: "use1", StatefulSets: []StatefulSetState{{Name: "bank-us-east1-c", Replicas: 2}}}
	for _, m := range LiveLayout(top, []ClusterState{state}).Members {
		if m.ID.Cluster == "use1" && (m.Zone != "us-east1-c" || m.ID.Pool != "bank-us-east1-c") {
			t.Errorf("%s is in zone %q", m.ID, m.Zone)
		}
	}
}
