package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func withClaims(w *world, cluster string, edit func(*regions.ClaimState)) planner.Input {
	in := w.input()
	for i := range in.Observed {
		if in.Observed[i].Cluster != cluster {
			continue
		}
		claims := in.Observed[i].State.Claims
		for j := range claims {
			edit(&claims[j])
		}
	}
	return in
}

// deleted simulates deleting a PVC while its pod is running.
func deleted(c *regions.ClaimState) {
	c.Terminating, c.Volume, c.Reclaim = true, "pv-"+c.Name, "Delete"
}

func kept(c *regions.ClaimState) {
	deleted(c)
	c.Reclaim = regions.Retain
}

func lost(c *regions.ClaimState) { c.Phase = "Lost" }

func only(ordinal int, edit func(*regions.ClaimState)) func(*regions.ClaimState) {
	return func(c *regions.ClaimState) {
		if strings.HasSuffix(c.Name, fmt.Sprint("-", ordinal)) {
			edit(c)
		}
	}
}

// No plan of any kind takes down a replica whose volume would be deleted with its pod. Every plan lists such replicas.
func TestDisksThatGoWithTheirPods(t *testing.T) {
	t.Parallel()
	usual := func() *world { return installed(t, deployment(t, "cockroachdb", three, promised)) }
	refuses := []string{"disk-goes"}
	region := usual().topology.RegionOf("use1")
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
	badImage := func(w *world) { w.put("use1/bank", "template=B partition=2 pods=A,A,B!") }
	for name, test := range map[string]struct {
		world   *world
		claim   func(*regions.ClaimState)
		build   func(planner.Input) *planner.Plan
		want    []string
		risks   int
		waiting string // replicas whose update is deferred
	}{
		"nothing changes":              {usual(), deleted, build, nil, 3, ""},
		"an update":                    {usual().change(to("B")), deleted, build, nil, 3, "use1/bank-2 use1/bank-1 use1/bank-0"},
		"update with retained volumes": {usual().change(to("B")), kept, build, nil, 3, "use1/bank-2 use1/bank-1 use1/bank-0"},
		"update with one lost volume":  {usual().change(to("B")), only(1, lost), build, nil, 1, "use1/bank-1 use1/bank-0"},
		"stuck replica, volume retained": {
			usual().change(to("C")).change(badImage), only(1, deleted), build, nil, 1, "use1/bank-1 use1/bank-0",
		},
		"stuck replica, volume not retained": {
			usual().change(to("C")).change(badImage), only(2, deleted), build, nil, 1,
			"use1/bank-2 use1/bank-1 use1/bank-0 usw1/bank-2 usw1/bank-1 usw1/bank-0 euw1/bank-2 euw1/bank-1 euw1/bank-0",
		},
		"pod is already terminating": {usual().change(func(w *world) {
			w.put("use1/bank", "pods=A,A,A-")
		}), only(2, deleted), build, nil, 0, ""},
		"an evacuation":             {usual(), deleted, evacuate(region), refuses, 3, ""},
		"an evacuation elsewhere":   {usual(), deleted, evacuate(usual().topology.RegionOf("euw1")), refuses, 3, ""},
		"a drill elsewhere":         {usual(), only(0, deleted), drill, refuses, 1, ""},
		"destroy keeping the data":  {usual(), deleted, destroy(false), refuses, 3, ""},
		"destroy deleting the data": {usual(), deleted, destroy(true), nil, 3, ""},
		"a release":                 {usual(), only(0, deleted), release, refuses, 1, ""},
	} {
		in := withClaims(test.world, "use1", test.claim)
		p := test.build(in)
		if got := refused(p); !slices.Equal(got, test.want) {
			t.Errorf("%s: refused with %v, want %v", name, got, test.want)
		}
		var waiting []string
		for _, r := range test.world.topology.Replicas() {
			if p.HoldsBack(r.ID) {
				waiting = append(waiting, r.ID.String())
			}
		}
		want := strings.Fields(test.waiting)
		slices.Sort(waiting)
		if slices.Sort(want); !slices.Equal(waiting, want) {
			t.Errorf("%s: deferred replicas are %v, want %v", name, waiting, want)
		}
		for _, s := range p.Steps {
			for _, id := range s.Disrupts {
				if len(p.Refusals) == 0 && planner.DiskGoes(in.Observed[0].State, id) != "" {
					t.Errorf("%s: step %s takes %s down", name, s.ID, id)
				}
			}
		}
		if len(p.DisksAtRisk) != test.risks {
			t.Errorf("%s: volumes at risk are %v, want %d", name, p.DisksAtRisk, test.risks)
		}
		if test.risks > 0 && !p.Destroys && !strings.Contains(remarks(p), "--discard-volume use1/bank-") {
			t.Errorf("%s: no next step is suggested:\n%s", name, remarks(p))
		}
		checkEncoding(t, p)
	}
}

