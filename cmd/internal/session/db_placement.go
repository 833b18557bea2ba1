package session

import (
	"cmp"
	"context"

	"quorate.dev/quorate/internal/evidence"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// EffectiveReplicationRules returns the rules from which a status computes fault tolerance, including ranges that are not known to span
// the regions.
func (w *Clusters) EffectiveReplicationRules(ctx context.Context, observed []planner.Observation) []regions.ReplicationRule {
	in := w.PlanInput(observed)
	if planner.PlacementQuery(in) != nil {
		in = w.CollectEvidence(ctx, observed, evidence.Placement)
		in.Placing = cmp.Or(in.Placing, &regions.RangePlacement{Unknown: true})
	}
	return planner.EffectiveReplicationRules(in)
}
