package cli

import (
	"context"
	"io"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
)

// replanProgressCheck returns a function that re-reads the clusters and reports whether a new plan could make progress. A run calls it
// when a cluster becomes unreachable.
func (a applyCmd) replanProgressCheck(w *session.Clusters, build func(planner.Input) *planner.Plan) func(context.Context, string) bool {
	return func(ctx context.Context, _ string) bool {
		quietly := func(w *session.Clusters) { w.Narration = io.Discard }
		current, observed, err := a.session.ConnectAndObserve(ctx, w.Deployment, true, a.allowExternalPrograms(false), quietly)
		if err != nil {
			return false
		}
		defer current.CloseTunnels()
		plan := build(current.PlanInput(observed))
		return plan != nil && len(plan.Refusals) == 0 && !plan.Empty()
	}
}

// savedPlanProgressCheck is replanProgressCheck for a saved plan, which cannot make progress if it is stale.
func (a applyCmd) savedPlanProgressCheck(w *session.Clusters, saved *planner.SavedPlan) func(context.Context, string) bool {
	return a.replanProgressCheck(w, func(in planner.Input) *planner.Plan {
		plan, drift := planner.ReplanSaved(saved, in)
		if len(drift) > 0 {
			return nil
		}
		return plan
	})
}
