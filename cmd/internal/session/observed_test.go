package session

import (
	"errors"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
)

// If one region is evacuated and another is unreachable, the hint starts with the action that needs no waiting.
func TestEvacuatedRegionsAreRestoredFirst(t *testing.T) {
	t.Parallel()
	evacuated := planner.ClusterView{Name: "use1", Region: "us-east1", Reachable: true, Evacuated: true}
	there := planner.ClusterView{Name: "usw1", Region: "us-west1", Reachable: true}
	silent := planner.ClusterView{Name: "euw1", Region: "eu-west1", Error: "connection refused"}
	going := planner.ClusterView{Name: "euw1", Region: "eu-west1", NamespaceGoes: true}
	gone := planner.ClusterView{Name: "use1", Region: "us-east1", Evacuated: true}
	for name, test := range map[string]struct {
		clusters []planner.ClusterView
		refused  bool
		restores bool
	}{
		"one is unreachable":               {[]planner.ClusterView{evacuated, there, silent}, false, true},
		"one is unreachable, plan refused": {[]planner.ClusterView{evacuated, there, silent}, true, true},
		"one is being removed":             {[]planner.ClusterView{evacuated, there, going}, false, true},
		"all others are reachable":         {[]planner.ClusterView{evacuated, there}, false, true},
		"the evacuated one is gone":        {[]planner.ClusterView{gone, there, silent}, false, false},
		"none is evacuated":                {[]planner.ClusterView{there, silent}, false, false},
		"none is evacuated, refused":       {[]planner.ClusterView{there, silent}, true, false},
	} {
		plan := &planner.Plan{Clusters: test.clusters, Held: []planner.Held{{Step: "x"}}}
		err := LeftOut(plan)
		if test.refused {
			plan.Refusals = []planner.Refusal{{Code: "no-majority"}}
			err = Runnable(plan)
		}
		assert.Assert(t, err != nil, name)
		advised, _ := errors.AsType[failure.Advised](err)
		first, _, _ := strings.Cut(advised.Next, "re-run the command")
		assert.Equal(t, strings.Contains(first, "`quorate region restore us-east1`"), test.restores, "%s: %s", name, advised.Next)
		_, unreachable := errors.AsType[failure.UnreachableClusters](err)
		assert.Assert(t, unreachable, name)
	}
}

// Waiting for the cluster would not help.
func TestSilenceIsNotBlamedForUnfinishedRestarts(t *testing.T) {
	t.Parallel()
	err := Runnable(&planner.Plan{
		Clusters: []planner.ClusterView{{Name: "usw1", Reachable: true}, {Name: "euw1", Error: "connection refused"}},
		Refusals: []planner.Refusal{{Code: "restart-unfinished"}},
	})
	assert.ErrorContains(t, err, "refused: restart-unfinished")
}

// A restart of reachable clusters is complete even if others are unreachable. Re-running it would restart them again.
func TestNothingIsLeftOutOfWhatIsComplete(t *testing.T) {
	t.Parallel()
	plan := &planner.Plan{
		Clusters: []planner.ClusterView{{Name: "usw1", Reachable: true}, {Name: "euw1", Error: "connection refused"}},
		Steps:    []planner.Step{{ID: "restarted", Kind: planner.KindHook, Payload: planner.Payload{Hook: planner.HookRestarted}}},
	}
	assert.NilError(t, LeftOut(plan))
	plan.Held = []planner.Held{{Step: "usw1/restart/bank-0"}}
	assert.Assert(t, LeftOut(plan) != nil)
}

func TestADestroyIsNotToldToApply(t *testing.T) {
	t.Parallel()
	err := Runnable(&planner.Plan{
		Destroys: true, Clusters: []planner.ClusterView{{Name: "euw1", NamespaceGoes: true}},
		Refusals: []planner.Refusal{{Code: "silent-cluster"}},
	})
	advised, found := errors.AsType[failure.Advised](err)
	assert.Assert(t, found && !strings.Contains(advised.Next, "quorate apply"), advised.Next)
}
