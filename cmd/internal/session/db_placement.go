package session

import (
	"context"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// EffectiveReplicationRules returns the rules from which a status computes fault tolerance, including ranges that are not known to span
// the regions.
func (w *Clusters) EffectiveReplicationRules(ctx context.Context, observed []planner.Observation) []regions.ReplicationRule {
	in := w.PlanInput(observed)
	if hook := planner.PlacementQuery(in); hook != nil {
		placement, _ := w.database().Placement(ctx, in, *hook)
		in.Placing = &placement
	}
	return planner.EffectiveReplicationRules(in)
}
