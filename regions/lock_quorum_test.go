package regions

import (
	"slices"
	"testing"
)

func stateWithLockQuorum(version int, voters, previous []string) ClusterState {
	return ClusterState{Lease: &LeaseState{Term: &Term{
		Epoch: version, Electorate: LockQuorum{Epoch: version, Voters: voters, Former: previous},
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
		"from the state ConfigMap": {[]ClusterState{{Record: StateConfigMap{Clusters: map[string]string{all[0]: "uid"}}}}, all[:1]},
		"from a Lease": {
			[]ClusterState{
				stateWithLockQuorum(2, []string{"a"}, nil), stateWithLockQuorum(3, []string{"b"}, nil),
				{Record: StateConfigMap{Clusters: map[string]string{all[0]: "uid"}}},
			}, []string{"b"},
		},
	} {
		if got := NewestLockQuorum(topology, test.states); !slices.Equal(got.Voters, test.want) {
			t.Errorf("%s: %v, want %v", name, got.Voters, test.want)
		}
	}
}
