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

func (w *world) saved() *planner.Saved {
	w.Helper()
	in := w.input()
	data, err := planner.EncodeSaved(planner.Save(planner.Build(in), in))
	if err != nil {
		w.Fatalf("encode: %v", err)
	}
	s, err := planner.DecodeSaved(data)
	if err != nil {
		w.Fatalf("decode: %v\n%s", err, data)
	}
	return s
}

// goOnWith runs the remaining steps of a saved plan, and checks that nothing is left to do.
func (w *world) goOnWith(s *planner.Saved, where string) {
	w.Helper()
	rest, moved := planner.Continue(s, w.input())
	if len(moved) > 0 {
		w.Fatalf("after a crash in %s the saved plan is stale: %v", where, moved)
	}
	if rest.Digest != s.Digest {
		w.Fatalf("the remaining plan has digest %s, the reviewed plan %s", rest.Digest, s.Digest)
	}
	w.run(rest)
	if again, moved := planner.Continue(s, w.input()); !again.Empty() || len(moved) > 0 {
		w.Fatalf("steps remain after a crash in %s and a resume: %v\n%s", where, moved, text(again))
	}
}

func TestSavedGoesOn(t *testing.T) {
	t.Parallel()
	for name := range scenarios(t) {
		t.Run(name, func(t *testing.T) {
			w := scenarios(t)[name]()
			s, p := w.saved(), w.build()
			w.clone().goOnWith(s, "no step")
			for i, step := range p.Steps {
				w.step(p, step)
				if !crashes(p, i) {
					continue
				}
				crashed := w.clone()
				crashed.takeDown(step.Disrupts)
				crashed.goOnWith(s, step.ID)
			}
		})
	}
}

func TestSavedDone(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	w.image = "B"
	s, p := w.saved(), w.build()
	for i := range p.Steps {
		rest, _ := planner.Continue(s, w.input())
		if done := s.Done(rest); i == 0 && done != 0 || done > i+2 || done < i-5 {
			t.Errorf("after %d steps, %d count as done", i, done)
		}
		w.step(p, p.Steps[i])
	}
	if rest, _ := planner.Continue(s, w.input()); s.Done(rest) != len(p.Steps) {
		t.Errorf("at the end, %d of %d steps count as done", s.Done(rest), len(p.Steps))
	}
}

func TestSavedOffline(t *testing.T) {
	t.Parallel()
	w := newWorld(t, deployment(t, "cockroachdb", three, promised), "A")
	in := w.input()
	in.Observed, in.Offline = nil, true
	p := planner.Build(in)
	s := planner.Save(p, in)
	live := w.build()
	for _, step := range live.Steps {
		w.clone().goOnWith(s, "before "+step.ID)
		w.step(live, step)
	}
	w = newWorld(t, deployment(t, "cockroachdb", three, promised), "A")
	ref := regions.ObjectRef{APIVersion: "v1", Kind: "Service", Namespace: "bank", Name: "bank"}
	w.clusters["use1"].objects[ref] = object("v1", "Service", "bank", "bank", map[string]any{"clusterIP": "10.0.0.1"})
	if _, moved := planner.Continue(s, w.input()); !isMoved(moved, "field", "use1") {
		t.Errorf("a foreign object is not reported: %v", moved)
	}
}

func isMoved(moved []planner.Moved, code, cluster string) bool {
	return slices.ContainsFunc(moved, func(m planner.Moved) bool { return m.Code == code && m.Cluster == cluster })
}

// foreignChange is an unreviewed change, with its expected drift code.
type foreignChange struct {
	name, code, cluster string
	make                func(*world)
}

