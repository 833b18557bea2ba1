package regions

import (
	"slices"
	"testing"
)

func stateWithLockQuorum(version int, voters, previous []string) ClusterState {
	return ClusterState{Lease: &LeaseState{Term: &Term{
		Epoch: version, Quorum: LockQuorum{Epoch: version, Voters: voters, PreviousVoters: previous},
	}}}
}

func TestNewestLockQuorum(t *testing.T) {
	topology, problems := Parse(mustReadFile(t, "testdata/good/bank.yaml"), "topology.yaml")
	if len(problems.Errors()) > 0 {
		t.Fatal(problems)
	}
	all := DeclaredLockVoters(topology)
	if len(all) != len(topology.Spec.Regions) || !slices.IsSorted(all) {
		t.Fatalf("voters: %v", all)
	}
	for name, test := range map[string]struct {
		states []ClusterState
		want   []string
	}{
		"nothing is known":         {nil, all},
		"from the state ConfigMap": {[]ClusterState{{Stored: StateConfigMap{Clusters: map[string]string{all[0]: "uid"}}}}, all[:1]},
		"from a Lease": {
			[]ClusterState{
				stateWithLockQuorum(2, []string{"a"}, nil), stateWithLockQuorum(3, []string{"b"}, nil),
				{Stored: StateConfigMap{Clusters: map[string]string{all[0]: "uid"}}},
			}, []string{"b"},
		},
	} {
		if got := NewestLockQuorum(topology, test.states); !slices.Equal(got.Voters, test.want) {
			t.Errorf("%s: %v, want %v", name, got.Voters, test.want)
		}
	}
}

func TestJointQuorumNeedsMajorityOfBothVoterLists(t *testing.T) {
	joint := LockQuorum{Voters: []string{"c", "d", "e"}, PreviousVoters: []string{"a", "b", "c"}}
	for _, test := range []struct {
		held []string
		want bool
	}{
		{[]string{"c", "d", "e"}, false},
		{[]string{"a", "b", "c"}, false},
		{[]string{"b", "c", "d"}, true},
		{[]string{"a", "b", "d", "e"}, true},
	} {
		if got := joint.HasMajority(func(cluster string) bool { return slices.Contains(test.held, cluster) }); got != test.want {
			t.Errorf("HasMajority(%v) = %t, want %t", test.held, got, test.want)
		}
	}
}
