package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func inputWithEditedPVCs(w *fakeDeployment, cluster string, edit func(*regions.PVCState)) planner.Input {
	in := w.buildInput()
	for i := range in.Observed {
		if in.Observed[i].Cluster != cluster {
			continue
		}
		pvcs := in.Observed[i].State.PVCs
		for j := range pvcs {
			edit(&pvcs[j])
		}
	}
	return in
}

// markPVCTerminating simulates deleting a PVC while its pod is running.
func markPVCTerminating(c *regions.PVCState) {
	c.Terminating, c.Volume, c.Reclaim = true, "pv-"+c.Name, "Delete"
}

func markPVCTerminatingRetainPV(c *regions.PVCState) {
	markPVCTerminating(c)
	c.Reclaim = regions.ReclaimRetain
}

func markPVCLost(c *regions.PVCState) { c.Phase = "Lost" }

func onlyForOrdinal(ordinal int, edit func(*regions.PVCState)) func(*regions.PVCState) {
	return func(c *regions.PVCState) {
		if strings.HasSuffix(c.Name, fmt.Sprint("-", ordinal)) {
			edit(c)
		}
	}
}

// No plan of any kind takes down a replica whose volume would be deleted with its pod. Every plan lists such replicas.
func TestReplicasWithVolumeAtRiskAreNotRestarted(t *testing.T) {
	t.Parallel()
	baseline := func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	}
	refuses := []string{"disk-goes"}
	region := baseline().topology.RegionOf("use1")
	build := planner.Build
	evacuate := func(region string) func(planner.Input) *planner.Plan {
		return func(in planner.Input) *planner.Plan {
			return planner.BuildEvacuate(in, planner.Evacuation{Region: region})
		}
	}
	drill := func(in planner.Input) *planner.Plan {
		return planner.BuildDrill(in, planner.Drill{
			What: "a replica", Fault: planner.FaultRestart, Replicas: []regions.ReplicaID{{Cluster: "usw1", Pool: "bank", Ordinal: 1}},
		})
	}
	destroy := func(data bool) func(planner.Input) *planner.Plan {
		return func(in planner.Input) *planner.Plan { return planner.BuildDestroy(in, data) }
	}
	release := func(in planner.Input) *planner.Plan { return planner.BuildRelease(in, []string{"use1"}, false) }
	badImage := func(w *fakeDeployment) { w.setPoolState("use1/bank", "template=B partition=2 pods=A,A,B!") }
	for name, test := range map[string]struct {
		fixture  *fakeDeployment
		pvc      func(*regions.PVCState)
		build    func(planner.Input) *planner.Plan
		want     []string
		risks    int
		deferred string // replicas whose update is deferred
	}{
		"nothing changes": {baseline(), markPVCTerminating, build, nil, 3, ""},
		"an update": {
			baseline().withEdit(setImage("B")), markPVCTerminating, build, nil, 3,
			"use1/bank-2 use1/bank-1 use1/bank-0",
		},
		"update with retained volumes": {
			baseline().withEdit(setImage("B")), markPVCTerminatingRetainPV, build, nil, 3,
			"use1/bank-2 use1/bank-1 use1/bank-0",
		},
		"update with one lost volume": {
			baseline().withEdit(setImage("B")), onlyForOrdinal(1, markPVCLost), build, nil, 1,
			"use1/bank-1 use1/bank-0",
		},
		"stuck replica, volume retained": {
			baseline().withEdit(setImage("C")).withEdit(badImage), onlyForOrdinal(1, markPVCTerminating), build, nil, 1,
			"use1/bank-1 use1/bank-0",
		},
		"stuck replica, volume not retained": {
			baseline().withEdit(setImage("C")).withEdit(badImage), onlyForOrdinal(2, markPVCTerminating), build, nil, 1,
			"use1/bank-2 use1/bank-1 use1/bank-0 usw1/bank-2 usw1/bank-1 usw1/bank-0 euw1/bank-2 euw1/bank-1 euw1/bank-0",
		},
		"pod is already terminating": {baseline().withEdit(func(w *fakeDeployment) {
			w.setPoolState("use1/bank", "pods=A,A,A-")
		}), onlyForOrdinal(2, markPVCTerminating), build, nil, 0, ""},
		"an evacuation":             {baseline(), markPVCTerminating, evacuate(region), refuses, 3, ""},
		"an evacuation elsewhere":   {baseline(), markPVCTerminating, evacuate(baseline().topology.RegionOf("euw1")), refuses, 3, ""},
		"a drill elsewhere":         {baseline(), onlyForOrdinal(0, markPVCTerminating), drill, refuses, 1, ""},
		"destroy keeping the data":  {baseline(), markPVCTerminating, destroy(false), refuses, 3, ""},
		"destroy deleting the data": {baseline(), markPVCTerminating, destroy(true), nil, 3, ""},
		"a release":                 {baseline(), onlyForOrdinal(0, markPVCTerminating), release, refuses, 1, ""},
	} {
		in := inputWithEditedPVCs(test.fixture, "use1", test.pvc)
		p := test.build(in)
		if got := refusalCodes(p); !slices.Equal(got, test.want) {
			t.Errorf("%s: refused with %v, want %v", name, got, test.want)
		}
		var deferred []string
		for _, r := range test.fixture.topology.Replicas() {
			if p.DefersUpdateOf(r.ID) {
				deferred = append(deferred, r.ID.String())
			}
		}
		want := strings.Fields(test.deferred)
		slices.Sort(deferred)
		if slices.Sort(want); !slices.Equal(deferred, want) {
			t.Errorf("%s: deferred replicas are %v, want %v", name, deferred, want)
		}
		for _, s := range p.Steps {
			for _, id := range s.Disrupts {
				if len(p.Refusals) == 0 && planner.VolumeAtRiskReason(in.Observed[0].State, id) != "" {
					t.Errorf("%s: step %s takes %s down", name, s.ID, id)
				}
			}
		}
		if len(p.DisksAtRisk) != test.risks {
			t.Errorf("%s: volumes at risk are %v, want %d", name, p.DisksAtRisk, test.risks)
		}
		if test.risks > 0 && !p.Destroys && !strings.Contains(formatNotesAndRefusals(p), "--discard-volume use1/bank-") {
			t.Errorf("%s: no next step is suggested:\n%s", name, formatNotesAndRefusals(p))
		}
		assertEncodingRoundTrips(t, p)
	}
}