func foreignChanges() []foreignChange {
	service := regions.ObjectRef{APIVersion: "v1", Kind: "Service", Namespace: "bank", Name: "bank"}
	return []foreignChange{
		{"topology", "topology", "", func(w *world) {
			edited := *w.topology
			edited.Spec.Rollout.Soak = "31s"
			w.topology = &edited
		}},
		{"rendered", "rendered", "use1", func(w *world) { w.settings = append(w.settings, "foreign") }},
		{"cluster", "cluster", "use1", func(w *world) { w.clusters["use1"].state.UID = "other" }},
		{"field", "field", "usw1", func(w *world) {
			w.clusters["usw1"].edit = func(o *regions.ObjectState) {
				if o.Ref == service && o.Live != nil {
					o.Live = object("v1", "Service", "bank", "bank", map[string]any{"clusterIP": "10.0.0.1"})
				}
			}
		}},
		{"template", "field", "euw1", func(w *world) { w.put("euw1/bank", "template=Z") }},
		{"object", "object", "euw1", func(w *world) { delete(w.clusters["euw1"].objects, service) }},
		{"set", "replicas", "usw1", func(w *world) { delete(w.clusters["usw1"].sets, "bank") }},
		{"grown by hand", "replicas", "use1", func(w *world) { w.put("use1/bank", "replicas=4") }},
		{"shrunk by hand", "replicas", "use1", func(w *world) { w.put("use1/bank", "replicas=2 claims=3") }},
		{"shared", "object", "use1", func(w *world) { w.clusters["use1"].shared = []string{"kubectl"} }},
		{"database", "database", "", func(w *world) {
			for _, k := range w.clusters {
				k.state.Record.Database.ClusterID = "other"
			}
		}},
	}
}

func TestSavedSaysWhatMoved(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	for _, change := range foreignChanges() {
		w := installed(t, deployment(t, "cockroachdb", three, promised))
		w.image = "B"
		s := w.saved()
		change.make(w)
		_, moved := planner.Continue(s, w.input())
		fmt.Fprintf(&said, "%s:\n", change.name)
		for _, m := range moved {
			fmt.Fprintf(&said, "    %s, %s\n", m.Code, m)
		}
	}
	golden.Assert(t, said.String(), "moved.golden")
}

// The change may happen before or during the run. The run's own changes do not make the plan stale.
func TestSavedStale(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		w := installed(r, deployment(r, "cockroachdb", three, promised))
		w.image = rapid.SampledFrom([]string{"A", "B"}).Draw(r, "desired")
		s, p := w.saved(), w.build()
		w.runFirst(p, rapid.IntRange(0, len(p.Steps)).Draw(r, "crash"))
		if _, moved := planner.Continue(s, w.input()); len(moved) > 0 {
			r.Fatalf("stale although nothing changed: %v", moved)
		}
		change := foreignChanges()[rapid.IntRange(0, len(foreignChanges())-1).Draw(r, "foreign")]
		change.make(w)
		if _, moved := planner.Continue(s, w.input()); !isMoved(moved, change.code, change.cluster) {
			r.Fatalf("%s: want %s of %q, got %v", change.name, change.code, change.cluster, moved)
		}
	})
}

// Editing a field that the plan changes makes it stale, unless the value is the planned old or new value.
func TestSavedAgainstHands(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		w := installed(r, deployment(r, "cockroachdb", three, promised))
		w.image = "B"
		s := w.saved()
		value := rapid.SampledFrom([]string{"A", "B", "C", "D", ""}).Draw(r, "value")
		cluster := rapid.SampledFrom([]string{"use1", "usw1", "euw1"}).Draw(r, "cluster")
		set := w.clusters[cluster].sets["bank"]
		set.image, set.history = value, append(set.history, value)
		_, moved := planner.Continue(s, w.input())
		if stale := len(moved) > 0; stale != (value != "A" && value != "B") {
			r.Fatalf("with %q in %s: %v", value, cluster, moved)
		}
	})
}

// A replica that went down after planning is repaired. An unplanned restart of a healthy replica counts as drift.
func TestSavedMends(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	w.image = "B"
	s := w.saved()
	w.put("use1/bank", "template=B pods=A,A!,A")
	w.clone().goOnWith(s, "no step")
	w = installed(t, deployment(t, "cockroachdb", three, promised))
	w.settings = []string{"more"}
	s = w.saved()
	w.put("use1/bank", "pods=A,Z,A")
	if _, moved := planner.Continue(s, w.input()); !isMoved(moved, "disruption", "use1") {
		t.Errorf("an unreviewed restart is not reported: %v", moved)
	}
}

// The changes to an unreachable cluster were not reviewed.
func TestSavedAfterSilence(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	w.image = "B"
	w.clusters["use1"].unreachable = "no route to host"
	s := w.saved()
	w.clusters["use1"].unreachable = ""
	if _, moved := planner.Continue(s, w.input()); !isMoved(moved, "cluster", "use1") {
		t.Errorf("a previously unreachable cluster is not reported: %v", moved)
	}
}
