package session

import (
	"context"
	"sync"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// BuildPrecheckedPlan builds a plan after dry-running its destructive writes (planner.Input.Prechecks).
func BuildPrecheckedPlan(ctx context.Context, w *Clusters, seen []planner.Observation, fn func(planner.Input) *planner.Plan) *planner.Plan {
	w.runPrechecks(ctx, seen, fn)
	return fn(w.PlanInput(seen))
}

// runPrechecks dry-runs the writes of the plan in all clusters at once. A read-only plan skips this: a dry run needs write permissions.
func (w *Clusters) runPrechecks(ctx context.Context, observed []planner.Observation, build func(planner.Input) *planner.Plan) {
	w.PartialInput.Prechecks = nil
	if w.PartialInput.ReadOnly {
		return
	}
	in, results := w.PlanInput(observed), map[string]regions.Precheck{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for name, writes := range planner.WritesToPrecheck(in, build(in)) {
		group.Go(func() {
			c, scope := w.clientAndScope(name)
			result := c.Precheck(ctx, scope, writes)
			mu.Lock()
			defer mu.Unlock()
			results[name] = result
		})
	}
	group.Wait()
	w.PartialInput.Prechecks = results
}
