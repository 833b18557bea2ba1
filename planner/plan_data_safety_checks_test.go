package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// With the generic profile, a topology edit never removes a replica, regardless of earlier manual changes to its StatefulSet.
func TestUnsupportedScaleDownIsRefused(t *testing.T) {
	smallerEast := func(w *fakeDeployment, replicas string) {
		w.topology = mustParseTopology(w, "generic", "us: use1*"+replicas+"; west: usw1*3; eu: euw1*3")
	}
	var out strings.Builder
	for _, test := range []struct {
		name string
		edit func(*fakeDeployment)
	}{
		{"scaled by hand, then the file", func(w *fakeDeployment) {
			w.setPoolState("use1/bank", "replicas=2 pods=A,A managers=kubectl")
			smallerEast(w, "2")
		}},
		{"set deleted, then the file", func(w *fakeDeployment) {
			delete(w.clusters["use1"].statefulSets, "bank")
			w.addLeftoverPVCs("use1", 3)
			smallerEast(w, "1")
		}},
		{"a volume far above", func(w *fakeDeployment) {
			w.clusters["use1"].state.PVCs = []regions.PVCState{{Name: "data-bank-6", Phase: "Lost"}}
		}},
		{"scaled out by hand", func(w *fakeDeployment) { w.setPoolState("use1/bank", "replicas=4 pods=A,A,A,A managers=kubectl") }},
	} {
		w := installedDeployment(t, mustParseTopology(t, "generic", nineReplicaLayout))
		test.edit(w)
		p := w.buildPlan()
		assertEncodingRoundTrips(t, p)
		if got := refusalCodes(p); !slices.Equal(got, []string{"scale-in"}) {
			t.Fatalf("%s: refused with %v:\n%s", test.name, got, formatPlan(p))
		}
		fmt.Fprintf(&out, "%s:\n%s", test.name, formatNotesAndRefusals(p))
	}
	golden.Assert(t, out.String(), "refusals-shrinking.golden")
}

func TestPVCsOfSimilarlyNamedPoolAreIgnored(t *testing.T) {
	w := installedDeployment(t, mustParseTopology(t, "generic", "us: use1=bank:1,big-bank:3; eu: euw1=bank:1,big-bank:3"))
	if p := w.buildPlan(); !p.Empty() || len(p.Notes) > 0 {
		t.Errorf("steps remain:\n%s", formatPlan(p))
	}
	delete(w.clusters["use1"].statefulSets, "big-bank")
	for _, pvc := range []string{"data-big-bank-0", "data-big-bank-1", "data-big-bank-2"} {
		w.clusters["use1"].state.PVCs = append(w.clusters["use1"].state.PVCs, regions.PVCState{Name: pvc, Phase: "Bound"})
	}
	p := w.buildPlan()
	golden.Assert(t, formatNotesAndRefusals(p), "notes-longer-pool-name.golden")
}

// wipeCluster returns an edit that deletes everything in a cluster but keeps its UID.
func wipeCluster(cluster string) func(*fakeDeployment) {
	return func(w *fakeDeployment) {
		k := w.clusters[cluster]
		k.state.Stored, k.statefulSets, k.objects = regions.StateConfigMap{}, map[string]*fakeStatefulSet{},
			map[regions.ObjectRef]map[string]any{}
	}
}

// The region's replicas count as down until they are recreated.
func TestWipedRegionIsRestoredBeforeUpdate(t *testing.T) {
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
		surviveRegionGoal)).withEdit(wipeCluster("euw1")).withEdit(setImage("B"))
	p := w.buildPlan()
	golden.Assert(t, formatNotesAndRefusals(p), "notes-emptied-region.golden")
	var stepIDs []string
	for _, s := range p.Steps {
		if s.Kind == planner.KindScale || s.Disruptive() {
			stepIDs = append(stepIDs, s.ID)
		}
	}
	if want := []string{
		"euw1/scale/bank-0", "euw1/scale/bank-1", "euw1/scale/bank-2", "use1/partition/bank-2",
	}; len(stepIDs) != 9 || !slices.Equal(stepIDs[:4], want) {
		t.Errorf("replicas move in the order %v", stepIDs)
	}
	if e := p.Goal.SteadyState; !e.Survives[regions.FailureRegion] {
		t.Errorf("in steady state, with all replicas up: %s", e)
	}
	w.runPlan(p)
}

func TestNewRegionIsNotTreatedAsWiped(t *testing.T) {
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).withEdit(scaleToLayout(t,
		nineReplicaLayout+"; asia: as1*3"))
	if p := w.buildPlan(); len(p.Notes) > 0 {
		t.Errorf("notes %q", p.Notes)
	}
}

