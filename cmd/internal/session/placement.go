package session

import (
	"context"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Rules returns the rules by which a status counts failures: with those ranges that are not known to be spread over the regions.
func (w *Clusters) Rules(ctx context.Context, observed []planner.Observation) []regions.Replication {
	in := w.Input(observed)
	if hook := planner.PlacementAsks(in); hook != nil {
		placing, _ := w.database().Placement(ctx, in, *hook)
		in.Placing = &placing
	}
	return planner.Rules(in)
}
