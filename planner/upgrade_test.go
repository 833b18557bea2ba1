package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
)

// The refusal names the intermediate version. The running images decide, even after an interrupted update.
func TestSkippedVersions(t *testing.T) {
	var said strings.Builder
	for _, test := range []struct {
		name, template, to string
		pods               [3]string // the image of each member
		refused            bool
	}{
		{"to the next minor version", "v3.6.16", "v3.7.3", [3]string{"v3.6.16", "v3.6.16", "v3.6.16"}, false},
		{"too early a patch", "v3.6.5", "v3.7.3", [3]string{"v3.6.5", "v3.6.5", "v3.6.5"}, true},
		{"over a minor version", "v3.6.16", "v3.8.0", [3]string{"v3.6.16", "v3.6.16", "v3.6.16"}, true},
		{"halfway", "v3.7.3", "v3.8.0", [3]string{"v3.7.3", "v3.7.3", "v3.6.16"}, true},
		{"rollback halfway", "v3.7.3", "v3.6.16", [3]string{"v3.7.3", "v3.7.3", "v3.6.16"}, false},
		{"custom tag", "stable", "v3.8.0", [3]string{"stable", "stable", "stable"}, false},
	} {
		w := installed(t, deployment(t, "etcd", static, staticPlan))
		for i, c := range w.topology.OrderedClusters() {
			s := w.clusters[c.Name].sets["bank"]
			s.image, s.current, s.history = test.template, test.pods[i], slices.Compact([]string{test.pods[i], test.template})
			s.pods[0].image = test.pods[i]
		}
		w.image = test.to
		p := w.build()
		if got := slices.Contains(refused(p), "skipped-version"); got != test.refused {
			t.Errorf("%s: refused: %t\n%s", test.name, got, text(p))
		}
		if test.refused {
			fmt.Fprintf(&said, "%s:\n%s", test.name, remarks(p))
		}
	}
	golden.Assert(t, said.String(), "refusals-skipped-version.golden")
}

func TestEtcdGoesBackWithItsData(t *testing.T) {
	t.Parallel()
	for printed, want := range map[string][]string{`{"storageVersion":"3.7.0"}`: {"finalized"}, `{"storageVersion":"3.6.0"}`: nil} {
		w := installed(t, deployment(t, "etcd", static, staticPlan))
		for _, c := range w.clusters {
			s := c.sets["bank"]
			s.image, s.current, s.history, s.pods[0].image = "v3.7.3", "v3.7.3", []string{"v3.7.3"}, "v3.7.3"
		}
		w.image = "v3.6.16"
		in := w.input()
		ask := planner.DowngradeAsks(in)
		if ask == nil {
			t.Fatal("the data version is not queried")
		}
		in.DataVersion, _ = ask.Extract(printed)
		if got := refused(planner.Build(in)); !slices.Equal(got, want) {
			t.Errorf("with %s: refused with %v, want %v", printed, got, want)
		}
	}
}
