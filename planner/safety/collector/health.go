package collector

import (
	"context"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/participation"
	"quorate.dev/quorate/regions"
)

// This file has the queries that show which replicas are sick, and which the database needs.

func (c Collector) participation(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if !in.Profile.Hooks.ReportsParticipation() {
		return outcome{err: errNotInProfile}
	}
	reports, err := c.Database.Participation(ctx, in.EffectiveProfile(), StatesToReport(in))
	return outcome{func(in *planner.Input) { in.Participation = reports }, err}
}

// health repeats a failed health check, so that one lost query makes no replica count as sick.
func (c Collector) health(ctx context.Context, in planner.Input, _ *planner.Plan) outcome {
	if in.Profile.Hooks.HealthCheck == nil {
		return outcome{err: errNotInProfile}
	}
	health, err := c.attributeHealth(ctx, in)
	if err == nil && (health.FailsEverywhere || len(health.Unhealthy) > 0) {
		first := health
		if health, err = c.attributeHealth(ctx, in); !first.FailsEverywhere {
			wasUnhealthy := func(id regions.ReplicaID) bool { return slices.Contains(first.Unhealthy, id) }
			health.Unhealthy = lists.Filter(health.Unhealthy, wasUnhealthy)
		}
	}
	return outcome{func(in *planner.Input) { in.Health = health }, err}
}

// attributeHealth finds the fewest ready replicas without which the health check passes. Missing copies and an exceeded quota are no
// replica's fault, so it ignores them.
func (c Collector) attributeHealth(ctx context.Context, in planner.Input) (health participation.Health, _ error) {
	states := StatesToReport(in)
	responses, _, err := c.queryHealth(ctx, in.EffectiveProfile().Hooks, states)
	if err != nil {
		return health, err
	}
	ready := lists.FlatMap(states, c.Database.ReadyPods)
	evaluateWithout := func(excused []dbclient.Pod) []string { return evaluateReadyPods(in, states, responses, ready, excused) }
	if problems := evaluateWithout(nil); len(problems) > 0 {
		excused := ready
		for _, pod := range slices.Concat(ready, ready) { // the first pass finds the replicas whose reports clear the others
			if fewer := lists.Difference(excused, []dbclient.Pod{pod}); len(fewer) < len(excused) && len(evaluateWithout(fewer)) == 0 {
				excused = fewer
			}
		}
		if health.FailsEverywhere, health.Problem = len(excused) == len(ready), problems[0]; !health.FailsEverywhere {
			health.Unhealthy = lists.Map(excused, func(pod dbclient.Pod) regions.ReplicaID { return pod.ID })
		}
	}
	return health, nil
}

// evaluateReadyPods tolerates the problems of the excused replicas and of those that are not ready. It also ignores what an excused
// replica has reported for its cluster.
func evaluateReadyPods(in planner.Input, states []regions.ClusterState, responses []dboutput.HealthResponse,
	ready, excused []dbclient.Pod,
) []string {
	check, hosts, absent := expectedHealth(in.Topology, in.EffectiveProfile().Hooks.HealthCheck.AllowingQuotaAlarm(), states)
	required := lists.Map(lists.Difference(ready, excused), func(pod dbclient.Pod) string { return pod.Host })
	optional := lists.Difference(hosts, required)
	responses = lists.Filter(responses, func(r dboutput.HealthResponse) bool {
		first := slices.IndexFunc(ready, func(pod dbclient.Pod) bool { return pod.ID.Cluster == r.Cluster })
		return r.Host != "" || !slices.Contains(excused, ready[first])
	})
	if !slices.ContainsFunc(responses, func(r dboutput.HealthResponse) bool { return r.Host == "" }) {
		return []string{"no replica confirms that the others are healthy"}
	}
	return dboutput.EvaluateHealthForScaleUp(check, in.Profile.SeedPort, responses, lists.Difference(hosts, optional),
		slices.Concat(absent, optional))
}