// This holds even if the updates of earlier replicas are deferred.
func TestCanaryIsFirstReplicaUpdated(t *testing.T) {
	t.Parallel()
	p := planner.Build(inputWithEditedPVCs(installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
		surviveRegionGoal)).withEdit(setImage("B")), "use1", markPVCTerminating))
	var soaks []string
	for _, s := range p.Steps {
		if s.Kind == planner.KindSoak && strings.Contains(s.ID, "/partition/") {
			soaks = append(soaks, s.Payload.Duration)
		}
	}
	if want := []string{"5m0s", "30s", "30s", "30s", "30s", "30s"}; !slices.Equal(soaks, want) {
		t.Errorf("the soaks last %v, want %v", soaks, want)
	}
}

// --discard-volume lets one replica lose its volume if the PV is retained and the database tolerates it. The plan changes nothing else.
func TestDiscardVolume(t *testing.T) {
	t.Parallel()
	baseline := func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	}
	second := regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 2}
	both := []planner.Kind{planner.KindHealthCheck, planner.KindRecreatePod, planner.KindHealthCheck}
	for name, test := range map[string]struct {
		fixture *fakeDeployment
		pvc     func(*regions.PVCState)
		id      regions.ReplicaID
		want    []string
		steps   []planner.Kind
	}{
		"PV is retained":       {baseline(), markPVCTerminatingRetainPV, second, nil, both},
		"image update pending": {baseline().withEdit(setImage("B")), markPVCTerminatingRetainPV, second, nil, both},
		"in the middle of a change": {baseline().withEdit(setImage("B")).withEdit(func(w *fakeDeployment) {
			w.setPoolState("use1/bank", "template=B partition=2 pods=A,A,B")
		}), markPVCTerminatingRetainPV, second, nil, both},
		"reading PVs is forbidden": {
			baseline(), func(c *regions.PVCState) { markPVCTerminatingRetainPV(c); c.Reclaim = "" },
			second, nil, both,
		},
		"PV would be deleted": {baseline(), markPVCTerminating, second, []string{"volume-not-kept"}, nil},
		"PV is lost":          {baseline(), markPVCLost, second, []string{"disk-goes"}, nil},
		"PV is lost and PVC is terminating": {
			baseline(),
			func(c *regions.PVCState) { markPVCTerminatingRetainPV(c); markPVCLost(c); c.Reclaim = "" }, second, nil, both,
		},
		"volume is intact": {baseline(), func(*regions.PVCState) {}, second, nil, nil},
		"replica is starting": {baseline().withEdit(func(w *fakeDeployment) {
			w.setPoolState("use1/bank", "pods=A,A,A~")
		}), func(*regions.PVCState) {}, second, nil, []planner.Kind{planner.KindWait, planner.KindHealthCheck}},
		"replica fails to start": {
			baseline().withEdit(func(w *fakeDeployment) { w.setPoolState("use1/bank", "pods=A,A,A!") }),
			markPVCTerminatingRetainPV, second, nil, both[1:],
		},
		"a cluster is unreachable": {baseline().withEdit(func(w *fakeDeployment) {
			w.clusters["euw1"].unreachable = "connection refused"
		}), markPVCTerminatingRetainPV, second, []string{"silent-cluster"}, nil},
		"too many are down": {baseline().withEdit(func(w *fakeDeployment) {
			w.setPoolState("euw1/bank", "pods=A~,A~,A~")
			w.setPoolState("usw1/bank", "pods=A~,A,A")
		}), markPVCTerminatingRetainPV, second, []string{"breaks-promise"}, nil},
		"too many are down, including the target": {baseline().withEdit(func(w *fakeDeployment) {
			w.setPoolState("euw1/bank", "pods=A~,A~,A~")
			w.setPoolState("use1/bank", "pods=A~,A,A!")
		}), markPVCTerminatingRetainPV, second, []string{"breaks-promise"}, nil},
		"static member list": {
			installedDeployment(t, mustParseTopology(t, "etcd", nineReplicaLayout)), markPVCTerminatingRetainPV,
			second,
			[]string{"member-lost-its-data"},
			nil,
		},
		"there is no such replica": {
			baseline(), markPVCTerminatingRetainPV,
			regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 3},
			[]string{"no-such-replica"},
			nil,
		},
		"nothing is installed": {
			newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A"),
			markPVCTerminatingRetainPV, second,
			[]string{"no-such-replica"},
			nil,
		},
	} {
		in := inputWithEditedPVCs(test.fixture, "use1", test.pvc)
		in.DiscardVolume = test.id
		p := planner.Build(in)
		if got := refusalCodes(p); !slices.Equal(got, test.want) {
			t.Errorf("%s: refused with %v, want %v\n%s", name, got, test.want, formatNotesAndRefusals(p))
		}
		var kinds []planner.Kind
		for _, s := range p.Steps {
			kinds = append(kinds, s.Kind)
			if s.Disruptive() && (!slices.Equal(s.Disrupts, []regions.ReplicaID{second}) || !s.Payload.DiscardVolume) {
				t.Errorf("%s: step %s takes %v down", name, s.ID, s.Disrupts)
			}
		}
		if len(p.Refusals) == 0 && !slices.Equal(kinds, test.steps) || len(p.Objects) > 0 {
			t.Errorf("%s: steps %v, want %v; objects %v", name, kinds, test.steps, p.Objects)
		}
		assertEncodingRoundTrips(t, p)
	}
}

