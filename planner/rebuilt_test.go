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

// remade returns an edit that wipes a cluster and gives it a new UID.
func remade(cluster, uid string) func(*world) {
	return func(w *world) {
		wipe(cluster)(w)
		w.clusters[cluster].state.UID = uid
	}
}

// --rebuilt applies only to the cluster UID that the plan showed, and only while that cluster is empty.
func TestRebuiltWord(t *testing.T) {
	type words = map[string]string
	three := deployment(t, "cockroachdb", three, promised)
	var said strings.Builder
	for _, test := range []struct {
		name  string
		edit  func(*world)
		words words
		want  []string // codes of refusals
	}{
		{"nobody said it", remade("use1", "second"), nil, []string{"wrong-cluster"}},
		{"said of the one that answers", remade("use1", "second"), words{"use1": ""}, nil},
		{"said of the one that was shown", remade("use1", "second"), words{"use1": "second"}, nil},
		{"rebuilt once more since", remade("use1", "third"), words{"use1": "second"}, []string{"wrong-cluster"}},
		{"said of another one", remade("use1", "second"), words{"usw1": ""}, []string{"not-rebuilt", "wrong-cluster"}},
		{"the one on record", func(*world) {}, words{"use1": ""}, []string{"not-rebuilt"}},
		{"something is in it", func(w *world) {
			remade("use1", "second")(w)
			w.clusters["use1"].state.Claims = []regions.ClaimState{{Name: "data-bank-0", Phase: "Bound"}}
		}, words{"use1": ""}, []string{"wrong-cluster"}},
		{"it does not answer", func(w *world) { w.clusters["use1"].unreachable = "timed out" }, words{"use1": ""}, []string{"not-rebuilt"}},
		{"new in the topology", grown(t, "us: use1*3; west: usw1*3; eu: euw1*3; asia: as1*3"), words{"as1": ""}, []string{"not-rebuilt"}},
	} {
		w := installed(t, three).change(test.edit)
		in := w.input()
		in.Rebuilt = test.words
		p := planner.Build(in)
		checkEncoding(t, p)
		if got := refused(p); !slices.Equal(got, test.want) {
			t.Errorf("%s: refused with %v, want %v", test.name, got, test.want)
		}
		fmt.Fprintf(&said, "%s:\n%s", test.name, remarks(p))
	}
	golden.Assert(t, said.String(), "rebuilt.golden")
}

func TestSavedRebuiltWord(t *testing.T) {
	w := installed(t, deployment(t, "cockroachdb", three, promised)).change(remade("use1", "second"))
	in := w.input()
	in.Rebuilt = map[string]string{"use1": ""}
	data, err := planner.EncodeSaved(planner.Save(planner.Build(in), in))
	if err != nil {
		t.Fatal(err)
	}
	saved, err := planner.DecodeSaved(data)
	if err != nil {
		t.Fatal(err)
	}
	if p, moved := planner.Continue(saved, w.input()); len(moved)+len(p.Refusals) > 0 || p.Steps[0].Payload.Hook != planner.HookRebuilt {
		t.Errorf("continues with %v, refused with %v, changed %v", p.Steps, p.Refusals, moved)
	}
	w.clusters["use1"].state.UID = "third"
	if _, moved := planner.Continue(saved, w.input()); !slices.ContainsFunc(moved, func(m planner.Moved) bool {
		return m.Code == "cluster" && m.Cluster == "use1"
	}) {
		t.Errorf("after a second rebuild, the changes are %v", moved)
	}
}