// This holds even if the updates of earlier replicas are deferred.
func TestCanaryIsWhoIsUpdatedFirst(t *testing.T) {
	t.Parallel()
	p := planner.Build(withClaims(installed(t, deployment(t, "cockroachdb", three, promised)).change(to("B")), "use1", deleted))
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
func TestLoseDisk(t *testing.T) {
	t.Parallel()
	usual := func() *world { return installed(t, deployment(t, "cockroachdb", three, promised)) }
	second := regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 2}
	both := []planner.Kind{planner.KindProbe, planner.KindReplace, planner.KindProbe}
	for name, test := range map[string]struct {
		world *world
		claim func(*regions.ClaimState)
		id    regions.ReplicaID
		want  []string
		steps []planner.Kind
	}{
		"PV is retained":       {usual(), kept, second, nil, both},
		"image update pending": {usual().change(to("B")), kept, second, nil, both},
		"in the middle of a change": {usual().change(to("B")).change(func(w *world) {
			w.put("use1/bank", "template=B partition=2 pods=A,A,B")
		}), kept, second, nil, both},
		"reading PVs is forbidden":          {usual(), func(c *regions.ClaimState) { kept(c); c.Reclaim = "" }, second, nil, both},
		"PV would be deleted":               {usual(), deleted, second, []string{"volume-not-kept"}, nil},
		"PV is lost":                        {usual(), lost, second, []string{"disk-goes"}, nil},
		"PV is lost and PVC is terminating": {usual(), func(c *regions.ClaimState) { kept(c); lost(c); c.Reclaim = "" }, second, nil, both},
		"volume is intact":                  {usual(), func(*regions.ClaimState) {}, second, nil, nil},
		"replica is starting": {usual().change(func(w *world) {
			w.put("use1/bank", "pods=A,A,A~")
		}), func(*regions.ClaimState) {}, second, nil, []planner.Kind{planner.KindWait, planner.KindProbe}},
		"replica fails to start": {usual().change(func(w *world) { w.put("use1/bank", "pods=A,A,A!") }), kept, second, nil, both[1:]},
		"a cluster is unreachable": {usual().change(func(w *world) {
			w.clusters["euw1"].unreachable = "connection refused"
		}), kept, second, []string{"silent-cluster"}, nil},
		"too many are down": {usual().change(func(w *world) {
			w.put("euw1/bank", "pods=A~,A~,A~")
			w.put("usw1/bank", "pods=A~,A,A")
		}), kept, second, []string{"breaks-promise"}, nil},
		"too many are down, including the target": {usual().change(func(w *world) {
			w.put("euw1/bank", "pods=A~,A~,A~")
			w.put("use1/bank", "pods=A~,A,A!")
		}), kept, second, []string{"breaks-promise"}, nil},
		"static member list": {installed(t, deployment(t, "etcd", three)), kept, second, []string{"member-lost-its-data"}, nil},
		"there is no such replica": {
			usual(), kept, regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 3}, []string{"no-such-replica"}, nil,
		},
		"nothing is installed": {
			newWorld(t, deployment(t, "cockroachdb", three, promised), "A"), kept, second, []string{"no-such-replica"}, nil,
		},
	} {
		in := withClaims(test.world, "use1", test.claim)
		in.LoseDisk = test.id
		p := planner.Build(in)
		if got := refused(p); !slices.Equal(got, test.want) {
			t.Errorf("%s: refused with %v, want %v\n%s", name, got, test.want, remarks(p))
		}
		var kinds []planner.Kind
		for _, s := range p.Steps {
			kinds = append(kinds, s.Kind)
			if s.Disruptive() && (!slices.Equal(s.Disrupts, []regions.ReplicaID{second}) || !s.Payload.LoseDisk) {
				t.Errorf("%s: step %s takes %v down", name, s.ID, s.Disrupts)
			}
		}
		if len(p.Refusals) == 0 && !slices.Equal(kinds, test.steps) || len(p.Objects) > 0 {
			t.Errorf("%s: steps %v, want %v; objects %v", name, kinds, test.steps, p.Objects)
		}
		checkEncoding(t, p)
	}
}

