package dbclient

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// maxConcurrentGroupQueries limits the commands that run at once for runOn everyReplica.
const maxConcurrentGroupQueries = 16

// Groups runs hooks.groups. With runOn everyReplica, every member that is up must respond.
func (c Client) Groups(ctx context.Context, in planner.Input) (groups []survival.Group, _ error) {
	observed, err := c.Members(ctx, in)
	states := planner.ReachableStates(observed)
	if err != nil || len(states) == 0 {
		return nil, cmp.Or(err, ErrNoReadyPod)
	}
	how, members := in.EffectiveProfile().Hooks.Groups, states[0].Members
	if how.RunOn != profiles.RunOnEveryReplica {
		err = c.QueryAndParse(ctx, in, "replication groups", how.Hook, func(stdout string) (err error) {
			groups, err = dboutput.ReadGroups(members, stdout)
			return err
		})
	} else {
		pods := lists.FlatMap(states, c.ReadyPods)
		found, errs := make([][]survival.Group, len(pods)), make([]error, len(pods))
		c.RunConcurrently(len(pods), maxConcurrentGroupQueries, func(i int) {
			var stdout string
			if stdout, errs[i] = c.query(ctx, pods[i], how.Hook); errs[i] == nil {
				found[i], errs[i] = dboutput.ReadGroups(members, stdout)
			}
		})
		groups, err = slices.Concat(found...), c.mostRelevant(errs)
	}
	if err == nil && len(groups) == 0 && in.Topology.Spec.Survive.Model == regions.ModelRanges {
		err = errors.New("the database lists no ranges")
	}
	return groups, err
}
