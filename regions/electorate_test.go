package regions

import (
	"slices"
	"testing"
)

func voted(version int, voters, former []string) ClusterState {
	return ClusterState{Lease: &LeaseState{Term: &Term{
		Epoch: version, Electorate: Electorate{Epoch: version, Voters: voters, Former: former},
	}}}
}

func TestElectorateNow(t *testing.T) {
	topology, problems := Parse(readFile(t, "testdata/good/bank.yaml"), "topology.yaml")
	if len(problems.Errors()) > 0 {
		t.Fatal(problems)
	}
	all := Voters(topology)
	if len(all) != len(topology.Spec.Regions) || !slices.IsSorted(all) {
		t.Fatalf("voters: %v", all)
	}
	for name, test := range map[string]struct {
		states []ClusterState
		want   []string
	}{
		"nothing is known":         {nil, all},
		"from the state ConfigMap": {[]ClusterState{{Record: Record{Clusters: map[string]string{all[0]: "uid"}}}}, all[:1]},
		"from a Lease": {
			[]ClusterState{
				voted(2, []string{"a"}, nil), voted(3, []string{"b"}, nil), {Record: Record{Clusters: map[string]string{all[0]: "uid"}}},
			}, []string{"b"},
		},
	} {
		if got := ElectorateNow(topology, test.states); !slices.Equal(got.Voters, test.want) {
			t.Errorf("%s: %v, want %v", name, got.Voters, test.want)
		}
	}
}
