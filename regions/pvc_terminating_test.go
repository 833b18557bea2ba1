package regions

import "testing"

func TestTerminatingPVCs(t *testing.T) {
	t.Parallel()
	id := ReplicaID{Cluster: "c", Pool: "bank", Ordinal: 1}
	running := []PodState{{ID: id, Phase: "Running"}}
	for name, test := range map[string]struct {
		pods  []PodState
		claim PVCState
		want  int
	}{
		"PVC is not terminating": {running, PVCState{Name: "data-bank-1", Phase: "Bound"}, 0},
		"PVC is terminating":     {running, PVCState{Name: "data-bank-1", Phase: "Bound", Terminating: true}, 1},
		"PV is lost":             {running, PVCState{Name: "data-bank-1", Phase: "Lost"}, 1},
		"of another replica":     {running, PVCState{Name: "data-bank-11", Terminating: true}, 0},
		"of another pool":        {running, PVCState{Name: "data-bank", Terminating: true}, 0},
		"there is no pod":        {nil, PVCState{Name: "data-bank-1", Terminating: true}, 0},
		"its pod is on its way":  {[]PodState{{ID: id, Terminating: true}}, PVCState{Name: "data-bank-1", Terminating: true}, 0},
	} {
		state := ClusterState{Cluster: "c", Pods: test.pods, PVCs: []PVCState{test.claim}}
		if got := TerminatingPVCs(state, id); len(got) != test.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
