package regions

import "testing"

func TestGoingClaims(t *testing.T) {
	t.Parallel()
	id := ReplicaID{Cluster: "c", Pool: "bank", Ordinal: 1}
	running := []PodState{{ID: id, Phase: "Running"}}
	for name, test := range map[string]struct {
		pods  []PodState
		claim ClaimState
		want  int
	}{
		"PVC is not terminating": {running, ClaimState{Name: "data-bank-1", Phase: "Bound"}, 0},
		"PVC is terminating":     {running, ClaimState{Name: "data-bank-1", Phase: "Bound", Terminating: true}, 1},
		"PV is lost":             {running, ClaimState{Name: "data-bank-1", Phase: "Lost"}, 1},
		"of another replica":     {running, ClaimState{Name: "data-bank-11", Terminating: true}, 0},
		"of another pool":        {running, ClaimState{Name: "data-bank", Terminating: true}, 0},
		"there is no pod":        {nil, ClaimState{Name: "data-bank-1", Terminating: true}, 0},
		"its pod is on its way":  {[]PodState{{ID: id, Terminating: true}}, ClaimState{Name: "data-bank-1", Terminating: true}, 0},
	} {
		state := ClusterState{Cluster: "c", Pods: test.pods, Claims: []ClaimState{test.claim}}
		if got := GoingClaims(state, id); len(got) != test.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
