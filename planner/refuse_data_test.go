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
func TestRefusedShrinking(t *testing.T) {
	smallerEast := func(w *world, replicas string) {
		w.topology = deployment(w, "generic", "us: use1*"+replicas+"; west: usw1*3; eu: euw1*3")
	}
	var said strings.Builder
	for _, test := range []struct {
		name string
		edit func(*world)
	}{
		{"scaled by hand, then the file", func(w *world) {
			w.put("use1/bank", "replicas=2 pods=A,A managers=kubectl")
			smallerEast(w, "2")
		}},
		{"set deleted, then the file", func(w *world) {
			delete(w.clusters["use1"].sets, "bank")
			w.leaveVolumes("use1", 3)
			smallerEast(w, "1")
		}},
		{"a volume far above", func(w *world) {
			w.clusters["use1"].state.Claims = []regions.ClaimState{{Name: "data-bank-6", Phase: "Lost"}}
		}},
		{"scaled out by hand", func(w *world) { w.put("use1/bank", "replicas=4 pods=A,A,A,A managers=kubectl") }},
	} {
		w := installed(t, deployment(t, "generic", three))
		test.edit(w)
		p := w.build()
		checkEncoding(t, p)
		if got := refused(p); !slices.Equal(got, []string{"scale-in"}) {
			t.Fatalf("%s: refused with %v:\n%s", test.name, got, text(p))
		}
		fmt.Fprintf(&said, "%s:\n%s", test.name, remarks(p))
	}
	golden.Assert(t, said.String(), "refusals-shrinking.golden")
}

func TestLongerPoolName(t *testing.T) {
	w := installed(t, deployment(t, "generic", "us: use1=bank:1,big-bank:3; eu: euw1=bank:1,big-bank:3"))
	if p := w.build(); !p.Empty() || len(p.Notes) > 0 {
		t.Errorf("steps remain:\n%s", text(p))
	}
	delete(w.clusters["use1"].sets, "big-bank")
	for _, claim := range []string{"data-big-bank-0", "data-big-bank-1", "data-big-bank-2"} {
		w.clusters["use1"].state.Claims = append(w.clusters["use1"].state.Claims, regions.ClaimState{Name: claim, Phase: "Bound"})
	}
	p := w.build()
	golden.Assert(t, remarks(p), "notes-longer-pool-name.golden")
}

// wipe returns an edit that deletes everything in a cluster but keeps its UID.
func wipe(cluster string) func(*world) {
	return func(w *world) {
		k := w.clusters[cluster]
		k.state.Record, k.sets, k.objects = regions.Record{}, map[string]*set{}, map[regions.ObjectRef]map[string]any{}
	}
}

// The region's replicas count as down until they are recreated.
func TestEmptiedRegion(t *testing.T) {
	w := installed(t, deployment(t, "cockroachdb", three, promised)).change(wipe("euw1")).change(to("B"))
	p := w.build()
	golden.Assert(t, remarks(p), "notes-emptied-region.golden")
	var moved []string
	for _, s := range p.Steps {
		if s.Kind == planner.KindScale || s.Disruptive() {
			moved = append(moved, s.ID)
		}
	}
	if want := []string{
		"euw1/scale/bank-0", "euw1/scale/bank-1", "euw1/scale/bank-2", "use1/partition/bank-2",
	}; len(moved) != 9 || !slices.Equal(moved[:4], want) {
		t.Errorf("replicas move in the order %v", moved)
	}
	if e := p.Promise.AtRest; !e.Survives[regions.FailureRegion] {
		t.Errorf("in steady state, with all replicas up: %s", e)
	}
	w.run(p)
}

func TestEmptiedUnlikeNew(t *testing.T) {
	w := installed(t, deployment(t, "cockroachdb", three, promised)).change(grown(t, three+"; asia: as1*3"))
	if p := w.build(); len(p.Notes) > 0 {
		t.Errorf("notes %q", p.Notes)
	}
}

