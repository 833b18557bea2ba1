package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func TestIntendedChangesSummary(t *testing.T) {
	t.Parallel()
	baseline := func(edit func(*fakeDeployment)) *fakeDeployment {
		return installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal)).withEdit(edit)
	}
	same := func(*fakeDeployment) {}
	larger := func(w *fakeDeployment) { w.topology.Spec.Regions[0].Clusters[0].Replicas = 4 }
	for name, test := range map[string]struct {
		fixture *fakeDeployment
		build   func(planner.Input) *planner.Plan
		want    string
	}{
		"installation": {
			newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "v1"),
			planner.Build, "installed v1",
		},
		"nothing": {baseline(same), planner.Build, ""},
		"update":  {baseline(func(w *fakeDeployment) { w.image = "B" }), planner.Build, "A → B"},
		"half done": {
			baseline(func(w *fakeDeployment) {
				w.image = "B"
				w.setPoolState("euw1/bank", "template=B partition=1 pods=A,B,B")
			}), planner.Build,
			"A → B",
		},
		"rollback before any restart": {
			baseline(func(w *fakeDeployment) {
				w.setPoolState("use1/bank", "template=B")
				w.setPoolState("use1/bank", "current=A")
			}), planner.Build, "B → A",
		},
		"missing replicas": {
			baseline(func(w *fakeDeployment) { w.setPoolState("use1/bank", "replicas=2 claims=3 pods=A,A") }), planner.Build,
			"use1 repaired",
		},
		"scale-out": {baseline(larger), planner.Build, "use1 3 → 4 replicas"},
		"scale-in": {
			baseline(func(w *fakeDeployment) { w.setPoolState("use1/bank", "replicas=5 partition=5 claims=5 pods=A,A,A,A,A") }),
			planner.Build,
			"use1 5 → 3 replicas",
		},
		"unfinished scale-down": {
			baseline(func(w *fakeDeployment) { w.setPoolState("use1/bank", "claims=4") }), planner.Build, "use1 4 → 3 replicas",
		},
		"replacement": {baseline(same), func(in planner.Input) *planner.Plan {
			return planner.BuildReplace(in, regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 2})
		}, "use1/bank-2 replaced"},
		"restart of one replica": {baseline(same), func(in planner.Input) *planner.Plan {
			return planner.BuildRestart(in, planner.Restart{Cluster: "use1", Replica: regions.ReplicaID{Cluster: "use1", Pool: "bank"}})
		}, "restart of use1/bank-0"},
		"restart": {baseline(same), func(in planner.Input) *planner.Plan {
			return planner.BuildRestart(in, planner.Restart{})
		}, "restart"},
		"evacuation": {baseline(same), func(in planner.Input) *planner.Plan {
			return planner.BuildEvacuate(in, planner.Evacuation{Region: "us"})
		}, "us evacuated"},
		"removal": {baseline(same), func(in planner.Input) *planner.Plan {
			return planner.BuildDestroy(in, false)
		}, "removed"},
		"release": {baseline(same), func(in planner.Input) *planner.Plan {
			return planner.BuildRelease(in, []string{"use1"}, false)
		}, "use1 partition released"},
	} {
		in := test.fixture.buildInput()
		plan := test.build(in)
		assert.Equal(t, len(plan.Refusals), 0, "%s: %v", name, plan.Refusals)
		assert.Equal(t, regions.SummarizeChanges(planner.IntendedChanges(in, plan), 9), test.want, name)
	}
}
