package regions

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func joinMemberIDs(members []Member) string {
	var out []string
	for _, m := range members {
		out = append(out, m.ID.String())
	}
	return strings.Join(out, " ")
}

func TestDeclaredReplicasOrderAndZones(t *testing.T) {
	topology, _ := mustParseFixture(t, "pools.yaml")
	var got []string
	for _, r := range topology.Replicas() {
		got = append(got, fmt.Sprintf("%s %s", r.ID, r.Zone))
	}
	want := []string{
		"r1/broker-0 rome-a", "r1/broker-1 rome-b", "r1/broker-2 rome-c", "r1/controller-0 rome-a", "r1/controller-1 rome-b",
		"r2/broker-0 rome-a", "r2/broker-1 rome-b",
	}
	if !slices.Equal(got, want) {
		t.Errorf("replicas %v, want %v", got, want)
	}
	if topology.RegionOf("r2") != "rome" || topology.RegionOf("r3") != "" {
		t.Error("RegionOf finds the wrong region")
	}
	if _, ok := topology.ClusterByName("r3"); ok {
		t.Error("ClusterByName finds a cluster that is not there")
	}
}

// newObservedBankCluster returns the three-region topology, and the state of cluster use1 for tests to modify.
func newObservedBankCluster(t *testing.T) (*Topology, ClusterState) {
	topology, _ := mustParseFixture(t, "bank.yaml")
	state := ClusterState{Cluster: "use1", Region: "us-east1", StatefulSets: []StatefulSetState{{Name: "bank", Replicas: 3}}}
	for i, zone := range []string{"us-east1-b", "us-east1-c", ""} {
		id := ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: i}
		state.Pods = append(state.Pods, PodState{ID: id, Node: fmt.Sprintf("n%d", i), Zone: zone})
	}
	state.Nodes = []NodeState{{Name: "n2", Zone: "us-east1-c"}}
	return topology, state
}

func membersInUSEast(l Layout) []Member {
	return slices.DeleteFunc(slices.Clone(l.Members), func(m Member) bool { return m.ID.Cluster != "use1" })
}

func TestLiveLayout(t *testing.T) {
	tests := []struct {
		name   string
		change func(*ClusterState)
		want   string // members of the observed cluster
		zones  []string
	}{
		{
			"zones as observed, of the pod or its node", func(*ClusterState) {}, "use1/bank-0 use1/bank-1 use1/bank-2",
			[]string{"us-east1-b", "us-east1-c", "us-east1-c"},
		},
		{"a pod that is not bound has its declared zone", func(s *ClusterState) {
			s.Pods[1].Node = ""
		}, "use1/bank-0 use1/bank-1 use1/bank-2", []string{"us-east1-b", "us-east1-c", "us-east1-c"}},
		{"an absent pod is a member still", func(s *ClusterState) {
			s.Pods = s.Pods[:1]
		}, "use1/bank-0 use1/bank-1 use1/bank-2", []string{"us-east1-b", "us-east1-c", "us-east1-d"}},
		{"an absent pod is not expected where another one has taken its declared zone", func(s *ClusterState) {
			s.Pods = s.Pods[:2]
			s.Pods[1].Zone = "us-east1-d"
		}, "use1/bank-0 use1/bank-1 use1/bank-2", []string{"us-east1-b", "us-east1-d", "us-east1-c"}},
		{"a node without label is in an unknown zone", func(s *ClusterState) {
			s.Nodes = nil
		}, "use1/bank-0 use1/bank-1 use1/bank-2", []string{"us-east1-b", "us-east1-c", ""}},
		{"a replica not yet created is not a member", func(s *ClusterState) {
			s.StatefulSets[0].Replicas, s.Pods = 2, s.Pods[:2]
		}, "use1/bank-0 use1/bank-1", []string{"us-east1-b", "us-east1-c"}},
		{"a replica with a PVC is a member", func(s *ClusterState) {
			s.StatefulSets, s.Pods, s.PVCs = nil, nil, []PVCState{{Name: "data-bank-2"}}
		}, "use1/bank-2", []string{"us-east1-d"}},
		{"a PVC beyond the topology counts as a member", func(s *ClusterState) {
			s.PVCs = []PVCState{{Name: "data-bank-4"}}
		}, "use1/bank-0 use1/bank-1 use1/bank-2 use1/bank-4", []string{"us-east1-b", "us-east1-c", "us-east1-c", "us-east1-c"}},
		{"a PVC of a pool with a longer name", func(s *ClusterState) {
			s.StatefulSets = append(s.StatefulSets, StatefulSetState{Name: "big-bank"})
			s.PVCs = []PVCState{{Name: "data-big-bank-4"}}
		}, "use1/bank-0 use1/bank-1 use1/bank-2 use1/big-bank-4", []string{"us-east1-b", "us-east1-c", "us-east1-c", "us-east1-c"}},
		{"a pod beyond the topology votes", func(s *ClusterState) {
			s.StatefulSets[0].Replicas = 4
		}, "use1/bank-0 use1/bank-1 use1/bank-2 use1/bank-3", []string{"us-east1-b", "us-east1-c", "us-east1-c", "us-east1-b"}},
		{"no members before installation", func(s *ClusterState) { *s = ClusterState{Cluster: "use1"} }, "", nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			topology, state := newObservedBankCluster(t)
			tt.change(&state)
			l := LiveLayout(topology, []ClusterState{state})
			var zones []string
			for _, m := range membersInUSEast(l) {
				zones = append(zones, m.Zone)
			}
			if got := joinMemberIDs(membersInUSEast(l)); got != tt.want || !slices.Equal(zones, tt.zones) {
				t.Errorf("members %s in %q, want %s in %q", got, zones, tt.want, tt.zones)
			}
			if others := len(l.Members) - len(membersInUSEast(l)); others != 6 {
				t.Errorf("%d members in clusters that were not seen, want the 6 declared", others)
			}
		})
	}
}

