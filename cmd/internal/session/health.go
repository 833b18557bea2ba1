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

// Unwell asks the database in every cluster whether it is healthy, as runs do before they take a replica down: replicas can be ready
// while the data still lacks copies. It returns what is wrong. asked is false if there is something to ask and these credentials may not.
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

// judge says what is wrong by the database's answers. Whatever they say of a member that is on its way in or out is no fault.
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
			gate.Tables[i].Exact = false // a member that has not started has no name by which it could be known
		}
	}
	return answers.JudgeWithout(gate, port, heard, hosts, absent)
}

// askGate asks a replica that is up for every table of the gate. It returns nil if there is none, or if it may not be asked.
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