// A saved plan includes --discard-volume, and can resume after a crash at any point.
func TestSavedLoseDisk(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	in := withClaims(w, "use1", kept)
	in.LoseDisk = regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 2}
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
		"before the run":              {withClaims(w, "use1", kept), true},
		"after the volume is deleted": {w.clone().change(func(w *world) { w.put("use1/bank", "pods=A,A,A~") }).input(), false},
		"after the run":               {w.input(), false},
	} {
		p, moved := planner.Continue(saved, test.now)
		if len(moved)+len(p.Refusals) > 0 || p.Summary.Disruptive > 0 != test.restart {
			t.Errorf("%s: moved %v, refused %v, %d restart", name, moved, refused(p), p.Summary.Disruptive)
		}
	}
}

// The other clusters are changed as far as the survival goal allows. The replicas are recreated once the namespace is deleted.
func TestNamespaceBeingDeleted(t *testing.T) {
	t.Parallel()
	leaving := func(names ...string) func(*world) {
		return func(w *world) {
			for _, name := range names {
				w.clusters[name].state.NamespaceTerminating = true
			}
		}
	}
	usual := func() *world { return installed(t, deployment(t, "cockroachdb", three, promised)) }
	for name, test := range map[string]struct {
		world *world
		want  []string
	}{
		"nothing changes":          {usual().change(leaving("use1")), nil},
		"an update":                {usual().change(to("B")).change(leaving("use1")), nil},
		"a majority of namespaces": {usual().change(leaving("use1", "euw1")), []string{"no-majority"}},
		"all namespaces":           {usual().change(leaving("use1", "usw1", "euw1")), []string{"silent-cluster"}},
	} {
		p := test.world.build()
		if got := refused(p); !slices.Equal(got, test.want) {
			t.Errorf("%s: refused with %v, want %v", name, got, test.want)
		}
		going := p.NamespacesGoing()
		if len(going) == 0 || !slices.Equal(going, p.Unreachable()) || len(p.Mute()) > 0 {
			t.Errorf("%s: terminating %v, unreachable %v, mute %v", name, going, p.Unreachable(), p.Mute())
		}
		for _, s := range p.Steps {
			if slices.Contains(going, s.Cluster) {
				t.Errorf("%s: step %s is in a cluster whose namespace is being deleted", name, s.ID)
			}
		}
		for _, o := range p.Objects {
			if slices.Contains(going, o.Cluster) {
				t.Errorf("%s: %s would change in a terminating namespace", name, o.Object)
			}
		}
	}
	w := usual()
	gone := w.clusters["use1"]
	gone.state.Record, gone.sets = regions.Record{}, map[string]*set{}
	clear(gone.objects)
	w.run(w.build())
	if p := w.build(); !p.Empty() || w.clusters["use1"].sets["bank"].replicas != 3 {
		t.Errorf("the replicas were not restored:\n%s", text(p))
	}
}
