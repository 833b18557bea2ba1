package collector

import (
	"context"

	"quorate.dev/quorate/planner"
)

func (c Collector) imports(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if in.Profile.Import == nil {
		return outcome{err: errNotInProfile}
	}
	unfinished, err := c.Database.UnfinishedImports(ctx, in.Profile.Import, StatesToReport(planner.WithoutRemovedClusters(in)))
	return outcome{func(in *planner.Input) { in.UnfinishedImports = unfinished }, err}
}
