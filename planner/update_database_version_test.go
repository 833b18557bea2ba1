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
func TestUpgradeSkippingVersionIsRefused(t *testing.T) {
	var out strings.Builder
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
		w := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal))
		for i, c := range w.topology.OrderedClusters() {
			s := w.clusters[c.Name].statefulSets["bank"]
			s.image, s.current, s.history = test.template, test.pods[i], slices.Compact([]string{test.pods[i], test.template})
			s.pods[0].image = test.pods[i]
		}
		w.image = test.to
		p := w.buildPlan()
		if got := slices.Contains(refusalCodes(p), "skipped-version"); got != test.refused {
			t.Errorf("%s: refused: %t\n%s", test.name, got, formatPlan(p))
		}
		if test.refused {
			fmt.Fprintf(&out, "%s:\n%s", test.name, formatNotesAndRefusals(p))
		}
	}
	golden.Assert(t, out.String(), "refusals-skipped-version.golden")
}

func TestEtcdDowngradeDependsOnStorageVersion(t *testing.T) {
	t.Parallel()
	for printed, want := range map[string][]string{`{"storageVersion":"3.7.0"}`: {"finalized"}, `{"storageVersion":"3.6.0"}`: nil} {
		w := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal))
		for _, c := range w.clusters {
			s := c.statefulSets["bank"]
			s.image, s.current, s.history, s.pods[0].image = "v3.7.3", "v3.7.3", []string{"v3.7.3"}, "v3.7.3"
		}
		w.image = "v3.6.16"
		in := w.buildInput()
		query := planner.DataVersionQuery(in)
		if query == nil {
			t.Fatal("the data version is not queried")
		}
		in.DataVersion, _ = query.Extract(printed)
		if got := refusalCodes(planner.Build(in)); !slices.Equal(got, want) {
			t.Errorf("with %s: refused with %v, want %v", printed, got, want)
		}
	}
}
