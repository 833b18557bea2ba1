package planner_test

import (
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Unready replicas count as down even if their StatefulSet was scaled down. Status and plan must agree.
func TestCurrentFaultTolerance(t *testing.T) {
	tests := map[string]struct {
		pool         string // in the syntax of setPoolState
		quorumMargin int    // five voters, at most two per region
	}{
		"all serving":                   {"pods=A,A,A", 2},
		"one is starting":               {"pods=A,A,A~", 1},
		"scaled down, not serving":      {"replicas=1 pods=A,A~,A~", 0},
		"scaled down, only PVCs remain": {"replicas=1 claims=3 pods=A", 0},
		"volumes beyond the topology":   {"claims=5 pods=A,A,A", 0},
		"scaled down, still serving":    {"replicas=2 pods=A,A,A", 2},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
			w.setPoolState("use1/bank", test.pool)
			in := w.buildInput()
			var states []regions.ClusterState
			for _, o := range in.Observed {
				states = append(states, o.State)
			}
			got, plan := planner.CurrentFaultTolerance(w.topology, states), planner.Build(in).Goal.Now
			if got.QuorumMargin != test.quorumMargin || got.String() != plan.String() {
				t.Errorf("%s, want quorum margin %d; the plan reports: %s", got, test.quorumMargin, plan)
			}
		})
	}
}
