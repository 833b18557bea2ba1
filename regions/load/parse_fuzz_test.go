package load

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"quorate.dev/quorate/regions"
)

// FuzzParse checks that Parse never panics, is deterministic, reports documented codes in file order, and accepts only usable topologies.
func FuzzParse(f *testing.F) {
	for _, dir := range []string{"good", "bad"} {
		files, err := filepath.Glob(filepath.Join("../testdata", dir, "*.yaml"))
		if err != nil || len(files) == 0 {
			f.Fatalf("no seeds in %s: %v", dir, err)
		}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(data)
		}
	}
	f.Add([]byte("a: &a [*a]\nspec: *a\nkind: Topology\n"))
	f.Add([]byte("spec: {regions: &r [{clusters: *r}]}\nkind: Topology\n"))
	f.Add([]byte("? [a]\n: b\nkind: Topology\n"))
	f.Add([]byte("kind: &k Job\napiVersion: *k\n---\n"))
	codes := map[string]bool{}
	for _, doc := range ProblemCodes() {
		codes[doc.Code] = true
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		topology, problems := Parse(data, "topology.yaml")
		again, problemsAgain := Parse(slices.Clone(data), "topology.yaml")
		if !reflect.DeepEqual(topology, again) || !reflect.DeepEqual(problems, problemsAgain) {
			t.Fatal("two readings differ")
		}
		if !slices.IsSortedFunc(problems, func(a, b regions.Problem) int { return a.Line - b.Line }) {
			t.Fatalf("not in the order of the file:\n%v", problems)
		}
		for _, p := range problems {
			if !codes[p.Code] || p.Line < 1 || p.Message == "" {
				t.Fatalf("incomplete: %#v", p)
			}
		}
		if topology == nil && len(problems.Errors()) == 0 {
			t.Fatal("neither a topology nor an error")
		}
		if len(problems.Errors()) == 0 {
			assertValidTopologyInvariants(t, topology)
		}
	})
}

func assertValidTopologyInvariants(t *testing.T, topology *regions.Topology) {
	s := topology.Spec
	if n := len(topology.Replicas()); n < 1 || n > maxTotalReplicas || len(regions.AssignSeeds(topology, nil)) != 5 {
		t.Fatalf("%d replicas", n)
	}
	if s.Survive.Failure != regions.FailureNone && !regions.DeclaredLayout(topology).FaultTolerance(nil).Survives[s.Survive.Failure] {
		t.Fatalf("survival goal %s is not met", s.Survive.Failure)
	}
	if s.Survive.WhileUpdating != regions.FailureNone &&
		!regions.DeclaredLayout(topology).WorstFaultTolerance(1).Survives[s.Survive.WhileUpdating] {
		t.Fatalf("survival goal %s while updating is not met", s.Survive.WhileUpdating)
	}
	if s.DNS.TTLDuration() <= 0 || s.Rollout.TimeoutDuration() <= 0 || len(s.Rollout.Order) != len(s.Regions) {
		t.Fatalf("defaults are missing: %+v", s)
	}
	if _, err := json.Marshal(topology); err != nil {
		t.Fatal(err)
	}
	canonical, err := CanonicalYAML(topology)
	if err != nil {
		t.Fatal(err)
	}
	again, problems := Parse(canonical, "canonical.yaml")
	if len(problems.Errors()) > 0 || again == nil {
		t.Fatalf("the canonical form is refused: %v\n%s", problems, canonical)
	}
	second, err := CanonicalYAML(again)
	if err != nil || !bytes.Equal(canonical, second) {
		t.Fatalf("the canonical form of the canonical form differs: %v\n%s\n%s", err, canonical, second)
	}
}
