package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const statefulSetPerZoneSpec = "locality: {zone: statefulSetPerZone}"

func perZoneTopology(f testingT, text string) *regions.Topology {
	f.Helper()
	return mustParseTopology(f, "cockroachdb", text, surviveRegionGoal, statefulSetPerZoneSpec)
}

func addPerZoneScenarios(t *testing.T, all map[string]func() *fakeDeployment) {
	t.Helper()
	const five = "us: use1*5; west: usw1*3; eu: euw1*2"
	all["perzone-install"] = func() *fakeDeployment { return newFakeDeployment(t, perZoneTopology(t, five), "A") }
	all["perzone-update"] = func() *fakeDeployment {
		return installedDeployment(t, perZoneTopology(t, five)).withEdit(setImage("B"))
	}
	all["perzone-scale-out"] = func() *fakeDeployment {
		return installedDeployment(t, perZoneTopology(t, five)).withEdit(func(w *fakeDeployment) {
			w.topology = perZoneTopology(w,
				"us: use1*8; west: usw1*4; eu: euw1*2")
		})
	}
	all["perzone-repair"] = func() *fakeDeployment {
		return installedDeployment(t, perZoneTopology(t, five)).withEdit(setImage("C")).withEdit(func(w *fakeDeployment) {
			w.setPoolState("use1/bank-use1-a", "template=Z partition=1 pods=A,Z!")
			w.setPoolState("use1/bank-use1-b", "template=Z partition=2")
		})
	}
	all["perzone-static-update"] = func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "etcd", "us: use1*2; west: usw1*2; eu: euw1*1", etcdSurviveRegionGoal,
			statefulSetPerZoneSpec)).withEdit(setImage("B"))
	}
}

// targetZonesOfSteps returns the cluster and zone of the replica that each step of a kind targets, in plan order.
func targetZonesOfSteps(w *fakeDeployment, p *planner.Plan, kind planner.Kind) []string {
	zones := map[regions.ReplicaID]string{}
	for _, m := range w.topology.Replicas() {
		zones[m.ID] = m.Zone
	}
	var out []string
	wave := 0
	for _, s := range p.Steps {
		if s.Kind != kind {
			continue
		}
		for _, id := range s.Payload.Targets {
			out = append(out, s.Cluster+" "+zones[id])
		}
		if wave += len(s.Payload.Targets); s.Payload.Wave <= 1 {
			wave = len(s.Payload.Targets)
		}
		slices.Sort(out[len(out)-wave:]) // they start together
	}
	return out
}

func TestPerZoneRolloutOrderMatchesSingleStatefulSet(t *testing.T) {
	t.Parallel()
	sampling.Mark(t)
	rapid.Check(t, func(r *rapid.T) {
		n, m := rapid.IntRange(3, 5).Draw(r, "replicas"), rapid.IntRange(0, 4).Draw(r, "more")
		layout, more := fmt.Sprintf("us: use1*%d; eu: euw1*2", n), fmt.Sprintf("us: use1*%d; eu: euw1*2", n+m)
		var updates, additions [][]string
		for _, extra := range [][]string{{}, {statefulSetPerZoneSpec}} {
			w := installedDeployment(r, mustParseTopology(r, "cockroachdb", layout, append(extra,
				"survive: {failure: none, voters: 3}")...))
			w.image = "B"
			p := w.buildPlan()
			updates = append(updates, targetZonesOfSteps(w, p, planner.KindPartition))
			w.runPlan(p)
			w.topology = mustParseTopology(r, "cockroachdb", more, append(extra, "survive: {failure: none, voters: 3}")...)
			additions = append(additions, targetZonesOfSteps(w, w.buildPlan(), planner.KindScale))
		}
		if !slices.Equal(updates[0], updates[1]) {
			r.Fatalf("update order is\n%v with one StatefulSet and\n%v with one per zone", updates[0], updates[1])
		}
		if !slices.Equal(additions[0], additions[1]) {
			r.Fatalf("scale-up order is\n%v with one StatefulSet and\n%v with one per zone", additions[0], additions[1])
		}
	})
}

// setZoneLocality returns an edit that changes locality.zone.
func setZoneLocality(mode string) func(*fakeDeployment) {
	return func(w *fakeDeployment) {
		w.topology = mustParseTopology(w, "cockroachdb", nineReplicaLayout, "survive: {failure: region, voters: 5}",
			"locality: {zone: "+mode+"}")
	}
}

