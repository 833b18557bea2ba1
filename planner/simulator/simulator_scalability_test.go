package simulator

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions/load"
)

// manyClusterInput returns the planner's input for a deployment with one replica in each of the given number of clusters.
func manyClusterInput(t testing.TB, clusters int, image string) planner.Input {
	t.Helper()
	var text strings.Builder
	fmt.Fprintf(&text, `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: cockroachdb
  image: %s
  storage: {size: 1Gi, className: fast}
  survive: {failure: none}
  tls: {mode: disabled}
  dns: {zone: db.example.com, publish: [serve: {listen: "127.0.0.1:5300"}]}
  regions:
`, image)
	for i := range clusters {
		fmt.Fprintf(&text, "  - {name: r%d, clusters: [{name: c%d, replicas: 1, zones: [z%d]}]}\n", i, i, i)
	}
	topology, problems := load.Parse([]byte(text.String()), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	profile, err := kustomize.ProfileOf(topology)
	if err != nil {
		t.Fatal(err)
	}
	return planner.Input{Topology: topology, Profile: profile, Desired: desiredObjects(topology, defaultOptions())}
}

// rehearseManyClusters installs or upgrades such a deployment to an image.
func rehearseManyClusters(t testing.TB, f *Simulator, clusters int, image string) {
	t.Helper()
	in := f.Observe(manyClusterInput(t, clusters, image))
	if err := f.Run(context.Background(), in, planner.Build(in), "to "+image, func(rollout.Event) {}); err != nil {
		t.Fatal(describeRunError(err))
	}
	if violations := f.Violations(); len(violations) > 0 {
		t.Fatalf("invariants were violated: %q", violations)
	}
}

// The only cost of many clusters is that each step reads all of them. With four times as many single-replica clusters, an installation
// allocates about four times as much, and an upgrade at most sixteen times as much (less here, because some work is constant). Work per
// cluster that involves all other clusters would far exceed both bounds.
func TestAllocationsScaleWithReplicasTimesClusters(t *testing.T) {
	const few, many = 6, 24
	// allocations returns the total after the installation, and after the upgrade.
	allocations := func(clusters int) (totals []float64) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f := New(manyClusterInput(t, clusters, imageV1).Topology, testAssumptions)
		for _, image := range []string{imageV1, imageV2} {
			rehearseManyClusters(t, f, clusters, image)
			runtime.ReadMemStats(&after)
			totals = append(totals, float64(after.Mallocs-before.Mallocs))
		}
		return totals
	}
	allocations(few) // fills the caches
	ofFew, ofMany := allocations(few), allocations(many)
	for i, tt := range []struct {
		name     string
		maxRatio float64 // of the allocation counts
	}{
		{"an installation", 5},
		{"an installation and an upgrade", 9},
	} {
		small, big := ofFew[i], ofMany[i]
		if big/small > tt.maxRatio {
			t.Errorf("%s allocates %.0f objects for %d clusters and %.0f for %d: %.1f times as many, want at most %.0f", tt.name, small,
				few, big, many, big/small, tt.maxRatio)
		}
	}
}

// BenchmarkManyClusterRehearsal measures an upgrade of one replica in each of many clusters.
func BenchmarkManyClusterRehearsal(b *testing.B) {
	for _, clusters := range []int{3, 30, 100} {
		b.Run(fmt.Sprint(clusters), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				f := New(manyClusterInput(b, clusters, imageV1).Topology, testAssumptions)
				rehearseManyClusters(b, f, clusters, imageV1)
				b.StartTimer()
				rehearseManyClusters(b, f, clusters, imageV2)
			}
		})
	}
}

// Work per cluster that copies all clusters or their states would make the bytes grow quadratically.
func TestPlanMemoryIsLinearInClusters(t *testing.T) {
	const few, many = 20, 80
	allocated := func(clusters int) float64 {
		in := manyClusterInput(t, clusters, imageV1)
		in = New(in.Topology, testAssumptions).Observe(in)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		planner.Build(in)
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc - before.TotalAlloc)
	}
	if small, big := allocated(few), allocated(many); big/small > 1.25*many/few {
		t.Errorf("a plan allocates %.0f bytes for %d clusters and %.0f for %d: %.1f times as many", small, few, big, many, big/small)
	}
}
