package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const perZone = "locality: {zone: statefulSetPerZone}"

func zoned(f fataler, text string) *regions.Topology {
	f.Helper()
	return deployment(f, "cockroachdb", text, promised, perZone)
}

func addPerZone(t *testing.T, all map[string]func() *world) {
	t.Helper()
	const five = "us: use1*5; west: usw1*3; eu: euw1*2"
	all["perzone-install"] = func() *world { return newWorld(t, zoned(t, five), "A") }
	all["perzone-update"] = func() *world { return installed(t, zoned(t, five)).change(to("B")) }
	all["perzone-scale-out"] = func() *world {
		return installed(t, zoned(t, five)).change(func(w *world) { w.topology = zoned(w, "us: use1*8; west: usw1*4; eu: euw1*2") })
	}
	all["perzone-repair"] = func() *world {
		return installed(t, zoned(t, five)).change(to("C")).change(func(w *world) {
			w.put("use1/bank-use1-a", "template=Z partition=1 pods=A,Z!")
			w.put("use1/bank-use1-b", "template=Z partition=2")
		})
	}
	all["perzone-static-update"] = func() *world {
		return installed(t, deployment(t, "etcd", "us: use1*2; west: usw1*2; eu: euw1*1", staticPlan, perZone)).change(to("B"))
	}
}

// touched returns the cluster and zone of the replica that each step of a kind targets, in plan order.
func touched(w *world, p *planner.Plan, kind planner.Kind) []string {
	zones := map[regions.ReplicaID]string{}
	for _, m := range w.topology.Replicas() {
		zones[m.ID] = m.Zone
	}
	var out []string
	for _, s := range p.Steps {
		if s.Kind == kind && len(s.Payload.Targets) == 1 {
			out = append(out, s.Cluster+" "+zones[s.Payload.Targets[0]])
		}
	}
	return out
}

func TestPerZoneOrder(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		n, m := rapid.IntRange(3, 5).Draw(r, "replicas"), rapid.IntRange(0, 4).Draw(r, "more")
		layout, more := fmt.Sprintf("us: use1*%d; eu: euw1*2", n), fmt.Sprintf("us: use1*%d; eu: euw1*2", n+m)
		var updates, additions [][]string
		for _, extra := range [][]string{{}, {perZone}} {
			w := installed(r, deployment(r, "cockroachdb", layout, append(extra, "survive: {failure: none, voters: 3}")...))
			w.image = "B"
			p := w.build()
			updates = append(updates, touched(w, p, planner.KindPartition))
			w.run(p)
			w.topology = deployment(r, "cockroachdb", more, append(extra, "survive: {failure: none, voters: 3}")...)
			additions = append(additions, touched(w, w.build(), planner.KindScale))
		}
		if !slices.Equal(updates[0], updates[1]) {
			r.Fatalf("update order is\n%v with one StatefulSet and\n%v with one per zone", updates[0], updates[1])
		}
		if !slices.Equal(additions[0], additions[1]) {
			r.Fatalf("scale-up order is\n%v with one StatefulSet and\n%v with one per zone", additions[0], additions[1])
		}
	})
}

// relocated returns an edit that changes locality.zone.
func relocated(way string) func(*world) {
	return func(w *world) {
		w.topology = deployment(w, "cockroachdb", three, "survive: {failure: region, voters: 5}", "locality: {zone: "+way+"}")
	}
}

// The change would start a second database next to the first.
func TestLocalityChanged(t *testing.T) {
	var said strings.Builder
	for _, tt := range []struct {
		name, from, to string
		edit           func(*world)
	}{
		{"to a set per zone", "podLabel", "statefulSetPerZone", nil},
		{"to none", "statefulSetPerZone", "none", nil},
		{"with no record left", "podLabel", "statefulSetPerZone", forgotten},
	} {
		w := installed(t, deployment(t, "cockroachdb", three, "survive: {failure: region, voters: 5}",
			"locality: {zone: "+tt.from+"}")).change(relocated(tt.to))
		if tt.edit != nil {
			tt.edit(w)
		}
		p := w.build()
		if got := refused(p); !slices.Contains(got, "locality-changed") || slices.Contains(got, "dropped-statefulset") {
			t.Fatalf("%s: refused with %v:\n%s", tt.name, got, text(p))
		}
		fmt.Fprintf(&said, "%s:\n%s", tt.name, remarks(p))
	}
	golden.Assert(t, said.String(), "refusals-locality.golden")
	w := installed(t, deployment(t, "cockroachdb", three, "locality: {zone: podLabel}")).change(func(w *world) {
		w.topology = deployment(w, "cockroachdb", three, "locality: {zone: none}")
	})
	if got := refused(w.build()); len(got) > 0 {
		t.Errorf("keeping a single StatefulSet is refused with %v", got)
	}
}

