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

// Unwell runs the database health check in every cluster and returns the problems. Replicas can be ready while data is under-replicated.
// checked is false if a check is needed but no replica could be queried.
func (w *Clusters) Unwell(ctx context.Context, observed []planner.Observation) (problems []string, asked bool) {
	states := planner.States(observed)
	gate := w.Input(observed).Commands().Hooks.Gate
	if gate == nil || !regions.HoldsData(w.Topology, states) {
		return nil, true
	}
	said := make([]*answers.Answer, len(states))
	var group sync.WaitGroup
	for i, state := range states {
		group.Go(func() { said[i] = w.askGate(ctx, *gate, state) })
	}
	group.Wait()
	var heard []answers.Answer
	for _, answer := range said {
		if answer != nil {
			heard = append(heard, *answer)
		}
	}
	if len(heard) == 0 {
		return nil, false
	}
	return judge(w.Topology, *gate, w.Profile.SeedPort, states, heard), true
}

// judge returns the problems in the database's responses, ignoring members that are joining or leaving.
func judge(t *regions.Topology, gate kustomize.Gate, port int, states []regions.ClusterState, heard []answers.Answer) []string {
	var hosts []string
	absent, moves := planner.Away(t, states), regions.Moving(states...)
	for _, m := range moves {
		absent = append(absent, planner.Host(t, m.Replica))
	}
	for _, state := range states {
		for id, host := range planner.HostsNow(t, state) {
			if !slices.ContainsFunc(moves, func(m regions.Move) bool { return m.Replica == id }) {
				hosts = append(hosts, host)
			}
		}
	}
	slices.Sort(hosts)
	if slices.ContainsFunc(moves, func(m regions.Move) bool { return m.Kind != regions.MoveLeaves }) {
		gate.Tables = slices.Clone(gate.Tables)
		for i := range gate.Tables {
			gate.Tables[i].Exact = false // an unstarted member has no name to match
		}
	}
	return answers.JudgeWithout(gate, port, heard, hosts, absent)
}

// askGate runs all queries of the health check in a ready replica. It returns nil if there is none or exec is forbidden.
func (w *Clusters) askGate(ctx context.Context, gate kustomize.Gate, state regions.ClusterState) *answers.Answer {
	pod, found := w.database().ReadyPod(state)
	if !found {
		return nil
	}
	outputs, errs := w.database().HealthTables(ctx, pod, gate.Tables)
	if slices.ContainsFunc(errs, mayNotAsk) {
		return nil
	}
	return &answers.Answer{Cluster: state.Cluster, Outputs: outputs}
}
