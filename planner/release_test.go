package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
)

// releasedWorld returns an installed deployment in which the partition of use1 is released.
func releasedWorld(f fataler) *world {
	f.Helper()
	w := installed(f, deployment(f, "cockroachdb", three, promised))
	w.run(planner.BuildRelease(w.input(), []string{"use1"}, false))
	return w
}

func TestBuildRelease(t *testing.T) {
	t.Parallel()
	atRest := func() *world { return installed(t, deployment(t, "cockroachdb", three, promised)) }
	var said strings.Builder
	for _, test := range []struct {
		name     string
		world    *world
		takeBack bool
	}{
		{"at rest", atRest(), false},
		{"released already", releasedWorld(t), false},
		{"not installed", newWorld(t, deployment(t, "cockroachdb", three, promised), "A"), false},
		{"an update that has not ended", atRest().change(func(w *world) {
			w.put("use1/bank", "template=B partition=2 pods=A,A,B")
		}), false},
		{"an update that nobody began", atRest().change(func(w *world) { w.put("use1/bank", "template=B") }), false},
		{"another cluster behind the context", atRest().change(func(w *world) { w.clusters["euw1"].state.UID = "other" }), false},
		{"taken back", releasedWorld(t), true},
		{"held", atRest(), true},
	} {
		p := planner.BuildRelease(test.world.input(), []string{"use1"}, test.takeBack)
		checkEncoding(t, p)
		if p.Summary.Disruptive > 0 {
			t.Errorf("%s: the plan restarts %d replicas", test.name, p.Summary.Disruptive)
		}
		fmt.Fprintf(&said, "%s:\n", test.name)
		for _, s := range p.Steps {
			fmt.Fprintf(&said, "%s (%s) %s\n", s.ID, s.Kind, s.Summary)
		}
		said.WriteString(remarks(p))
	}
	golden.Assert(t, said.String(), "release.golden")
}

// This holds even while the StatefulSet controller is rolling out the desired template.
func TestReleasedIsLeftAlone(t *testing.T) {
	t.Parallel()
	w := releasedWorld(t)
	if p := w.build(); !p.Empty() || len(p.Notes) != 1 {
		t.Errorf("the plan undoes the release:\n%s", text(p))
	}
	for _, c := range []string{"usw1", "euw1"} {
		w.put(c+"/bank", "template=B current=B pods=B,B,B")
	}
	w.put("use1/bank", "template=B pods=A,A~,B")
	w.image = "B"
	for _, s := range w.build().Steps {
		if s.Disruptive() || s.Kind == planner.KindPartition {
			t.Errorf("step %s disrupts a released pool", s.ID)
		}
	}
}

// The partition is pinned before the change, and stays pinned.
func TestReleasedIsTakenBack(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*world){
		"a new template": to("B"),
		"more replicas": func(w *world) {
			w.topology = deployment(t, "cockroachdb", "us: use1*4; west: usw1*3; eu: euw1*3", promised)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := releasedWorld(t)
			edit(w)
			p := w.build()
			at := slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.Cluster == "use1" && s.Payload.TakeBack })
			first := slices.IndexFunc(p.Steps, func(s planner.Step) bool {
				return s.Kind == planner.KindApply || s.Kind == planner.KindScale
			})
			if at < 0 || name == "a new template" && at > first {
				t.Fatalf("the partition is not pinned again first:\n%s", text(p))
			}
			w.run(p)
			if again := w.build(); !again.Empty() || len(again.Notes) > 0 || len(w.clusters["use1"].state.Record.Database.Released) > 0 {
				t.Errorf("still counts as released:\n%s", text(again))
			}
		})
	}
}
