package collector

import (
	"cmp"
	"context"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// proxiesResult is the worst that a cluster's ready proxies report.
type proxiesResult struct {
	isOutdated, isBroken bool
	err                  error
}

func (c Collector) proxies(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if c.ProxyReport == nil {
		return outcome{err: errNotInProfile}
	}
	states := planner.ReachableStates(planner.WithoutRemovedClusters(in).Observed)
	results := make([]proxiesResult, len(states))
	c.Database.RunConcurrently(len(states), 0, func(i int) { results[i] = c.queryProxies(ctx, in, states[i]) })
	var outdated, broken []string
	var err error
	for i, r := range results {
		if r.isOutdated {
			outdated = append(outdated, states[i].Cluster)
		}
		if r.isBroken {
			broken = append(broken, states[i].Cluster)
		}
		err = cmp.Or(err, r.err)
	}
	return outcome{func(in *planner.Input) { in.OutdatedProxies, in.BrokenProxies = outdated, broken }, err}
}

func (c Collector) queryProxies(ctx context.Context, in planner.Input, state regions.ClusterState) (r proxiesResult) {
	desired := endpoints.DesiredConfiguration(in.Topology, in.Desired[state.Cluster])
	for _, pod := range cmp.Or(state.Proxies, &regions.ProxiesState{}).Ready {
		report, err := endpoints.Read(c.ProxyReport(ctx, state.Cluster, pod))
		r.isOutdated = r.isOutdated || err == nil && report.Configuration != desired
		r.isBroken = r.isBroken || err == nil && report.Writes == "" || c.classify(err).Status == evidence.Failed
		r.err = cmp.Or(r.err, err)
	}
	return r
}
