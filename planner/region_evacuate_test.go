package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// An evacuation requires healthy remaining regions, which must keep quorum unless the operator accepts an outage.
func TestEvacuationRefusals(t *testing.T) {
	t.Parallel()
	baseline := func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	}
	for name, test := range map[string]struct {
		fixture       *fakeDeployment
		acceptsOutage bool
		want          []string
	}{
		"healthy": {baseline(), false, nil},
		"a replica is down in the region": {
			baseline().withEdit(func(w *fakeDeployment) { w.setPoolState("use1/bank", "pods=A,A~,A") }),
			false, nil,
		},
		"a replica is down in another region": {baseline().withEdit(func(w *fakeDeployment) {
			w.setPoolState("euw1/bank", "pods=A,A~,A")
		}), false, []string{"replicas-down"}},
		"update in progress": {baseline().withEdit(func(w *fakeDeployment) {
			w.setPoolState("euw1/bank", "partition=1 pods=A,B,B")
		}), false, []string{"update-pending"}},
		"a cluster is unreachable": {baseline().withEdit(func(w *fakeDeployment) {
			w.clusters["euw1"].unreachable = "connection refused"
		}), false, []string{"silent-cluster"}},
		"another region is evacuated": {markEvacuated(baseline(), "euw1", time.Time{}), false, []string{"silent-cluster"}},
		"nothing is installed": {
			newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A"), false,
			[]string{"not-installed"},
		},
		"fault tolerance unknown": {
			installedDeployment(t, mustParseTopology(t, "generic", nineReplicaLayout)), false,
			[]string{"drill-unknown"},
		},
		"fault tolerance unknown, with override": {installedDeployment(t, mustParseTopology(t, "generic", nineReplicaLayout)), true, nil},
	} {
		p := planner.BuildEvacuate(test.fixture.buildInput(), planner.Evacuation{
			Region: test.fixture.topology.RegionOf("use1"), Unavailable: test.acceptsOutage,
		})
		got := refusalCodes(p)
		assert.Assert(t, slices.Equal(got, test.want), "%s: refused with %v, want %v", name, got, test.want)
		assert.Equal(t, len(p.Steps) > 0, len(got) == 0, name)
	}
}

// A run crashed right after scaling the StatefulSet to zero.
func TestEvacuationResumesBeforeGenerationIsObserved(t *testing.T) {
	t.Parallel()
	w := markEvacuated(installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)), "use1",
		time.Time{})
	w.setPoolState("use1/bank", "replicas=0 pods=A,A,A")
	in := w.buildInput()
	at := slices.IndexFunc(in.Observed, func(o planner.Observation) bool { return o.Cluster == "use1" })
	in.Observed[at].State.StatefulSets[0].Generation++
	p := planner.BuildEvacuate(in, planner.Evacuation{Region: w.topology.RegionOf("use1")})
	assert.DeepEqual(t, refusalCodes(p), []string(nil))
	assert.Assert(t, len(p.Steps) > 0)
}

// Re-replication needs free space. Nine volumes hold 300 GB each. Without one region, 900 GB are copied to the other six, which can fill
// them to 95%.
func TestEvacuationRequiresHeadroom(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		available     string
		busy          string
		acceptsOutage bool
		problem       string
		pods          string // state of the region after an interrupted evacuation
		want          []string
		notes         int // about headroom
	}{
		"enough":                           {"300", "0.5", false, "", "", nil, 0},
		"insufficient capacity":            {"150", "0.5", false, "", "", []string{"no-room"}, 0},
		"with override":                    {"150", "0.9", true, "", "", nil, 0},
		"capacity unknown":                 {"0", "0.9", false, "no answer", "", nil, 1},
		"some replicas already terminated": {"150", "0.5", false, "", "replicas=1 pods=A", []string{"no-room"}, 0},
		"high load afterwards":             {"300", "0.55", false, "", "", nil, 1},
		"overloaded afterwards":            {"300", "0.7", false, "", "", []string{"no-room"}, 0},
		"load unknown":                     {"300", "NULL", false, "", "", nil, 0},
	} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
		if test.pods != "" {
			w.setPoolState("use1/bank", test.pods)
		}
		in := w.buildInput()
		hook := in.Profile.Hooks.DiskUsage
		text := "address,capacity,available,used,busy\n"
		for _, r := range w.topology.Replicas() {
			text += fmt.Sprintf("%s:26257,1000000000000,%s000000000,300000000000,%s\n", planner.Hostname(w.topology, r.ID), test.available,
				test.busy)
		}
		volumes, err := dboutput.ReadDisks(*hook, text)
		assert.NilError(t, err)
		in.Headroom = planner.Headroom{Disks: volumes, Problem: test.problem}
		p := planner.BuildEvacuate(in, planner.Evacuation{Region: w.topology.RegionOf("use1"), Unavailable: test.acceptsOutage})
		got := refusalCodes(p)
		assert.Assert(t, slices.Equal(got, test.want), "%s: refused with %v, want %v", name, got, test.want)
		withoutUsage := planner.BuildEvacuate(w.buildInput(), planner.Evacuation{Region: w.topology.RegionOf("use1")})
		added := slices.DeleteFunc(p.Notes, func(note string) bool { return slices.Contains(withoutUsage.Notes, note) })
		assert.Equal(t, len(added), test.notes, name)
	}
}

