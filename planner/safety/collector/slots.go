package collector

import (
	"context"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/diagnosis"
)

func (c Collector) slots(ctx context.Context, in planner.Input, plan *planner.Plan) outcome {
	hook := in.EffectiveProfile().Hooks.Diagnosis
	if hook == nil {
		return outcome{err: errNotInProfile}
	}
	reports, err := c.Database.Diagnose(ctx, *hook, StatesToReport(planner.WithoutRemovedClusters(in)))
	atRisk := lists.Filter(reports.Findings(), func(f diagnosis.Finding) bool {
		return f.Blocks && !in.Topology.IsReadPool(f.Replica.Pool)
	})
	if err != nil || len(atRisk) > 0 {
		// A leader that cannot commit synchronises no slot, so waiting would only prolong the outage.
		if choice := c.selectTakeOver(ctx, in, plan); choice.TakesOver || choice.HasLeader() && choice.Target == choice.Leader {
			atRisk, err = nil, nil
		}
	}
	return outcome{func(in *planner.Input) { in.SlotsAtRisk = atRisk }, err}
}
