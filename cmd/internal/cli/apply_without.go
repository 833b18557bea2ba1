package cli

import (
	"context"
	"io"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
)

// goesOn returns a function that re-reads the clusters and reports whether a new plan could make progress. A run calls it when a cluster
// becomes unreachable.
func (a applyCmd) goesOn(w *session.Clusters, build func(planner.Input) *planner.Plan) func(context.Context, string) bool {
	return func(ctx context.Context, _ string) bool {
		quietly := func(w *session.Clusters) { w.Narration = io.Discard }
		now, observed, err := a.session.LookAt(ctx, w.Deployment, true, a.programs(false), quietly)
		if err != nil {
			return false
		}
		defer now.CloseTunnels()
		plan := build(now.Input(observed))
		return plan != nil && len(plan.Refusals) == 0 && !plan.Empty()
	}
}

// savedGoesOn is replanProgressCheck for a saved plan, which cannot make progress if it is stale.
func (a applyCmd) savedGoesOn(w *session.Clusters, saved *planner.Saved) func(context.Context, string) bool {
	return a.goesOn(w, func(in planner.Input) *planner.Plan {
		plan, moved := planner.Continue(saved, in)
		if len(moved) > 0 {
			return nil
		}
		return plan
	})
}