// The change would start a second database next to the first.
func TestLocalityChangeIsRefused(t *testing.T) {
	var out strings.Builder
	for _, tt := range []struct {
		name, from, to string
		edit           func(*fakeDeployment)
	}{
		{"to a set per zone", "podLabel", "statefulSetPerZone", nil},
		{"to none", "statefulSetPerZone", "none", nil},
		{"with no record left", "podLabel", "statefulSetPerZone", deleteStateConfigMaps},
	} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, "survive: {failure: region, voters: 5}",
			"locality: {zone: "+tt.from+"}")).withEdit(setZoneLocality(tt.to))
		if tt.edit != nil {
			tt.edit(w)
		}
		p := w.buildPlan()
		if got := refusalCodes(p); !slices.Contains(got, "locality-changed") || slices.Contains(got, "dropped-statefulset") {
			t.Fatalf("%s: refused with %v:\n%s", tt.name, got, formatPlan(p))
		}
		fmt.Fprintf(&out, "%s:\n%s", tt.name, formatNotesAndRefusals(p))
	}
	golden.Assert(t, out.String(), "refusals-locality.golden")
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
		"locality: {zone: podLabel}")).withEdit(func(w *fakeDeployment) {
		w.topology = mustParseTopology(w, "cockroachdb", nineReplicaLayout, "locality: {zone: none}")
	})
	if got := refusalCodes(w.buildPlan()); len(got) > 0 {
		t.Errorf("keeping a single StatefulSet is refused with %v", got)
	}
}

// deleteStateConfigMaps makes the database look manually installed.
func deleteStateConfigMaps(w *fakeDeployment) {
	for _, k := range w.clusters {
		k.state.Stored = regions.StateConfigMap{}
	}
}

// Removing a zone is refused, because it would drop a StatefulSet. Reordering zones moves replicas between StatefulSets: one replica is
// added and one is removed.
func TestZoneListChangesWithPerZoneStatefulSets(t *testing.T) {
	for name, tt := range map[string]struct {
		edit     func(*regions.Topology)
		code     string
		removals int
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
		w := installedDeployment(t, perZoneTopology(t, "us: use1*4; west: usw1*3; eu: euw1*3"))
		tt.edit(w.topology)
		p := w.buildPlan()
		got := refusalCodes(p)
		if len(p.RemovedReplicas()) != tt.removals {
			t.Errorf("%s: removes %v, want %d", name, p.RemovedReplicas(), tt.removals)
		}
		if tt.code == "" && len(got) > 0 || tt.code != "" && !slices.Contains(got, tt.code) {
			t.Errorf("%s: refused with %v, want %q", name, got, tt.code)
		}
	}
}

func TestPodLabelLocalityRequiresServerSupport(t *testing.T) {
	var out strings.Builder
	for _, tt := range []struct {
		version string
		copied  regions.ZoneLabelCopy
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
		w := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A")
		state := &w.clusters["euw1"].state
		state.ServerVersion, state.ZoneCopy, state.ZoneCopyUnknown = tt.version, tt.copied, tt.unknown
		p := w.buildPlan()
		if got := strings.Join(refusalCodes(p), " "); got != tt.code {
			t.Errorf("%q, %q: refused with %q, want %q", tt.version, tt.copied, got, tt.code)
		}
		fmt.Fprintf(&out, "version %q, zone %q, why not known %q:\n%s", tt.version, tt.copied, tt.unknown, formatNotesAndRefusals(p))
		w.topology = perZoneTopology(t, nineReplicaLayout)
		if got := refusalCodes(w.buildPlan()); len(got) > 0 {
			t.Errorf("%q: a StatefulSet per zone is refused with %v", tt.version, got)
		}
	}
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.clusters["euw1"].state.ZoneCopy = regions.ZoneNotCopied
	fmt.Fprintf(&out, "once installed:\n%s", formatNotesAndRefusals(w.buildPlan()))
	golden.Assert(t, out.String(), "refusals-pod-label.golden")
}

func TestZoneWithoutNodesIsNoted(t *testing.T) {
	w := newFakeDeployment(t, perZoneTopology(t, "us: use1*4; west: usw1*3; eu: euw1*2"), "A")
	for _, k := range w.clusters {
		k.state.Nodes = slices.DeleteFunc(k.state.Nodes, func(n regions.NodeState) bool {
			return n.Zone == "use1-a" || n.Zone == "euw1-c"
		})
	}
	golden.Assert(t, formatNotesAndRefusals(w.buildPlan()), "notes-zone-without-nodes.golden")
}
