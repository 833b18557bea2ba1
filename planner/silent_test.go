package planner_test

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
)

// The plan names the unreachable cluster, covers the others, and omits every step that the outage makes unsafe.
func TestSilentCluster(t *testing.T) {
	t.Parallel()
	for name := range scenarios(t) {
		for _, silent := range []string{"first", "last"} {
			t.Run(name+"/"+silent, func(t *testing.T) {
				w := scenarios(t)[name]()
				clusters := w.topology.OrderedClusters()
				gone := clusters[0].Name
				if silent == "last" {
					gone = clusters[len(clusters)-1].Name
				}
				w.clusters[gone].unreachable = "dial tcp: i/o timeout"
				p := w.build()
				checkPlan(t, p)
				checkSilence(t, p, gone)
			})
		}
	}
}

func checkSilence(t *testing.T, p *planner.Plan, gone string) {
	t.Helper()
	if got := p.Unreachable(); !slices.Equal(got, []string{gone}) {
		t.Fatalf("unreachable: %v", got)
	}
	if !slices.ContainsFunc(p.Notes, func(n string) bool { return strings.HasPrefix(n, "cluster "+gone+" ") }) {
		t.Errorf("no note names %s: %v", gone, p.Notes)
	}
	if !p.Promise.InForce {
		t.Error("no survival goal is in force, although an unreachable cluster may have data")
	}
	for _, s := range p.Steps {
		switch {
		case s.Cluster == gone:
			t.Errorf("step %s is planned in the unreachable cluster", s.ID)
		case s.Kind == planner.KindInit:
			t.Errorf("step %s is planned while a cluster may have a database", s.ID)
		case s.Disruptive() && s.Exposure.Survives["region"]:
			t.Errorf("step %s relies on the unreachable cluster: %s", s.ID, s.Exposure)
		}
	}
	for _, o := range p.Objects {
		if o.Cluster == gone {
			t.Errorf("%s of the unreachable cluster is compared", o.Object)
		}
	}
}

// Non-disruptive steps still run, and are not planned again.
func TestSilentUpdate(t *testing.T) {
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	w.image = "B"
	w.clusters["euw1"].unreachable = "dial tcp: i/o timeout"
	p := w.build()
	if len(p.Refusals) > 0 || len(p.Held) != 6 || p.Summary.Disruptive > 0 {
		t.Fatalf("%d steps are deferred:\n%s", len(p.Held), text(p))
	}
	if p.Tries() {
		t.Error("the run would count as a proof that the update works")
	}
	golden.Assert(t, text(p), "silent-update.golden")
	w.run(p)
	if again := w.build(); !again.Empty() || len(again.Held) != 6 {
		t.Errorf("the second plan has steps:\n%s", text(again))
	}
}

// With five members in regions of 2, 2 and 1, an update may proceed without the smallest region, but not without a larger one.
func TestUpdateBesideASilentRegion(t *testing.T) {
	t.Parallel()
	for silent, updated := range map[string][]string{
		"euw1": {"use1/bank-1", "use1/bank-0", "usw1/bank-1", "usw1/bank-0"},
		"use1": nil,
	} {
		w := installed(t, deployment(t, "etcd", "us: use1*2; west: usw1*2; eu: euw1*1",
			"survive: {failure: region, whileUpdating: node}")).change(to("B"))
		w.clusters[silent].unreachable = "no route to host"
		p := w.build()
		var got []string
		for _, s := range p.Steps {
			for _, id := range s.Disrupts {
				got = append(got, id.String())
			}
		}
		if !slices.Equal(got, updated) || len(p.Refusals) > 0 || len(got)+len(p.Held) < 3 {
			t.Errorf("without %s %v are updated, want %v:\n%s", silent, got, updated, text(p))
		}
		if p.Tries() != (updated != nil) {
			t.Errorf("without %s, a run would count as a proof that the update works: %t", silent, p.Tries())
		}
	}
}

// A run needs the lock in a majority of regions, unless --without excludes a region.
func TestSilentMajority(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", "us: use1*3; eu: euw1*3"))
	w.clusters["euw1"].unreachable = "no route to host"
	if got := refused(w.build()); !slices.Equal(got, []string{"no-majority"}) {
		t.Errorf("refused with %v", got)
	}
	in := w.input()
	in.Without = []string{"eu"}
	if p := planner.Build(in); len(p.Refusals) > 0 || !slices.Equal(p.Without, in.Without) {
		t.Errorf("the plan does not proceed without eu:\n%s", text(p))
	}
}

func TestNotObserved(t *testing.T) {
	in := installed(t, deployment(t, "cockroachdb", three, promised)).input()
	in.Observed = in.Observed[:2]
	p := planner.Build(in)
	if got := p.Unreachable(); !slices.Equal(got, []string{"euw1"}) || len(p.Steps) > 0 {
		t.Errorf("unreachable %v, steps:\n%s", got, text(p))
	}
}

// An offline plan is always a fresh installation.
func TestOffline(t *testing.T) {
	w := newWorld(t, deployment(t, "cockroachdb", three, promised), "A")
	fresh := text(w.build())
	w.run(w.build())
	in := w.input()
	in.Offline = true
	p := planner.Build(in)
	if got := text(p); got != fresh {
		t.Errorf("offline plan:\n%s\nwant that of an installation:\n%s", got, fresh)
	}
	checkPlan(t, p)
}

func TestOrderOfObservations(t *testing.T) {
	for name := range scenarios(t) {
		in := scenarios(t)[name]().input()
		want := encoded(t, planner.Build(in))
		slices.Reverse(in.Observed)
		if got := encoded(t, planner.Build(in)); got != want {
			t.Errorf("%s: the plan depends on the order of the observations:\n%s\nwas\n%s", name, got, want)
		}
	}
}