// A saved plan includes --discard-volume, and can resume after a crash at any point.
func TestSavedPlanResumesDiscardVolume(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	in := inputWithEditedPVCs(w, "use1", markPVCTerminatingRetainPV)
	in.DiscardVolume = regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 2}
	data, err := planner.EncodeSaved(planner.Save(planner.Build(in), in))
	if err != nil {
		t.Fatal(err)
	}
	saved, err := planner.DecodeSaved(data)
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		now     planner.Input
		restart bool
	}{
		"before the run": {inputWithEditedPVCs(w, "use1", markPVCTerminatingRetainPV), true},
		"after the volume is deleted": {w.clone().withEdit(func(w *fakeDeployment) {
			w.setPoolState("use1/bank",
				"pods=A,A,A~")
		}).buildInput(), false},
		"after the run": {w.buildInput(), false},
	} {
		p, drift := planner.ReplanSaved(saved, test.now)
		if len(drift)+len(p.Refusals) > 0 || p.Summary.Disruptive > 0 != test.restart {
			t.Errorf("%s: moved %v, refused %v, %d restart", name, drift, refusalCodes(p), p.Summary.Disruptive)
		}
	}
}

// The other clusters are changed as far as the survival goal allows. The replicas are recreated once the namespace is deleted.
func TestClusterWithTerminatingNamespaceIsSkipped(t *testing.T) {
	t.Parallel()
	terminate := func(names ...string) func(*fakeDeployment) {
		return func(w *fakeDeployment) {
			for _, name := range names {
				w.clusters[name].state.NamespaceTerminating = true
			}
		}
	}
	baseline := func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	}
	for name, test := range map[string]struct {
		fixture *fakeDeployment
		want    []string
	}{
		"nothing changes":          {baseline().withEdit(terminate("use1")), nil},
		"an update":                {baseline().withEdit(setImage("B")).withEdit(terminate("use1")), nil},
		"a majority of namespaces": {baseline().withEdit(terminate("use1", "euw1")), []string{"no-majority"}},
		"all namespaces":           {baseline().withEdit(terminate("use1", "usw1", "euw1")), []string{"silent-cluster"}},
	} {
		p := test.fixture.buildPlan()
		if got := refusalCodes(p); !slices.Equal(got, test.want) {
			t.Errorf("%s: refused with %v, want %v", name, got, test.want)
		}
		terminating := p.ClustersWithTerminatingNamespace()
		if len(terminating) == 0 || !slices.Equal(terminating, p.UnreachableOrTerminating()) || len(p.UnreachableClusters()) > 0 {
			t.Errorf("%s: terminating %v, unreachable %v, mute %v", name, terminating, p.UnreachableOrTerminating(),
				p.UnreachableClusters())
		}
		for _, s := range p.Steps {
			if slices.Contains(terminating, s.Cluster) {
				t.Errorf("%s: step %s is in a cluster whose namespace is being deleted", name, s.ID)
			}
		}
		for _, o := range p.Objects {
			if slices.Contains(terminating, o.Cluster) {
				t.Errorf("%s: %s would change in a terminating namespace", name, o.Object)
			}
		}
	}
	w := baseline()
	gone := w.clusters["use1"]
	gone.state.Stored, gone.statefulSets = regions.StateConfigMap{}, map[string]*fakeStatefulSet{}
	clear(gone.objects)
	w.runPlan(w.buildPlan())
	if p := w.buildPlan(); !p.Empty() || w.clusters["use1"].statefulSets["bank"].replicas != 3 {
		t.Errorf("the replicas were not restored:\n%s", formatPlan(p))
	}
}
