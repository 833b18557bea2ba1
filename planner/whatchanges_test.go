package planner_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func TestWhatChanges(t *testing.T) {
	t.Parallel()
	usual := func(edit func(*world)) *world {
		return installed(t, deployment(t, "cockroachdb", three, promised)).change(edit)
	}
	same := func(*world) {}
	larger := func(w *world) { w.topology.Spec.Regions[0].Clusters[0].Replicas = 4 }
	for name, test := range map[string]struct {
		world *world
		build func(planner.Input) *planner.Plan
		want  string
	}{
		"installation": {newWorld(t, deployment(t, "cockroachdb", three, promised), "db:v1"), planner.Build, "installed v1"},
		"nothing":      {usual(same), planner.Build, ""},
		"update":       {usual(func(w *world) { w.image = "B" }), planner.Build, "A → B"},
		"half done": {
			usual(func(w *world) { w.image = "B"; w.put("euw1/bank", "template=B partition=1 pods=A,B,B") }), planner.Build,
			"A → B",
		},
		"rollback before any restart": {
			usual(func(w *world) { w.put("use1/bank", "template=B"); w.put("use1/bank", "current=A") }), planner.Build, "B → A",
		},
		"missing replicas": {
			usual(func(w *world) { w.put("use1/bank", "replicas=2 claims=3 pods=A,A") }), planner.Build,
			"use1 repaired",
		},
		"scale-out": {usual(larger), planner.Build, "use1 3 → 4 replicas"},
		"scale-in": {
			usual(func(w *world) { w.put("use1/bank", "replicas=5 partition=5 claims=5 pods=A,A,A,A,A") }), planner.Build,
			"use1 5 → 3 replicas",
		},
		"unfinished scale-down": {
			usual(func(w *world) { w.put("use1/bank", "claims=4") }), planner.Build, "use1 4 → 3 replicas",
		},
		"replacement": {usual(same), func(in planner.Input) *planner.Plan {
			return planner.BuildReplace(in, regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: 2})
		}, "use1/bank-2 replaced"},
		"restart of one replica": {usual(same), func(in planner.Input) *planner.Plan {
			return planner.BuildRestart(in, planner.Restart{Cluster: "use1", Replica: regions.ReplicaID{Cluster: "use1", Pool: "bank"}})
		}, "restart of use1/bank-0"},
		"restart": {usual(same), func(in planner.Input) *planner.Plan {
			return planner.BuildRestart(in, planner.Restart{})
		}, "restart"},
		"evacuation": {usual(same), func(in planner.Input) *planner.Plan {
			return planner.BuildEvacuate(in, planner.Evacuation{Region: "us"})
		}, "us evacuated"},
		"removal": {usual(same), func(in planner.Input) *planner.Plan {
			return planner.BuildDestroy(in, false)
		}, "removed"},
		"release": {usual(same), func(in planner.Input) *planner.Plan {
			return planner.BuildRelease(in, []string{"use1"}, false)
		}, "use1 partition released"},
	} {
		in := test.world.input()
		plan := test.build(in)
		assert.Equal(t, len(plan.Refusals), 0, "%s: %v", name, plan.Refusals)
		assert.Equal(t, regions.Brief(planner.WhatChanges(in, plan), 9), test.want, name)
	}
}
