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
func TestHintSuggestsRestoringEvacuatedRegionsFirst(t *testing.T) {
	t.Parallel()
	evacuated := planner.ClusterView{Name: "use1", Region: "us-east1", Reachable: true, Evacuated: true}
	healthy := planner.ClusterView{Name: "usw1", Region: "us-west1", Reachable: true}
	unreachable := planner.ClusterView{Name: "euw1", Region: "eu-west1", Error: "connection refused"}
	terminating := planner.ClusterView{Name: "euw1", Region: "eu-west1", NamespaceGoes: true}
	evacuatedUnreachable := planner.ClusterView{Name: "use1", Region: "us-east1", Evacuated: true}
	for name, test := range map[string]struct {
		clusters []planner.ClusterView
		refused  bool
		restores bool
	}{
		"one is unreachable":               {[]planner.ClusterView{evacuated, healthy, unreachable}, false, true},
		"one is unreachable, plan refused": {[]planner.ClusterView{evacuated, healthy, unreachable}, true, true},
		"one is being removed":             {[]planner.ClusterView{evacuated, healthy, terminating}, false, true},
		"all others are reachable":         {[]planner.ClusterView{evacuated, healthy}, false, true},
		"the evacuated one is gone":        {[]planner.ClusterView{evacuatedUnreachable, healthy, unreachable}, false, false},
		"none is evacuated":                {[]planner.ClusterView{healthy, unreachable}, false, false},
		"none is evacuated, refused":       {[]planner.ClusterView{healthy, unreachable}, true, false},
	} {
		plan := &planner.Plan{Clusters: test.clusters, Held: []planner.DeferredStep{{Step: "x"}}}
		err := DeferredStepsError(plan)
		if test.refused {
			plan.Refusals = []planner.Refusal{{Code: "no-majority"}}
			err = CheckPlanRunnable(plan)
		}
		assert.Assert(t, err != nil, name)
		advised, _ := errors.AsType[failure.HintedError](err)
		first, _, _ := strings.Cut(advised.Hint, "re-run the command")
		assert.Equal(t, strings.Contains(first, "`quorate region restore us-east1`"), test.restores, "%s: %s", name, advised.Hint)
		_, unreachable := errors.AsType[failure.UnreachableClustersError](err)
		assert.Assert(t, unreachable, name)
	}
}

// Waiting for the cluster would not help.
func TestUnfinishedRestartIsNotBlamedOnUnreachableCluster(t *testing.T) {
	t.Parallel()
	err := CheckPlanRunnable(&planner.Plan{
		Clusters: []planner.ClusterView{{Name: "usw1", Reachable: true}, {Name: "euw1", Error: "connection refused"}},
		Refusals: []planner.Refusal{{Code: "restart-unfinished"}},
	})
	assert.ErrorContains(t, err, "refused: restart-unfinished")
}

// A restart of reachable clusters is complete even if others are unreachable. Re-running it would restart them again.
func TestCompletePlanReportsNoDeferredSteps(t *testing.T) {
	t.Parallel()
	plan := &planner.Plan{
		Clusters: []planner.ClusterView{{Name: "usw1", Reachable: true}, {Name: "euw1", Error: "connection refused"}},
		Steps:    []planner.Step{{ID: "restarted", Kind: planner.KindHook, Payload: planner.Payload{Hook: planner.HookRestarted}}},
	}
	assert.NilError(t, DeferredStepsError(plan))
	plan.Held = []planner.DeferredStep{{Step: "usw1/restart/bank-0"}}
	assert.Assert(t, DeferredStepsError(plan) != nil)
}

func TestDestroyHintDoesNotSuggestApply(t *testing.T) {
	t.Parallel()
	err := CheckPlanRunnable(&planner.Plan{
		Destroys: true, Clusters: []planner.ClusterView{{Name: "euw1", NamespaceGoes: true}},
		Refusals: []planner.Refusal{{Code: "silent-cluster"}},
	})
	advised, found := errors.AsType[failure.HintedError](err)
	assert.Assert(t, found && !strings.Contains(advised.Hint, "quorate apply"), advised.Hint)
}
