package session

import (
	"context"
	"slices"
	"sync"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// CheckDatabaseHealth runs the database health check in every cluster and returns the problems. Replicas can be ready while data is
// under-replicated. checked is false if a check is needed but no replica could be queried.
func (w *Clusters) CheckDatabaseHealth(ctx context.Context, observed []planner.Observation) (problems []string, checked bool) {
	states := planner.ReachableStates(observed)
	healthCheck := w.PlanInput(observed).EffectiveProfile().Hooks.Gate
	if healthCheck == nil || !regions.DatabaseHasData(w.Topology, states) {
		return nil, true
	}
	results := make([]*answers.HealthResponse, len(states))
	var group sync.WaitGroup
	for i, state := range states {
		group.Go(func() { results[i] = w.runHealthCheck(ctx, *healthCheck, state) })
	}
	group.Wait()
	var responses []answers.HealthResponse
	for _, answer := range results {
		if answer != nil {
			responses = append(responses, *answer)
		}
	}
	if len(responses) == 0 {
		return nil, false
	}
	return evaluateHealth(w.Topology, *healthCheck, w.Profile.SeedPort, states, responses), true
}

// evaluateHealth returns the problems in the database's responses, ignoring members that are joining or leaving.
func evaluateHealth(t *regions.Topology, healthCheck kustomize.Gate, port int, states []regions.ClusterState,
	responses []answers.HealthResponse,
) []string {
	var hosts []string
	absent, changes := planner.UnavailableHostnames(t, states), regions.PendingMembershipChanges(states...)
	for _, m := range changes {
		absent = append(absent, planner.Hostname(t, m.Replica))
	}
	for _, state := range states {
		for id, host := range planner.CurrentHostnames(t, state) {
			if !slices.ContainsFunc(changes, func(m regions.MembershipChange) bool { return m.Replica == id }) {
				hosts = append(hosts, host)
			}
		}
	}
	slices.Sort(hosts)
	if slices.ContainsFunc(changes, func(m regions.MembershipChange) bool { return m.Kind != regions.MemberLeaving }) {
		healthCheck.Tables = slices.Clone(healthCheck.Tables)
		for i := range healthCheck.Tables {
			healthCheck.Tables[i].Exact = false // an unstarted member has no name to match
		}
	}
	return answers.EvaluateHealthExcluding(healthCheck, port, responses, hosts, absent)
}

// runHealthCheck runs all queries of the health check in a ready replica. It returns nil if there is none or exec is forbidden.
func (w *Clusters) runHealthCheck(ctx context.Context, healthCheck kustomize.Gate, state regions.ClusterState) *answers.HealthResponse {
	pod, found := w.database().ReadyPod(state)
	if !found {
		return nil
	}
	outputs, errs := w.database().HealthTables(ctx, pod, healthCheck.Tables)
	if slices.ContainsFunc(errs, isForbidden) {
		return nil
	}
	return &answers.HealthResponse{Cluster: state.Cluster, Outputs: outputs}
}