func TestDestroyIncludesEvacuatedRegion(t *testing.T) {
	t.Parallel()
	p := planner.BuildDestroy(markEvacuated(installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
		surviveRegionGoal)), "euw1", time.Time{}).buildInput(), false)
	assert.Equal(t, len(p.Refusals), 0, "%v", p.Refusals)
	assert.Assert(t, slices.ContainsFunc(p.Steps, func(s planner.Step) bool { return s.Cluster == "euw1" && s.Kind == planner.KindStop }))
}

func TestDestroyIsEmptyWhenNothingExists(t *testing.T) {
	t.Parallel()
	in := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A").buildInput()
	for i := range in.Observed {
		in.Observed[i].State.Certificates = &regions.CertificatesState{Chains: map[string]string{}} // as reported if there are none
	}
	p := planner.BuildDestroy(in, true)
	assert.Assert(t, p.Empty(), "%+v", p.Steps)
}

// markEvacuated records the evacuation of one cluster in all state ConfigMaps.
func markEvacuated(w *fakeDeployment, cluster string, until time.Time) *fakeDeployment {
	for _, c := range w.clusters {
		c.state.Stored.Evacuations = map[string]regions.Evacuation{cluster: {On: true, By: "run", At: time.Unix(1, 0), Until: until}}
	}
	return w
}

func TestRestorableRegionsExcludeUnreachable(t *testing.T) {
	t.Parallel()
	w := markEvacuated(installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)), "euw1",
		time.Time{})
	region := w.topology.RegionOf("euw1")
	w.setPoolState("euw1/bank", "replicas=0 pods=.,.,.")
	w.clusters["use1"].unreachable = "connection refused"
	assert.DeepEqual(t, w.buildPlan().RestorableRegions(), []string{region})
	w.clusters["euw1"].unreachable = "connection refused"
	p := w.buildPlan()
	assert.DeepEqual(t, p.EvacuatedRegions(), []string{region})
	assert.Equal(t, len(p.RestorableRegions()), 0)
}

// Until an evacuated region is restored, every plan skips it, reports that, and preserves quorum in the other regions.
func TestPlansSkipEvacuatedRegions(t *testing.T) {
	t.Parallel()
	w := markEvacuated(installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)), "euw1",
		time.Unix(1000, 0))
	region := w.topology.RegionOf("euw1")
	w.setPoolState("euw1/bank", "replicas=0 pods=.,.,.")
	w.image = "B"
	in := w.buildInput()
	p := planner.Build(in)
	assert.DeepEqual(t, p.UnavailableClusters(), []string{"euw1"})
	assert.DeepEqual(t, p.EvacuatedRegions(), []string{region})
	assert.Equal(t, len(p.UnreachableOrTerminating()), 0)
	assert.Equal(t, len(p.Refusals), 0, "%v", p.Refusals)
	assert.Equal(t, len(p.Held), 6) // deferred, as with an unreachable region
	assert.Assert(t, !slices.ContainsFunc(p.Steps, func(s planner.Step) bool { return s.Cluster == "euw1" || s.Disruptive() }))

	in.Returns = []string{region}
	restore := planner.Build(in)
	assert.Equal(t, len(restore.UnavailableClusters()), 0)
	// There is no note about a manual scale-down.
	assert.Equal(t, len(restore.Notes), len(installedDeployment(t,
		w.topology).withEdit(func(w *fakeDeployment) { w.image = "B" }).buildPlan().Notes), "%v", restore.Notes)
	assert.Equal(t, restore.Summary.Added, 3)
	for _, change := range planner.IntendedChanges(in, restore) {
		assert.Check(t, change.Kind != regions.ChangeRepaired, "a restore is not a repair: %v", change)
	}
	at := func(is func(planner.Step) bool) int { return slices.IndexFunc(restore.Steps, is) }
	recordStep := at(func(s planner.Step) bool { return s.Payload.Hook == planner.HookRestored })
	assert.Assert(t, recordStep >= 0 && recordStep < at(func(s planner.Step) bool {
		return s.Kind == planner.KindScale
	}), "a replica starts before the restore is recorded")

	in.Returns, in.Now = nil, time.Unix(1001, 0) // the evacuation has expired
	assert.Equal(t, len(planner.Build(in).UnavailableClusters()), 0)
}

func TestPlansNoteClientsThatLoseTheirService(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	region := []regions.ReplicaID{{Cluster: "euw1", Pool: "bank"}, {Cluster: "euw1", Pool: "bank", Ordinal: 1}}
	region = append(region, regions.ReplicaID{Cluster: "euw1", Pool: "bank", Ordinal: 2})
	drill := func(d planner.Drill) *planner.Plan { return planner.BuildDrill(w.buildInput(), d) }
	for name, test := range map[string]struct {
		plan  *planner.Plan
		noted bool
	}{
		"evacuation":     {planner.BuildEvacuate(w.buildInput(), planner.Evacuation{Region: "eu"}), true},
		"failover drill": {drill(planner.Drill{Evacuates: "eu", Replicas: region}), true},
		"region loss":    {drill(planner.Drill{Fault: planner.FaultStop, Replicas: region}), true},
		"zone loss":      {drill(planner.Drill{Fault: planner.FaultStop, Replicas: region[:1]}), false},
	} {
		assert.Assert(t, len(test.plan.Refusals) == 0, name)
		noted := slices.ContainsFunc(test.plan.Notes, func(note string) bool {
			return strings.HasSuffix(note, "[local-clients]") && strings.Contains(note, "euw1") && !strings.Contains(note, "use1")
		})
		assert.Equal(t, noted, test.noted, name)
	}
}
