package planner_test

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// buildUpdateWithEditedPod plans an update of nine replicas after editing the observed state of use1/bank-1.
func buildUpdateWithEditedPod(t *testing.T, edit func(*planner.Input, *regions.ClusterState, *regions.PodState)) *planner.Plan {
	t.Helper()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	in := w.buildInput()
	state := &in.Observed[0].State
	if state.Cluster != "use1" {
		t.Fatalf("the first cluster is %s", state.Cluster)
	}
	edit(&in, state, &state.Pods[1])
	return planner.Build(in)
}

// The plan notes which replicas will wait for a node, in the same words as the run, and is not refused.
func TestPlanNotesUnschedulableReplicas(t *testing.T) {
	t.Parallel()
	none, some := regions.NewSchedulability("n", map[string]string{"n": regions.FilterCordoned}), &regions.Schedulability{Node: "n"}
	for name, test := range map[string]struct {
		edit     func(*planner.Input, *regions.ClusterState, *regions.PodState)
		waits    bool
		wantNote bool
	}{
		"a node is available": {func(_ *planner.Input, _ *regions.ClusterState, p *regions.PodState) {
			p.Return, p.ReturnUpdated = some, some
		}, false, false},
		"no node is available": {func(_ *planner.Input, _ *regions.ClusterState, p *regions.PodState) {
			p.Return, p.ReturnUpdated = none, none
		}, true, true},
		"the new template fits a node": {func(_ *planner.Input, _ *regions.ClusterState, p *regions.PodState) {
			p.Return, p.ReturnUpdated = none, some
		}, false, false},
		"the new template fits no node": {func(_ *planner.Input, _ *regions.ClusterState, p *regions.PodState) {
			p.Return, p.ReturnUpdated = some, none
		}, true, true},
		"the replica is already down": {func(_ *planner.Input, _ *regions.ClusterState, p *regions.PodState) {
			p.Return, p.ReturnUpdated, p.Ready = none, none, false
		}, false, false},
		"nodes are expected": {func(in *planner.Input, _ *regions.ClusterState, p *regions.PodState) {
			p.Return, p.ReturnUpdated, in.ExpectNodes = none, none, true
		}, false, true},
		"listing nodes is forbidden": {func(_ *planner.Input, s *regions.ClusterState, _ *regions.PodState) {
			s.Nodes, s.Forbidden = nil, []string{regions.UnreadNodes}
		}, false, true},
	} {
		var state regions.ClusterState
		p := buildUpdateWithEditedPod(t, func(in *planner.Input, s *regions.ClusterState, pod *regions.PodState) {
			test.edit(in, s, pod)
			state = *s
		})
		var awaited []string
		for _, step := range p.Steps {
			awaited = append(awaited, p.NodeWaitConditions(step, []regions.ClusterState{state})...)
		}
		noted := slices.ContainsFunc(p.Notes, func(note string) bool { return strings.Contains(note, "be rescheduled") })
		if len(p.Refusals) > 0 || len(awaited) > 0 != test.waits || noted != test.wantNote {
			t.Errorf("%s: waits for %q, noted %t, refused with %v", name, awaited, noted, p.Refusals)
		}
		for _, node := range awaited {
			if !slices.ContainsFunc(p.Notes, func(note string) bool { return strings.Contains(note, node) }) {
				t.Errorf("%s: the plan does not note the wait for %s", name, node)
			}
		}
	}
}

// A cordoned node also needs no zone label.
func TestCordonedNodesDoNotCountForZones(t *testing.T) {
	t.Parallel()
	cordoned := func(zone string) []string {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
		node := &w.clusters["use1"].state.Nodes[1]
		node.Cordoned, node.Zone = true, zone
		p := w.buildPlan()
		if len(p.Refusals) > 0 {
			t.Errorf("refused with %v", p.Refusals)
		}
		return p.Notes
	}
	zone := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
		surviveRegionGoal)).clusters["use1"].state.Nodes[1].Zone
	for _, notes := range [][]string{cordoned(zone), cordoned("")} {
		if !slices.ContainsFunc(notes, func(note string) bool { return strings.Contains(note, zone) }) {
			t.Errorf("no note reports that zone %s is unschedulable: %q", zone, notes)
		}
	}
}
