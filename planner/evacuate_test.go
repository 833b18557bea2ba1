package planner_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// An evacuation requires healthy remaining regions, which must keep quorum unless the operator accepts an outage.
func TestRefusedEvacuations(t *testing.T) {
	t.Parallel()
	usual := func() *world { return installed(t, deployment(t, "cockroachdb", three, promised)) }
	for name, test := range map[string]struct {
		world  *world
		agreed bool
		want   []string
	}{
		"healthy":                         {usual(), false, nil},
		"a replica is down in the region": {usual().change(func(w *world) { w.put("use1/bank", "pods=A,A~,A") }), false, nil},
		"a replica is down in another region": {usual().change(func(w *world) {
			w.put("euw1/bank", "pods=A,A~,A")
		}), false, []string{"replicas-down"}},
		"update in progress": {usual().change(func(w *world) {
			w.put("euw1/bank", "partition=1 pods=A,B,B")
		}), false, []string{"update-pending"}},
		"a cluster is unreachable": {usual().change(func(w *world) {
			w.clusters["euw1"].unreachable = "connection refused"
		}), false, []string{"silent-cluster"}},
		"another region is evacuated": {evacuated(usual(), "euw1", time.Time{}), false, []string{"silent-cluster"}},
		"nothing is installed": {
			newWorld(t, deployment(t, "cockroachdb", three, promised), "A"), false, []string{"not-installed"},
		},
		"fault tolerance unknown":                {installed(t, deployment(t, "generic", three)), false, []string{"drill-unknown"}},
		"fault tolerance unknown, with override": {installed(t, deployment(t, "generic", three)), true, nil},
	} {
		p := planner.BuildEvacuate(test.world.input(), planner.Evacuation{
			Region: test.world.topology.RegionOf("use1"), Unavailable: test.agreed,
		})
		got := refused(p)
		assert.Assert(t, slices.Equal(got, test.want), "%s: refused with %v, want %v", name, got, test.want)
		assert.Equal(t, len(p.Steps) > 0, len(got) == 0, name)
	}
}

// A run crashed right after scaling the StatefulSet to zero.
func TestAnEvacuationGoesOnBeforeTheControllerHasSeenIt(t *testing.T) {
	t.Parallel()
	w := evacuated(installed(t, deployment(t, "cockroachdb", three, promised)), "use1", time.Time{})
	w.put("use1/bank", "replicas=0 pods=A,A,A")
	in := w.input()
	at := slices.IndexFunc(in.Observed, func(o planner.Observation) bool { return o.Cluster == "use1" })
	in.Observed[at].State.StatefulSets[0].Generation++
	p := planner.BuildEvacuate(in, planner.Evacuation{Region: w.topology.RegionOf("use1")})
	assert.DeepEqual(t, refused(p), []string(nil))
	assert.Assert(t, len(p.Steps) > 0)
}

// Re-replication needs free space. Nine volumes hold 300 GB each. Without one region, 900 GB are copied to the other six, which can fill
// them to 95%.
func TestRoomForAnEvacuation(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		available string
		busy      string
		agreed    bool
		problem   string
		pods      string // state of the region after an interrupted evacuation
		want      []string
		notes     int // about headroom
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
		w := installed(t, deployment(t, "cockroachdb", three, promised))
		if test.pods != "" {
			w.put("use1/bank", test.pods)
		}
		in := w.input()
		how := in.Profile.Hooks.Stores
		text := "address,capacity,available,used,busy\n"
		for _, r := range w.topology.Replicas() {
			text += fmt.Sprintf("%s:26257,1000000000000,%s000000000,300000000000,%s\n", planner.Host(w.topology, r.ID), test.available,
				test.busy)
		}
		disks, err := planner.ReadDisks(*how, text)
		assert.NilError(t, err)
		in.Room = planner.Room{Disks: disks, Problem: test.problem}
		p := planner.BuildEvacuate(in, planner.Evacuation{Region: w.topology.RegionOf("use1"), Unavailable: test.agreed})
		got := refused(p)
		assert.Assert(t, slices.Equal(got, test.want), "%s: refused with %v, want %v", name, got, test.want)
		quiet := w.input()
		assert.Equal(t, len(p.Notes)-len(planner.BuildEvacuate(quiet, planner.Evacuation{Region: w.topology.RegionOf("use1")}).Notes),
			test.notes, name)
	}
}

