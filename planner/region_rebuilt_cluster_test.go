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

// rebuildCluster returns an edit that wipes a cluster and gives it a new UID.
func rebuildCluster(cluster, uid string) func(*fakeDeployment) {
	return func(w *fakeDeployment) {
		wipeCluster(cluster)(w)
		w.clusters[cluster].state.UID = uid
	}
}

// --rebuilt applies only to the cluster UID that the plan showed, and only while that cluster is empty.
func TestRebuiltFlag(t *testing.T) {
	type rebuiltUIDs = map[string]string
	topology := mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)
	var out strings.Builder
	for _, test := range []struct {
		name        string
		edit        func(*fakeDeployment)
		rebuiltUIDs rebuiltUIDs
		want        []string // codes of refusals
	}{
		{"nobody said it", rebuildCluster("use1", "second"), nil, []string{"wrong-cluster"}},
		{"said of the one that answers", rebuildCluster("use1", "second"), rebuiltUIDs{"use1": ""}, nil},
		{"said of the one that was shown", rebuildCluster("use1", "second"), rebuiltUIDs{"use1": "second"}, nil},
		{"rebuilt once more since", rebuildCluster("use1", "third"), rebuiltUIDs{"use1": "second"}, []string{"wrong-cluster"}},
		{"said of another one", rebuildCluster("use1", "second"), rebuiltUIDs{"usw1": ""}, []string{"not-rebuilt", "wrong-cluster"}},
		{"the one on record", func(*fakeDeployment) {}, rebuiltUIDs{"use1": ""}, []string{"not-rebuilt"}},
		{"something is in it", func(w *fakeDeployment) {
			rebuildCluster("use1", "second")(w)
			w.clusters["use1"].state.PVCs = []regions.PVCState{{Name: "data-bank-0", Phase: "Bound"}}
		}, rebuiltUIDs{"use1": ""}, []string{"wrong-cluster"}},
		{
			"it does not answer", func(w *fakeDeployment) { w.clusters["use1"].unreachable = "timed out" },
			rebuiltUIDs{"use1": ""},
			[]string{"not-rebuilt"},
		},
		{
			"new in the topology", scaleToLayout(t, "us: use1*3; west: usw1*3; eu: euw1*3; asia: as1*3"),
			rebuiltUIDs{"as1": ""},
			[]string{"not-rebuilt"},
		},
	} {
		w := installedDeployment(t, topology).withEdit(test.edit)
		in := w.buildInput()
		in.Rebuilt = test.rebuiltUIDs
		p := planner.Build(in)
		assertEncodingRoundTrips(t, p)
		if got := refusalCodes(p); !slices.Equal(got, test.want) {
			t.Errorf("%s: refused with %v, want %v", test.name, got, test.want)
		}
		fmt.Fprintf(&out, "%s:\n%s", test.name, formatNotesAndRefusals(p))
	}
	golden.Assert(t, out.String(), "rebuilt.golden")
}

func TestSavedPlanKeepsRebuiltFlag(t *testing.T) {
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
		surviveRegionGoal)).withEdit(rebuildCluster("use1", "second"))
	in := w.buildInput()
	in.Rebuilt = map[string]string{"use1": ""}
	data, err := planner.EncodeSaved(planner.Save(planner.Build(in), in))
	if err != nil {
		t.Fatal(err)
	}
	saved, err := planner.DecodeSaved(data)
	if err != nil {
		t.Fatal(err)
	}
	if p, drift := planner.ReplanSaved(saved, w.buildInput()); len(drift)+len(p.Refusals) > 0 ||
		p.Steps[0].Payload.Hook != planner.HookRebuilt {
		t.Errorf("continues with %v, refused with %v, changed %v", p.Steps, p.Refusals, drift)
	}
	w.clusters["use1"].state.UID = "third"
	if _, drift := planner.ReplanSaved(saved, w.buildInput()); !slices.ContainsFunc(drift, func(m planner.Drift) bool {
		return m.Code == "cluster" && m.Cluster == "use1"
	}) {
		t.Errorf("after a second rebuild, the changes are %v", drift)
	}
}
