package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
)

// newReleasedPartitionDeployment returns an installed deployment in which the partition of use1 is released.
func newReleasedPartitionDeployment(f testingT) *fakeDeployment {
	f.Helper()
	w := installedDeployment(f, mustParseTopology(f, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.runPlan(planner.BuildRelease(w.buildInput(), []string{"use1"}, false))
	return w
}

func TestBuildReleasePartition(t *testing.T) {
	t.Parallel()
	steadyState := func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	}
	var out strings.Builder
	for _, test := range []struct {
		name    string
		fixture *fakeDeployment
		undo    bool
	}{
		{"at rest", steadyState(), false},
		{"released already", newReleasedPartitionDeployment(t), false},
		{"not installed", newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A"), false},
		{"an update that has not ended", steadyState().withEdit(func(w *fakeDeployment) {
			w.setPoolState("use1/bank", "template=B partition=2 pods=A,A,B")
		}), false},
		{
			"an update that nobody began", steadyState().withEdit(func(w *fakeDeployment) { w.setPoolState("use1/bank", "template=B") }),
			false,
		},
		{
			"another cluster behind the context",
			steadyState().withEdit(func(w *fakeDeployment) { w.clusters["euw1"].state.UID = "other" }), false,
		},
		{"taken back", newReleasedPartitionDeployment(t), true},
		{"held", steadyState(), true},
	} {
		p := planner.BuildRelease(test.fixture.buildInput(), []string{"use1"}, test.undo)
		assertEncodingRoundTrips(t, p)
		if p.Summary.Disruptive > 0 {
			t.Errorf("%s: the plan restarts %d replicas", test.name, p.Summary.Disruptive)
		}
		fmt.Fprintf(&out, "%s:\n", test.name)
		for _, s := range p.Steps {
			fmt.Fprintf(&out, "%s (%s) %s\n", s.ID, s.Kind, s.Summary)
		}
		out.WriteString(formatNotesAndRefusals(p))
	}
	golden.Assert(t, out.String(), "release.golden")
}

// This holds even while the StatefulSet controller is rolling out the desired template.
func TestReleasedPartitionIsNotModified(t *testing.T) {
	t.Parallel()
	w := newReleasedPartitionDeployment(t)
	if p := w.buildPlan(); !p.Empty() || len(p.Notes) != 1 {
		t.Errorf("the plan undoes the release:\n%s", formatPlan(p))
	}
	for _, c := range []string{"usw1", "euw1"} {
		w.setPoolState(c+"/bank", "template=B current=B pods=B,B,B")
	}
	w.setPoolState("use1/bank", "template=B pods=A,A~,B")
	w.image = "B"
	for _, s := range w.buildPlan().Steps {
		if s.Disruptive() || s.Kind == planner.KindPartition {
			t.Errorf("step %s disrupts a released pool", s.ID)
		}
	}
}

// The partition is pinned before the change, and stays pinned.
func TestReleasedPartitionIsRepinnedOnChange(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*fakeDeployment){
		"a new template": setImage("B"),
		"more replicas": func(w *fakeDeployment) {
			w.topology = mustParseTopology(t, "cockroachdb", "us: use1*4; west: usw1*3; eu: euw1*3", surviveRegionGoal)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newReleasedPartitionDeployment(t)
			edit(w)
			p := w.buildPlan()
			at := slices.IndexFunc(p.Steps, func(s planner.Step) bool { return s.Cluster == "use1" && s.Payload.Undo })
			first := slices.IndexFunc(p.Steps, func(s planner.Step) bool {
				return s.Kind == planner.KindApply || s.Kind == planner.KindScale
			})
			if at < 0 || name == "a new template" && at > first {
				t.Fatalf("the partition is not pinned again first:\n%s", formatPlan(p))
			}
			w.runPlan(p)
			if again := w.buildPlan(); !again.Empty() || len(again.Notes) > 0 ||
				len(w.clusters["use1"].state.Stored.Database.Released) > 0 {
				t.Errorf("still counts as released:\n%s", formatPlan(again))
			}
		})
	}
}
