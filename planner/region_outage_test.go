package planner_test

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
)

// The plan names the unreachable cluster, covers the others, and omits every step that the outage makes unsafe.
func TestScenariosWithUnreachableCluster(t *testing.T) {
	t.Parallel()
	for name := range planScenarios(t) {
		for _, position := range []string{"first", "last"} {
			t.Run(name+"/"+position, func(t *testing.T) {
				w := planScenarios(t)[name]()
				clusters := w.topology.OrderedClusters()
				unreachable := clusters[0].Name
				if position == "last" {
					unreachable = clusters[len(clusters)-1].Name
				}
				w.clusters[unreachable].unreachable = "dial tcp: i/o timeout"
				p := w.buildPlan()
				assertPlanInvariants(t, p)
				assertUnreachableClusterSkipped(t, p, unreachable)
			})
		}
	}
}

func assertUnreachableClusterSkipped(t *testing.T, p *planner.Plan, unreachable string) {
	t.Helper()
	if got := p.UnreachableOrTerminating(); !slices.Equal(got, []string{unreachable}) {
		t.Fatalf("unreachable: %v", got)
	}
	if !slices.ContainsFunc(p.Notes, func(n string) bool { return strings.HasPrefix(n, "cluster "+unreachable+" ") }) {
		t.Errorf("no note names %s: %v", unreachable, p.Notes)
	}
	if !p.Goal.Applies {
		t.Error("no survival goal is in force, although an unreachable cluster may have data")
	}
	for _, s := range p.Steps {
		switch {
		case s.Cluster == unreachable:
			t.Errorf("step %s is planned in the unreachable cluster", s.ID)
		case s.Kind == planner.KindInit:
			t.Errorf("step %s is planned while a cluster may have a database", s.ID)
		case s.Disruptive() && s.FaultTolerance.Survives["region"]:
			t.Errorf("step %s relies on the unreachable cluster: %s", s.ID, s.FaultTolerance)
		}
	}
	for _, o := range p.Objects {
		if o.Cluster == unreachable {
			t.Errorf("%s of the unreachable cluster is compared", o.Object)
		}
	}
}

// Non-disruptive steps still run, and are not planned again.
func TestUpdateIsDeferredDuringRegionOutage(t *testing.T) {
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	w.clusters["euw1"].unreachable = "dial tcp: i/o timeout"
	p := w.buildPlan()
	if len(p.Refusals) > 0 || len(p.Held) != 6 || p.Summary.Disruptive > 0 {
		t.Fatalf("%d steps are deferred:\n%s", len(p.Held), formatPlan(p))
	}
	if p.RollsOutTemplates() {
		t.Error("the run would count as a proof that the update works")
	}
	golden.Assert(t, formatPlan(p), "silent-update.golden")
	w.runPlan(p)
	if again := w.buildPlan(); !again.Empty() || len(again.Held) != 6 {
		t.Errorf("the second plan has steps:\n%s", formatPlan(again))
	}
}

// With five members in regions of 2, 2 and 1, an update may proceed without the smallest region, but not without a larger one.
func TestUpdateProceedsDuringOutageIfQuorumHolds(t *testing.T) {
	t.Parallel()
	for unreachable, updated := range map[string][]string{
		"euw1": {"use1/bank-1", "use1/bank-0", "usw1/bank-1", "usw1/bank-0"},
		"use1": nil,
	} {
		w := installedDeployment(t, mustParseTopology(t, "etcd", "us: use1*2; west: usw1*2; eu: euw1*1",
			"survive: {failure: region, whileUpdating: node}")).withEdit(setImage("B"))
		w.clusters[unreachable].unreachable = "no route to host"
		p := w.buildPlan()
		var got []string
		for _, s := range p.Steps {
			for _, id := range s.Disrupts {
				got = append(got, id.String())
			}
		}
		if !slices.Equal(got, updated) || len(p.Refusals) > 0 || len(got)+len(p.Held) < 3 {
			t.Errorf("without %s %v are updated, want %v:\n%s", unreachable, got, updated, formatPlan(p))
		}
		if p.RollsOutTemplates() != (updated != nil) {
			t.Errorf("without %s, a run would count as a proof that the update works: %t", unreachable, p.RollsOutTemplates())
		}
	}
}

// A run needs the lock in a majority of regions, unless --exclude-region excludes a region.
func TestUnreachableMajorityIsRefused(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", "us: use1*3; eu: euw1*3"))
	w.clusters["euw1"].unreachable = "no route to host"
	if got := refusalCodes(w.buildPlan()); !slices.Equal(got, []string{"no-majority"}) {
		t.Errorf("refused with %v", got)
	}
	in := w.buildInput()
	in.ExcludedRegions = []string{"eu"}
	if p := planner.Build(in); len(p.Refusals) > 0 || !slices.Equal(p.ExcludedRegions, in.ExcludedRegions) {
		t.Errorf("the plan does not proceed without eu:\n%s", formatPlan(p))
	}
}

func TestUnobservedClusterCountsAsUnreachable(t *testing.T) {
	in := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).buildInput()
	in.Observed = in.Observed[:2]
	p := planner.Build(in)
	if got := p.UnreachableOrTerminating(); !slices.Equal(got, []string{"euw1"}) || len(p.Steps) > 0 {
		t.Errorf("unreachable %v, steps:\n%s", got, formatPlan(p))
	}
}

// An offline plan is always a fresh installation.
func TestOfflinePlanIgnoresObservations(t *testing.T) {
	w := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A")
	fresh := formatPlan(w.buildPlan())
	w.runPlan(w.buildPlan())
	in := w.buildInput()
	in.Offline = true
	p := planner.Build(in)
	if got := formatPlan(p); got != fresh {
		t.Errorf("offline plan:\n%s\nwant that of an installation:\n%s", got, fresh)
	}
	assertPlanInvariants(t, p)
}

func TestPlanIgnoresObservationOrder(t *testing.T) {
	for name := range planScenarios(t) {
		in := planScenarios(t)[name]().buildInput()
		want := mustEncodePlan(t, planner.Build(in))
		slices.Reverse(in.Observed)
		if got := mustEncodePlan(t, planner.Build(in)); got != want {
			t.Errorf("%s: the plan depends on the order of the observations:\n%s\nwas\n%s", name, got, want)
		}
	}
}
