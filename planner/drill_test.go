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

func replicasOf(t *regions.Topology, region string) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, r := range t.Replicas() {
		if region == "" || r.Region == region {
			out = append(out, r.ID)
		}
	}
	return out
}

// A drill requires a healthy deployment, and the database must tolerate the failure unless the operator accepts an outage.
func TestRefusedDrills(t *testing.T) {
	t.Parallel()
	usual := func() *world { return installed(t, deployment(t, "cockroachdb", three, promised)) }
	for name, test := range map[string]struct {
		world  *world
		region string // empty: all regions
		agreed bool
		want   []string
	}{
		"a region":                    {usual(), "us", false, nil},
		"everything":                  {usual(), "", false, []string{"drill-outage"}},
		"all replicas, with override": {usual(), "", true, nil},
		"a replica is down": {usual().change(func(w *world) {
			w.put("euw1/bank", "pods=A,A~,A")
		}), "us", false, []string{"replicas-down"}},
		"update in progress": {usual().change(func(w *world) {
			w.put("euw1/bank", "partition=1 pods=A,B,B")
		}), "us", false, []string{"update-pending"}},
		"a cluster is unreachable": {usual().change(func(w *world) {
			w.clusters["euw1"].unreachable = "connection refused"
		}), "us", true, []string{"silent-cluster"}},
		"nothing is installed":    {newWorld(t, deployment(t, "cockroachdb", three, promised), "A"), "us", true, []string{"not-installed"}},
		"fault tolerance unknown": {installed(t, deployment(t, "generic", three)), "us", false, []string{"drill-unknown"}},
	} {
		drill := planner.Drill{
			What: "it", Fault: planner.FaultStop, Replicas: replicasOf(test.world.topology, test.region), Hold: time.Minute,
			Unavailable: test.agreed,
		}
		p := planner.BuildDrill(test.world.input(), drill)
		got := refused(p)
		assert.Assert(t, slices.Equal(got, test.want), "%s: refused with %v, want %v", name, got, test.want)
		assert.Equal(t, len(p.Steps) > 0, len(got) == 0, name)
		data, err := planner.Encode(p)
		assert.NilError(t, err, name)
		_, err = planner.Decode(data)
		assert.NilError(t, err, name)
	}
}

// A network partition drill needs pod CIDRs, an observable effect, and no NetworkPolicy that allows the traffic.
func TestRefusedCuts(t *testing.T) {
	t.Parallel()
	open, closed := planner.Opening{Out: []string{"theirs"}, In: []string{"theirs"}}, planner.Opening{}
	for name, test := range map[string]struct {
		profile  string
		fault    planner.Fault
		ranges   bool
		openings map[string]planner.Opening
		want     []string
	}{
		"a partition": {
			"etcd", planner.FaultIsolate, true, map[string]planner.Opening{"use1": closed, "euw1": closed}, nil,
		},
		"no pod CIDRs": {"etcd", planner.FaultIsolate, false, nil, []string{"no-pod-ranges"}},
		"both sides are open": {
			"etcd", planner.FaultIsolate, true, map[string]planner.Opening{"use1": open, "euw1": open}, []string{"policy-lets-through"},
		},
		"no egress allowed": {
			"etcd", planner.FaultIsolate, true, map[string]planner.Opening{"use1": {In: open.In}, "euw1": {In: open.In}}, nil,
		},
		"one side is closed": {
			"etcd", planner.FaultIsolate, true, map[string]planner.Opening{"use1": open, "euw1": closed}, nil,
		},
		"names": {"etcd", planner.FaultNames, false, map[string]planner.Opening{"use1": closed}, nil},
		"DNS fault with a permissive policy": {
			"cockroachdb", planner.FaultNames, false, map[string]planner.Opening{"use1": open}, []string{"policy-lets-through"},
		},
		"DNS fault with the generic profile": {"generic", planner.FaultNames, false, nil, []string{"drill-unknown"}},
		"API fault":                          {"cockroachdb", planner.FaultAPI, false, nil, nil},
		"API fault with the generic profile": {"generic", planner.FaultAPI, false, nil, nil},
	} {
		w := installed(t, deployment(t, test.profile, three))
		for i := range w.topology.Spec.Regions {
			for j := range w.topology.Spec.Regions[i].Clusters {
				if test.ranges {
					w.topology.Spec.Regions[i].Clusters[j].PodCIDRs = []string{fmt.Sprintf("10.%d.%d.0/24", i, j)}
				}
			}
		}
		p := planner.BuildDrill(w.input(), planner.Drill{
			What: "it", Fault: test.fault, Replicas: replicasOf(w.topology, "us"), Hold: time.Minute, Unavailable: true,
			Openings: test.openings,
		})
		got := refused(p)
		assert.Assert(t, slices.Equal(got, test.want), "%s: refused with %v, want %v", name, got, test.want)
	}
}

// rollout.requireBackup also applies to drills.
func TestDrillNeedsABackup(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	w.topology.Spec.Rollout.RequireBackup = "24h"
	in := w.input()
	in.Backup.Asked = true
	p := planner.BuildDrill(in, planner.Drill{What: "it", Fault: planner.FaultRestart, Replicas: replicasOf(w.topology, "us")[:1]})
	assert.DeepEqual(t, refused(p), []string{"no-backup"})
}