// A restarting pod must not make its region count as one zone: it is expected in the zone with the fewest replicas.
func TestLiveLayoutWhileAPodRestarts(t *testing.T) {
	topology, state := newObservedBankCluster(t)
	topology.Spec.Regions[0].Clusters[0].Zones, topology.Spec.Regions[1].Clusters[0].Zones = nil, nil
	state.Nodes = []NodeState{
		{Name: "n0", Zone: "us-east1-b", Ready: true},
		{Name: "n2", Zone: "us-east1-c", Ready: true},
		{Name: "n3", Zone: "us-east1-d", Ready: true},
	}
	state.Pods[1].Node, state.Pods[1].Zone = "", ""
	if m := membersInUSEast(LiveLayout(topology, []ClusterState{state}))[1]; m.Zone != "us-east1-d" || m.Node != "" {
		t.Errorf("it is expected on node %q in zone %q", m.Node, m.Zone)
	}
}

// A cluster that is no longer in the topology votes until it is removed.
func TestLiveLayoutKeepsUndeclaredCluster(t *testing.T) {
	topology, state := newObservedBankCluster(t)
	state.Cluster, state.Region = "old", "mars"
	for i := range state.Pods {
		state.Pods[i].ID.Cluster = "old"
	}
	l := LiveLayout(topology, []ClusterState{state})
	if len(l.Members) != 12 || l.Members[11].Region != "mars" || l.Members[11].ID.String() != "old/bank-2" {
		t.Errorf("members %s", joinMemberIDs(l.Members))
	}
}

// Replicas that share a zone lower the fault tolerance.
func TestLiveLayoutDiffersFromDeclared(t *testing.T) {
	topology, state := newObservedBankCluster(t)
	if got := DeclaredLayout(topology).WorstFaultTolerance(1).String(); got != "tolerates the loss of one zone, but not a region (quorum "+
		"margin 1)" {
		t.Errorf("declared: %s", got)
	}
	state.Pods[1].Zone = "us-east1-c"
	state.Pods[0].Zone = "us-east1-c"
	if got := LiveLayout(topology, []ClusterState{state}).WorstFaultTolerance(1).String(); got != "tolerates the loss of one node, but "+
		"not a "+
		"zone (quorum margin 1)" {
		t.Errorf("live: %s", got)
	}
}
