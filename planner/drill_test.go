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

func replicasInRegion(t *regions.Topology, region string) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, r := range t.Replicas() {
		if region == "" || r.Region == region {
			out = append(out, r.ID)
		}
	}
	return out
}

// A drill requires a healthy deployment, and the database must tolerate the failure unless the operator accepts an outage.
func TestDrillRefusals(t *testing.T) {
	t.Parallel()
	baseline := func() *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	}
	for name, test := range map[string]struct {
		fixture       *fakeDeployment
		region        string // empty: all regions
		acceptsOutage bool
		want          []string
	}{
		"a region":                    {baseline(), "us", false, nil},
		"everything":                  {baseline(), "", false, []string{"drill-outage"}},
		"all replicas, with override": {baseline(), "", true, nil},
		"a replica is down": {baseline().withEdit(func(w *fakeDeployment) {
			w.setPoolState("euw1/bank", "pods=A,A~,A")
		}), "us", false, []string{"replicas-down"}},
		"update in progress": {baseline().withEdit(func(w *fakeDeployment) {
			w.setPoolState("euw1/bank", "partition=1 pods=A,B,B")
		}), "us", false, []string{"update-pending"}},
		"a cluster is unreachable": {baseline().withEdit(func(w *fakeDeployment) {
			w.clusters["euw1"].unreachable = "connection refused"
		}), "us", true, []string{"silent-cluster"}},
		"nothing is installed": {newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal),
			"A"), "us", true, []string{"not-installed"}},
		"fault tolerance unknown": {
			installedDeployment(t, mustParseTopology(t, "generic", nineReplicaLayout)), "us", false,
			[]string{"drill-unknown"},
		},
	} {
		drill := planner.Drill{
			What: "it", Fault: planner.FaultStop, Replicas: replicasInRegion(test.fixture.topology, test.region), Duration: time.Minute,
			Unavailable: test.acceptsOutage,
		}
		p := planner.BuildDrill(test.fixture.buildInput(), drill)
		got := refusalCodes(p)
		assert.Assert(t, slices.Equal(got, test.want), "%s: refused with %v, want %v", name, got, test.want)
		assert.Equal(t, len(p.Steps) > 0, len(got) == 0, name)
		assert.Equal(t, p.RBACMode(), "drill", name)
		data, err := planner.Encode(p)
		assert.NilError(t, err, name)
		_, err = planner.Decode(data)
		assert.NilError(t, err, name)
	}
}

// A network partition drill needs pod CIDRs, an observable effect, and no NetworkPolicy that allows the traffic.
func TestNetworkPartitionDrillRefusals(t *testing.T) {
	t.Parallel()
	open, closed := planner.AllowingPolicies{Out: []string{"theirs"}, In: []string{"theirs"}}, planner.AllowingPolicies{}
	for name, test := range map[string]struct {
		profile     string
		fault       planner.Fault
		hasPodCIDRs bool
		allowing    map[string]planner.AllowingPolicies
		want        []string
	}{
		"a partition": {
			"etcd", planner.FaultIsolate, true, map[string]planner.AllowingPolicies{"use1": closed, "euw1": closed}, nil,
		},
		"no pod CIDRs": {"etcd", planner.FaultIsolate, false, nil, []string{"no-pod-ranges"}},
		"both sides are open": {
			"etcd", planner.FaultIsolate, true,
			map[string]planner.AllowingPolicies{"use1": open, "euw1": open},
			[]string{"policy-lets-through"},
		},
		"no egress allowed": {
			"etcd", planner.FaultIsolate, true, map[string]planner.AllowingPolicies{"use1": {In: open.In}, "euw1": {In: open.In}}, nil,
		},
		"one side is closed": {
			"etcd", planner.FaultIsolate, true, map[string]planner.AllowingPolicies{"use1": open, "euw1": closed}, nil,
		},
		"names": {"etcd", planner.FaultDNS, false, map[string]planner.AllowingPolicies{"use1": closed}, nil},
		"DNS fault with a permissive policy": {
			"cockroachdb", planner.FaultDNS, false, map[string]planner.AllowingPolicies{"use1": open}, []string{"policy-lets-through"},
		},
		"DNS fault with the generic profile": {"generic", planner.FaultDNS, false, nil, []string{"drill-unknown"}},
		"API fault":                          {"cockroachdb", planner.FaultAPI, false, nil, nil},
		"API fault with the generic profile": {"generic", planner.FaultAPI, false, nil, nil},
	} {
		w := installedDeployment(t, mustParseTopology(t, test.profile, nineReplicaLayout))
		for i := range w.topology.Spec.Regions {
			for j := range w.topology.Spec.Regions[i].Clusters {
				if test.hasPodCIDRs {
					w.topology.Spec.Regions[i].Clusters[j].PodCIDRs = []string{fmt.Sprintf("10.%d.%d.0/24", i, j)}
				}
			}
		}
		p := planner.BuildDrill(w.buildInput(), planner.Drill{
			What: "it", Fault: test.fault, Replicas: replicasInRegion(w.topology, "us"), Duration: time.Minute, Unavailable: true,
			Openings: test.allowing,
		})
		got := refusalCodes(p)
		assert.Assert(t, slices.Equal(got, test.want), "%s: refused with %v, want %v", name, got, test.want)
	}
}

// rollout.requireBackup also applies to drills.
func TestDrillRequiresBackup(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.topology.Spec.Rollout.RequireBackup = "24h"
	in := w.buildInput()
	in.Backup.WasQueried = true
	p := planner.BuildDrill(in, planner.Drill{What: "it", Fault: planner.FaultRestart, Replicas: replicasInRegion(w.topology, "us")[:1]})
	assert.DeepEqual(t, refusalCodes(p), []string{"no-backup"})
}
