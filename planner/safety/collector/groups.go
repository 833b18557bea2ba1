package collector

import (
	"context"

	"quorate.dev/quorate/planner"
)

// groups has the profile's timeout at once, because the query takes longer with more groups.
func (c Collector) groups(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	groups, err := c.withProfileTimeouts().Database.Groups(ctx, in)
	return outcome{func(in *planner.Input) { in.Groups = groups }, err}
}
