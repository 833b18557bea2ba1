package session

import (
	"context"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/collector"
)

// CollectStatusEvidence queries the database for `quorate status` and `quorate monitor`. It stores nothing, so every refresh starts over.
func (w *Clusters) CollectStatusEvidence(ctx context.Context, observed []planner.Observation) collector.Status {
	limits := collector.StatusLimits{Reports: w.stragglers.queryTimeout(0), Placement: w.Timeout, Patient: w.patientDatabase()}
	return w.collector().ForStatus(ctx, w.PlanInput(observed), limits)
}
