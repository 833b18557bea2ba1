package planner

import "quorate.dev/quorate/regions"

// Answering returns the names of the reachable clusters.
func Answering(observed []Observation) []string {
	var out []string
	for _, o := range observed {
		if o.Unreachable == "" {
			out = append(out, o.Cluster)
		}
	}
	return out
}

// States returns the states of the reachable clusters.
func States(observed []Observation) []regions.ClusterState {
	var out []regions.ClusterState
	for _, o := range observed {
		if o.Unreachable == "" {
			out = append(out, o.State)
		}
	}
	return out
}
