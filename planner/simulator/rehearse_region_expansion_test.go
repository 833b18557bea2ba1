package simulator

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// Losing a region during an expansion loses quorum only while that region has a majority of the votes. A removed member has no vote, even
// if its pod still exists. Re-running the command finishes the expansion.
func TestRegionOutageDuringRegionExpansion(t *testing.T) {
	t.Parallel()
	for _, c := range sampling.Subset(t, 1, []struct {
		expansion, lost, step string
		outage                bool
	}{
		{"etcd 3 to 1+1+1", "r-east", "east/partition/bank-1", true},
		{"etcd 3 to 1+1+1", "r-north", "west/join/bank-0", false},
		{"etcd 3 to 1+1+1", "r-north", "east/shrink/bank-1", false},
		{"nodes 5 to 3+3+3", "r-north", "remove", false},
	}) {
		t.Run(c.expansion+" "+c.step, func(t *testing.T) {
			t.Parallel()
			w := regionExpansionsByName()[c.expansion]
			f := New(w.to.buildTopology(t), testAssumptions)
			input := func(w testTopology) planner.Input { in, _ := observeAndPlan(t, f, w); return in }
			in := input(w.from)
			if err := f.RunSetup(t.Context(), in, planner.Build(in)); err != nil {
				t.Fatal(describeRunError(err))
			}
			in = input(w.to)
			scenario := FailureScenario{Loss: mustValue(ParseFailure(in.Topology, c.lost)), Step: c.step, Away: 10 * time.Minute}
			outcome, err := f.RunWithFailure(t.Context(), in, planner.Build(in), scenario, func(rollout.Event) {})
			if err != nil || outcome.Stuck != "" || outcome.Outage > 0 != c.outage || len(f.Violations()) > 0 {
				t.Errorf("outcome %+v, error %v, violations %q", outcome, err, f.Violations())
			}
		})
	}
}