// forgotten makes the database look manually installed.
func forgotten(w *world) {
	for _, k := range w.clusters {
		k.state.Record = regions.Record{}
	}
}

// Removing a zone is refused, because it would drop a StatefulSet. Reordering zones moves replicas between StatefulSets: one replica is
// added and one is removed.
func TestZonesOfSetsStay(t *testing.T) {
	for name, tt := range map[string]struct {
		edit  func(*regions.Topology)
		code  string
		moves int
	}{
		"zone removed": {func(t *regions.Topology) {
			t.Spec.Regions[0].Clusters[0].Zones = []string{"use1-a", "use1-b"}
		}, "dropped-statefulset", 0},
		"zones reordered": {func(t *regions.Topology) { slices.Reverse(t.Spec.Regions[0].Clusters[0].Zones) }, "", 1},
		"zone added, too few replicas": {func(t *regions.Topology) {
			t.Spec.Regions[0].Clusters[0].Zones = append(t.Spec.Regions[0].Clusters[0].Zones, "use1-d")
		}, "", 1},
		"zone added": {func(t *regions.Topology) {
			c := &t.Spec.Regions[0].Clusters[0]
			c.Zones, c.Replicas = append(c.Zones, "use1-d"), 7
		}, "", 0},
	} {
		w := installed(t, zoned(t, "us: use1*4; west: usw1*3; eu: euw1*3"))
		tt.edit(w.topology)
		p := w.build()
		got := refused(p)
		if len(p.Removed()) != tt.moves {
			t.Errorf("%s: removes %v, want %d", name, p.Removed(), tt.moves)
		}
		if tt.code == "" && len(got) > 0 || tt.code != "" && !slices.Contains(got, tt.code) {
			t.Errorf("%s: refused with %v, want %q", name, got, tt.code)
		}
	}
}

func TestPodLabelNeeds(t *testing.T) {
	var said strings.Builder
	for _, tt := range []struct {
		version string
		copied  regions.ZoneCopy
		unknown string
		code    string // of the refusal
	}{
		{"v1.34.9", "", "", "server-too-old"},
		{"v1.34.9-gke.1200", regions.ZoneNotCopied, "", "server-too-old"},
		{"v1.34.2", "", "nodes may not be listed", "server-too-old"},
		{"v1.9.0", "", "", "server-too-old"},
		{"v1.35.0", regions.ZoneCopied, "", ""},
		{"v1.35.0-gke.100", "", "", ""},
		{"v1.35.0-alpha.1", "", "", ""},
		{"v1.37.2+k3s1", regions.ZoneCopied, "", ""},
		{"v2.0.0", "", "", ""},
		{"v1.37.2", regions.ZoneNotCopied, "", "zone-not-copied"},
		{"v1.37.2", "", "pods is forbidden", ""},
		{"", "", "", ""},
		{"1.34", "", "", ""},
		{"", regions.ZoneCopied, "", ""},
		{"", regions.ZoneNotCopied, "", "zone-not-copied"},
	} {
		w := newWorld(t, deployment(t, "cockroachdb", three, promised), "A")
		state := &w.clusters["euw1"].state
		state.ServerVersion, state.ZoneCopy, state.ZoneCopyUnknown = tt.version, tt.copied, tt.unknown
		p := w.build()
		if got := strings.Join(refused(p), " "); got != tt.code {
			t.Errorf("%q, %q: refused with %q, want %q", tt.version, tt.copied, got, tt.code)
		}
		fmt.Fprintf(&said, "version %q, zone %q, reason unknown %q:\n%s", tt.version, tt.copied, tt.unknown, remarks(p))
		w.topology = zoned(t, three)
		if got := refused(w.build()); len(got) > 0 {
			t.Errorf("%q: a StatefulSet per zone is refused with %v", tt.version, got)
		}
	}
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	w.clusters["euw1"].state.ZoneCopy = regions.ZoneNotCopied
	fmt.Fprintf(&said, "once installed:\n%s", remarks(w.build()))
	golden.Assert(t, said.String(), "refusals-pod-label.golden")
}

func TestZoneWithoutNodes(t *testing.T) {
	w := newWorld(t, zoned(t, "us: use1*4; west: usw1*3; eu: euw1*2"), "A")
	for _, k := range w.clusters {
		k.state.Nodes = slices.DeleteFunc(k.state.Nodes, func(n regions.NodeState) bool {
			return n.Zone == "use1-a" || n.Zone == "euw1-c"
		})
	}
	golden.Assert(t, remarks(w.build()), "notes-zone-without-nodes.golden")
}
