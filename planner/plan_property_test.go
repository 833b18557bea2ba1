package planner_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
)

// drawLayout generates one to three regions, each with one or two small clusters.
func drawLayout(r *rapid.T) string {
	var regions []string
	for i := range rapid.IntRange(1, 3).Draw(r, "regions") {
		var clusters []string
		for j := range rapid.IntRange(1, 2).Draw(r, "clusters") {
			clusters = append(clusters, fmt.Sprintf("c%d%d*%d", i, j, rapid.IntRange(1, 3).Draw(r, "replicas")))
		}
		regions = append(regions, fmt.Sprintf("r%d: %s", i, strings.Join(clusters, " ")))
	}
	return strings.Join(regions, "; ")
}

// drawDeployment generates an installation that crashed at any step, or a database in mid-update: its pods run either template, are down or
// cannot pull an image, and its partitions are arbitrary.
func drawDeployment(r *rapid.T) *fakeDeployment {
	profile := rapid.SampledFrom([]string{"generic", "cockroachdb", "etcd"}).Draw(r, "profile")
	var locality []string
	if profile != "generic" && rapid.Bool().Draw(r, "per zone") {
		locality = []string{statefulSetPerZoneSpec}
	}
	w := newFakeDeployment(r, mustParseTopology(r, profile, drawLayout(r), locality...), "A")
	p := w.buildPlan()
	if n := rapid.IntRange(0, 2*len(p.Steps)).Draw(r, "crash"); n < len(p.Steps) {
		w.runFirstSteps(p, n)
		w.image = rapid.SampledFrom([]string{"A", "B"}).Draw(r, "corrected")
		return w
	}
	w.runPlan(p)
	for _, c := range w.topology.OrderedClusters() {
		sets := w.clusters[c.Name].statefulSets
		for _, name := range slices.Sorted(maps.Keys(sets)) {
			if n := sets[name].replicas; n > 0 {
				w.setPoolState(c.Name+"/"+name, drawPoolState(r, n))
			}
		}
	}
	w.image = rapid.SampledFrom([]string{"A", "B", "C"}).Draw(r, "desired")
	return w
}

// drawPoolState generates the state of one pool during an update from A to B or Z.
func drawPoolState(r *rapid.T, replicas int) string {
	next := rapid.SampledFrom([]string{"A", "B", "Z"}).Draw(r, "template")
	partition := rapid.IntRange(0, replicas).Draw(r, "partition")
	pods := make([]string, replicas)
	for i := range pods {
		image := "A"
		if i >= partition && next != "A" {
			image = rapid.SampledFrom([]string{"A", next}).Draw(r, "image")
		}
		mark := rapid.SampledFrom([]string{"", "", "", "~", "-"}).Draw(r, "mark")
		if image == "Z" {
			mark = "!"
		}
		pods[i] = image + mark
	}
	current := "A"
	if next == "B" && !slices.ContainsFunc(pods, func(p string) bool { return p != "B" }) {
		current = "B"
	}
	return fmt.Sprintf("template=%s current=%s partition=%d pods=%s", next, current, partition, strings.Join(pods, ","))
}

// From any state, a plan is well formed and deterministic, and after a successful run the next plan is empty.
func TestRandomPlansAreValidAndConverge(t *testing.T) {
	t.Parallel()
	sampling.Mark(t)
	rapid.Check(t, func(r *rapid.T) {
		w := drawDeployment(r)
		p := w.buildPlan()
		if first, second := mustEncodePlan(r, p), mustEncodePlan(r, w.buildPlan()); first != second {
			r.Fatalf("the same input gave two plans:\n%s\nand\n%s", first, second)
		}
		assertPlanInvariants(r, p)
		if len(p.Refusals) > 0 { // too few replicas are up to restart one
			if got := refusalCodes(p); !slices.Equal(got, []string{"breaks-promise"}) {
				r.Fatalf("refused with %v", got)
			}
			return
		}
		if n := rapid.IntRange(0, 2*len(p.Steps)).Draw(r, "killed"); n < len(p.Steps) {
			w.runFirstSteps(p, n)
			p = w.buildPlan()
			assertPlanInvariants(r, p)
		}
		w.runPlan(p)
		if again := w.buildPlan(); !again.Empty() {
			r.Fatalf("steps remain after the run:\n%s\nthe plan was:\n%s", formatPlan(again), formatPlan(p))
		}
	})
}

// The plan must also not initialise the database.
func TestRandomPlansSkipUnreachableCluster(t *testing.T) {
	t.Parallel()
	sampling.Mark(t)
	rapid.Check(t, func(r *rapid.T) {
		w := drawDeployment(r)
		unreachable := rapid.SampledFrom(w.topology.OrderedClusters()).Draw(r, "silent").Name
		w.clusters[unreachable].unreachable = "no route to host"
		p := w.buildPlan()
		assertPlanInvariants(r, p)
		for _, s := range p.Steps {
			if s.Cluster == unreachable || s.Kind == planner.KindInit {
				r.Fatalf("step %s is planned while %s is unreachable", s.ID, unreachable)
			}
		}
	})
}

// With the standard CockroachDB layout, each update step tolerates the loss of a zone, but not of a region.
func TestUpdateStepsTolerateZoneLoss(t *testing.T) {
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	p := w.buildPlan()
	if len(p.Refusals) > 0 {
		t.Fatalf("refused:\n%s", formatPlan(p))
	}
	n := 0
	for _, s := range p.Steps {
		if !s.Disruptive() {
			continue
		}
		n++
		e := s.FaultTolerance
		if !e.Survives["node"] || !e.Survives["zone"] || e.Survives["region"] || len(e.Survives) != 3 || e.QuorumMargin != 1 {
			t.Errorf("step %s leaves %v, quorum margin %d", s.ID, e.Survives, e.QuorumMargin)
		}
	}
	if n != 9 || p.Summary.Disruptive != 9 {
		t.Errorf("%d disruptive steps, %d in the summary", n, p.Summary.Disruptive)
	}
}