func TestDestroyOfAnEvacuatedRegion(t *testing.T) {
	t.Parallel()
	p := planner.BuildDestroy(evacuated(installed(t, deployment(t, "cockroachdb", three, promised)), "euw1", time.Time{}).input(), false)
	assert.Equal(t, len(p.Refusals), 0, "%v", p.Refusals)
	assert.Assert(t, slices.ContainsFunc(p.Steps, func(s planner.Step) bool { return s.Cluster == "euw1" && s.Kind == planner.KindStop }))
}

func TestDestroyOfNothing(t *testing.T) {
	t.Parallel()
	in := newWorld(t, deployment(t, "cockroachdb", three, promised), "A").input()
	for i := range in.Observed {
		in.Observed[i].State.Certificates = &regions.CertificatesState{Chains: map[string]string{}} // as reported if there are none
	}
	p := planner.BuildDestroy(in, true)
	assert.Assert(t, p.Empty(), "%+v", p.Steps)
}

// evacuated records the evacuation of one cluster in all state ConfigMaps.
func evacuated(w *world, cluster string, until time.Time) *world {
	for _, c := range w.clusters {
		c.state.Record.Evacuations = map[string]regions.Evacuation{cluster: {On: true, By: "run", At: time.Unix(1, 0), Until: until}}
	}
	return w
}

func TestRestorable(t *testing.T) {
	t.Parallel()
	w := evacuated(installed(t, deployment(t, "cockroachdb", three, promised)), "euw1", time.Time{})
	region := w.topology.RegionOf("euw1")
	w.put("euw1/bank", "replicas=0 pods=.,.,.")
	w.clusters["use1"].unreachable = "connection refused"
	assert.DeepEqual(t, w.build().Restorable(), []string{region})
	w.clusters["euw1"].unreachable = "connection refused"
	p := w.build()
	assert.DeepEqual(t, p.Evacuated(), []string{region})
	assert.Equal(t, len(p.Restorable()), 0)
}

// Until an evacuated region is restored, every plan skips it, reports that, and preserves quorum in the other regions.
func TestPlansLeaveEvacuatedRegionsAlone(t *testing.T) {
	t.Parallel()
	w := evacuated(installed(t, deployment(t, "cockroachdb", three, promised)), "euw1", time.Unix(1000, 0))
	region := w.topology.RegionOf("euw1")
	w.put("euw1/bank", "replicas=0 pods=.,.,.")
	w.image = "B"
	in := w.input()
	p := planner.Build(in)
	assert.DeepEqual(t, p.Away(), []string{"euw1"})
	assert.DeepEqual(t, p.Evacuated(), []string{region})
	assert.Equal(t, len(p.Unreachable()), 0)
	assert.Equal(t, len(p.Refusals), 0, "%v", p.Refusals)
	assert.Equal(t, len(p.Held), 6) // deferred, as with an unreachable region
	assert.Assert(t, !slices.ContainsFunc(p.Steps, func(s planner.Step) bool { return s.Cluster == "euw1" || s.Disruptive() }))

	in.Returns = []string{region}
	back := planner.Build(in)
	assert.Equal(t, len(back.Away()), 0)
	// There is no note about a manual scale-down.
	assert.Equal(t, len(back.Notes), len(installed(t, w.topology).change(func(w *world) { w.image = "B" }).build().Notes), "%v", back.Notes)
	assert.Equal(t, back.Summary.Added, 3)
	for _, change := range planner.WhatChanges(in, back) {
		assert.Check(t, change.Kind != regions.ChangeRepaired, "a restore is not a repair: %v", change)
	}
	at := func(is func(planner.Step) bool) int { return slices.IndexFunc(back.Steps, is) }
	said := at(func(s planner.Step) bool { return s.Payload.Hook == planner.HookRestored })
	assert.Assert(t, said >= 0 && said < at(func(s planner.Step) bool {
		return s.Kind == planner.KindScale
	}), "a replica starts before the restore is recorded")

	in.Returns, in.Now = nil, time.Unix(1001, 0) // the evacuation has expired
	assert.Equal(t, len(planner.Build(in).Away()), 0)
}
