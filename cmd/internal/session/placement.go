package session

import (
	"context"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Rules returns the rules from which a status computes fault tolerance, including ranges that are not known to span the regions.
func (w *Clusters) Rules(ctx context.Context, observed []planner.Observation) []regions.Replication {
	in := w.Input(observed)
	if hook := planner.PlacementAsks(in); hook != nil {
		placing, _ := w.database().Placement(ctx, in, *hook)
		in.Placing = &placing
	}
	return planner.Rules(in)
}