// newInterruptedInit returns an installation that crashed after recording its intent to initialise the database.
func newInterruptedInit(t *testing.T) *fakeDeployment {
	return newInterruptedInstall(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal),
		"euw1/names").withEdit(func(w *fakeDeployment) {
		w.clusters["usw1"].state.Stored.Database.IntentRun = "run-7"
		w.clusters["usw1"].state.Stored.Database.IntentReplica = "use1/bank-0"
	})
}

// Volumes that may contain a database do not count as empty, so their pods are not recreated together.
func TestTemplateChangeAfterUnfinishedInitIsRefused(t *testing.T) {
	p := newInterruptedInit(t).withEdit(setImage("B")).buildPlan()
	assertEncodingRoundTrips(t, p)
	if got := refusalCodes(p); !slices.Equal(got, []string{"init-unfinished"}) || len(p.Refusals) != 3 {
		t.Fatalf("refused with %v:\n%s", got, formatPlan(p))
	}
	golden.Assert(t, formatNotesAndRefusals(p), "refusals-unfinished-init.golden")
	for _, s := range p.Steps {
		if s.Kind == planner.KindRecreatePod {
			t.Errorf("step %s replaces %v", s.ID, s.Disrupts)
		}
	}
	w := newInterruptedInit(t) // resumes with the original template
	w.runPlan(w.buildPlan())
	if again := w.buildPlan(); !again.Empty() {
		t.Errorf("steps remain:\n%s", formatPlan(again))
	}
}

func TestUnparsableServerVersion(t *testing.T) {
	var out strings.Builder
	for _, version := range []string{"", "1.37.2", "v1.x", "v1.35.0-gke.100", "v1.37.2+k3s1"} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
		w.clusters["use1"].state.ServerVersion = version
		fmt.Fprintf(&out, "%q:\n%s", version, formatNotesAndRefusals(w.buildPlan()))
	}
	golden.Assert(t, out.String(), "notes-version.golden")
}

func TestUnreadableResourcesBlockOnlyFirstInstall(t *testing.T) {
	denyReads := func(w *fakeDeployment) {
		w.clusters["use1"].state.Forbidden = []string{"nodes", regions.UnreadOtherNamespaces}
	}
	topology := mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)
	p := installedDeployment(t, topology).withEdit(denyReads).buildPlan()
	golden.Assert(t, formatNotesAndRefusals(p), "notes-not-looked.golden")
	for _, profile := range []string{"cockroachdb", "generic"} {
		p = newFakeDeployment(t, mustParseTopology(t, profile, nineReplicaLayout), "A").withEdit(denyReads).buildPlan()
		if got := refusalCodes(p); !slices.Equal(got, []string{"cannot-look-elsewhere"}) || p.Refusals[0].Cluster != "use1" {
			t.Errorf("%s, not installed: refused with %v", profile, got)
		}
	}
	if p := newInterruptedInstall(t, topology, "euw1/names").withEdit(denyReads).buildPlan(); len(p.Refusals) > 0 {
		t.Errorf("already recorded in this namespace: %v", p.Refusals)
	}
	p = newFakeDeployment(t, topology,
		"A").withEdit(func(w *fakeDeployment) { w.clusters["use1"].state.Forbidden = []string{"nodes"} }).buildPlan()
	if len(p.Refusals) > 0 {
		t.Errorf("nodes should not matter: %v", p.Refusals)
	}
}

// Detection needs neither a profile nor objects, and does not depend on the order of the states.
func TestWrongClusterDetection(t *testing.T) {
	topology := mustParseTopology(t, "generic", nineReplicaLayout)
	record := func(pins map[string]string) regions.StateConfigMap {
		return regions.StateConfigMap{Exists: true, Clusters: pins}
	}
	states := []regions.ClusterState{
		{Cluster: "euw1", UID: "eu", Stored: record(map[string]string{"use1": "us", "usw1": "west", "euw1": "eu"})},
		{Cluster: "usw1", UID: "eu"},
		{Cluster: "use1", UID: "us"},
	}
	got := planner.WrongClusters(topology, states)
	if len(got) != 1 || got[0].Cluster != "usw1" || got[0].Code != "wrong-cluster" || !strings.Contains(got[0].Message, "UID west") {
		t.Errorf("wrong clusters: %v", got)
	}
	states[0].Stored = regions.StateConfigMap{}
	if got := planner.WrongClusters(topology, states); len(got) != 1 || !strings.Contains(got[0].Message, `"usw1" and "euw1"`) {
		t.Errorf("wrong clusters: %v", got)
	}
	if got := planner.WrongClusters(topology, states[1:]); len(got) > 0 {
		t.Errorf("wrong clusters: %v", got)
	}
}