// begun returns an installation that crashed after recording its intent to initialise the database.
func begun(t *testing.T) *world {
	return crashed(t, deployment(t, "cockroachdb", three, promised), "euw1/names").change(func(w *world) {
		w.clusters["usw1"].state.Record.Database.IntentRun = "run-7"
		w.clusters["usw1"].state.Record.Database.IntentReplica = "use1/bank-0"
	})
}

// Volumes that may contain a database do not count as empty, so their pods are not recreated together.
func TestUnfinishedInit(t *testing.T) {
	p := begun(t).change(to("B")).build()
	checkEncoding(t, p)
	if got := refused(p); !slices.Equal(got, []string{"init-unfinished"}) || len(p.Refusals) != 3 {
		t.Fatalf("refused with %v:\n%s", got, text(p))
	}
	golden.Assert(t, remarks(p), "refusals-unfinished-init.golden")
	for _, s := range p.Steps {
		if s.Kind == planner.KindReplace {
			t.Errorf("step %s replaces %v", s.ID, s.Disrupts)
		}
	}
	w := begun(t) // resumes with the original template
	w.run(w.build())
	if again := w.build(); !again.Empty() {
		t.Errorf("steps remain:\n%s", text(again))
	}
}

func TestVersionNotRead(t *testing.T) {
	var said strings.Builder
	for _, version := range []string{"", "1.37.2", "v1.x", "v1.35.0-gke.100", "v1.37.2+k3s1"} {
		w := installed(t, deployment(t, "cockroachdb", three, promised))
		w.clusters["use1"].state.ServerVersion = version
		fmt.Fprintf(&said, "%q:\n%s", version, remarks(w.build()))
	}
	golden.Assert(t, said.String(), "notes-version.golden")
}

func TestNotLooked(t *testing.T) {
	blinkered := func(w *world) {
		w.clusters["use1"].state.NotLooked = []string{"nodes", regions.NotLookedElsewhere}
	}
	topology := deployment(t, "cockroachdb", three, promised)
	p := installed(t, topology).change(blinkered).build()
	golden.Assert(t, remarks(p), "notes-not-looked.golden")
	for _, profile := range []string{"cockroachdb", "generic"} {
		p = newWorld(t, deployment(t, profile, three), "A").change(blinkered).build()
		if got := refused(p); !slices.Equal(got, []string{"cannot-look-elsewhere"}) || p.Refusals[0].Cluster != "use1" {
			t.Errorf("%s, not installed: refused with %v", profile, got)
		}
	}
	if p := crashed(t, topology, "euw1/names").change(blinkered).build(); len(p.Refusals) > 0 {
		t.Errorf("already recorded in this namespace: %v", p.Refusals)
	}
	p = newWorld(t, topology, "A").change(func(w *world) { w.clusters["use1"].state.NotLooked = []string{"nodes"} }).build()
	if len(p.Refusals) > 0 {
		t.Errorf("nodes should not matter: %v", p.Refusals)
	}
}

// Detection needs neither a profile nor objects, and does not depend on the order of the states.
func TestWrongClusters(t *testing.T) {
	topology := deployment(t, "generic", three)
	record := func(pins map[string]string) regions.Record { return regions.Record{Exists: true, Clusters: pins} }
	states := []regions.ClusterState{
		{Cluster: "euw1", UID: "eu", Record: record(map[string]string{"use1": "us", "usw1": "west", "euw1": "eu"})},
		{Cluster: "usw1", UID: "eu"},
		{Cluster: "use1", UID: "us"},
	}
	got := planner.WrongClusters(topology, states)
	if len(got) != 1 || got[0].Cluster != "usw1" || got[0].Code != "wrong-cluster" || !strings.Contains(got[0].Message, "UID west") {
		t.Errorf("wrong clusters: %v", got)
	}
	states[0].Record = regions.Record{}
	if got := planner.WrongClusters(topology, states); len(got) != 1 || !strings.Contains(got[0].Message, `"usw1" and "euw1"`) {
		t.Errorf("wrong clusters: %v", got)
	}
	if got := planner.WrongClusters(topology, states[1:]); len(got) > 0 {
		t.Errorf("wrong clusters: %v", got)
	}
}
