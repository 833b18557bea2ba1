package view

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const twoRegionTopologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.0
  storage: {size: 1Gi, className: standard}
  survive: {failure: none, voters: 3}
  tls: {mode: disabled}
  dns: {zone: bank.example.com}
  regions:
    - name: east
      clusters: [{name: use1, replicas: 2, zones: [a, b]}]
    - name: west
      clusters: [{name: usw1, replicas: 1, zones: [c]}]
`

// This covers the lock of a crashed run, a pod that does not start, a wrong DNS answer, a failed DNS lookup and an unreachable cluster.
func TestStatusWithMultipleFailures(t *testing.T) {
	topology, problems := load.Parse([]byte(twoRegionTopologyYAML), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	now := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	id := func(n int) regions.ReplicaID { return regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: n} }
	state := regions.ClusterState{
		Cluster: "use1", Region: "east", ServerVersion: "v1.37.2",
		Lease: &regions.LeaseState{
			Holder: "x", HolderInfo: "quorate apply on a host", RenewTime: now.Add(-time.Minute), DurationSeconds: 30,
		},
		StatefulSets: []regions.StatefulSetState{{
			Name: "bank", Replicas: 2, Partition: 1, Generation: 1, ObservedGeneration: 1, CurrentRevision: "r1", UpdateRevision: "r1",
		}},
		Pods: []regions.PodState{
			{
				ID: id(0), Revision: "r1", Phase: "Running", Ready: true, IPs: []string{"10.0.0.1"}, Zone: "a", Node: "n",
				Image: "cockroachdb/cockroach:v25.4.0",
			},
			{
				ID: id(1), Revision: "r1", Phase: "Pending", Waiting: "ImagePullBackOff", WaitingMessage: "no such image",
				Image: "cockroachdb/cockroach:broken",
			},
		},
	}
	s := NewStatus(topology, []planner.Observation{
		{Cluster: "use1", State: state}, {Cluster: "usw1", Unreachable: "connection refused"},
	}, now)
	s.CheckDNSRecords(func(name string) ([]string, error) {
		if strings.HasPrefix(name, "bank-0.") {
			return []string{"10.0.0.9"}, nil
		}
		return nil, errors.New("i/o timeout")
	})
	var out bytes.Buffer
	s.WriteText(&out, Style{})
	golden.Assert(t, out.String(), "status-at-3-am.golden")
	if s.FaultTolerance.HasQuorum() {
		t.Errorf("quorum is reported with two of three replicas down or unobserved: %v", s.FaultTolerance)
	}

	out.Reset()
	NewStatus(topology, []planner.Observation{
		{Cluster: "use1", Unreachable: "no route"}, {Cluster: "usw1", Unreachable: "no route"},
	}, now).WriteText(&out, Style{})
	golden.Assert(t, out.String(), "status-nothing-seen.golden")
}

func TestStatusDetectsMissingInstallation(t *testing.T) {
	t.Parallel()
	topology, _ := load.Parse([]byte(twoRegionTopologyYAML), "topology.yaml")
	for name, disks := range map[string]int{"nothing": 0, "a disk": 1} {
		state := regions.ClusterState{Cluster: "use1", PVCs: make([]regions.PVCState, disks)}
		s := NewStatus(topology, []planner.Observation{{Cluster: "use1", State: state}, {Cluster: "usw1"}}, time.Unix(0, 0))
		if s.isNotInstalled() != (disks == 0) {
			t.Errorf("%s: nothing is there: %v", name, s.isNotInstalled())
		}
	}
}

func TestStatusShowsTerminatingObjects(t *testing.T) {
	t.Parallel()
	topology, _ := load.Parse([]byte(twoRegionTopologyYAML), "topology.yaml")
	id := regions.ReplicaID{Cluster: "use1", Pool: "bank"}
	state := regions.ClusterState{
		Cluster: "use1", NamespaceTerminating: true,
		StatefulSets: []regions.StatefulSetState{{Name: "bank", Replicas: 1, Generation: 1, ObservedGeneration: 1}},
		Pods:         []regions.PodState{{ID: id, Phase: "Running", Ready: true, IPs: []string{"10.0.0.1"}}},
		PVCs:         []regions.PVCState{{Name: "data-bank-0", Phase: "Bound", Terminating: true}},
	}
	s := NewStatus(topology, []planner.Observation{{Cluster: "use1", State: state}}, time.Unix(0, 0))
	if c := s.Clusters[0]; !c.NamespaceTerminating || c.Pools[0].Members[0].VolumeAtRisk == "" || !c.Pools[0].Members[0].Ready {
		t.Errorf("status is %+v", c)
	}
	var out bytes.Buffer
	s.WriteText(&out, Style{})
	golden.Assert(t, out.String(), "status-of-what-goes.golden")
}

// A database without StatefulSets does not count as uninstalled.
func TestStatusShowsOrphanedPods(t *testing.T) {
	t.Parallel()
	pod := regions.PodState{
		ID: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, Phase: "Running", Ready: true,
		Orphaned: &regions.OrphanedPod{},
	}
	state := regions.ClusterState{Cluster: "use1", Pods: []regions.PodState{pod}}
	s := &Status{topology: &regions.Topology{}, podIPs: map[string][]string{}}
	if got := s.newPoolStatus(state, regions.PoolSize{Name: "bank", Replicas: 3}); got.PartitionState != "gone" || got.Replicas != 1 ||
		len(got.Members) != 1 || !got.Members[0].Ready {
		t.Errorf("with a pod: %+v", got)
	}
	state.Pods, state.Stored.Database.Installed = nil, "run"
	if got := s.newPoolStatus(state, regions.PoolSize{Name: "bank", Replicas: 3}); got.PartitionState != "gone" {
		t.Errorf("without pods: %+v", got)
	}
	if got := s.newPoolStatus(regions.ClusterState{}, regions.PoolSize{Name: "bank"}); got.PartitionState != "not installed" {
		t.Errorf("before the installation: %+v", got)
	}
}

// An evacuated region is restorable if its own clusters are reachable.
func TestRestorableRegions(t *testing.T) {
	topology, problems := load.Parse([]byte(twoRegionTopologyYAML), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	evacuated := regions.StateConfigMap{Evacuations: map[string]regions.Evacuation{"use1": {On: true, By: "run", At: time.Unix(0, 1)}}}
	east := planner.Observation{Cluster: "use1", State: regions.ClusterState{Cluster: "use1", Region: "east", Stored: evacuated}}
	west := planner.Observation{Cluster: "usw1", State: regions.ClusterState{Cluster: "usw1", Region: "west", Stored: evacuated}}
	unreachable := func(o planner.Observation) planner.Observation {
		return planner.Observation{Cluster: o.Cluster, Unreachable: "connection refused"}
	}
	if got := NewStatus(topology, []planner.Observation{east, unreachable(west)}, time.Unix(1, 0)).RestorableRegions(); len(got) != 1 ||
		got[0] != "east" {
		t.Errorf("%v can be restored, want east", got)
	}
	if got := NewStatus(topology, []planner.Observation{unreachable(east), west}, time.Unix(1, 0)).RestorableRegions(); len(got) != 0 {
		t.Errorf("%v can be restored although it is unreachable", got)
	}
}
