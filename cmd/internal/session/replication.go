package session

import (
	"context"
	"sync"
	"time"

	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// replication is what the database says about its voters. The first cluster that shows a replica that is up is asked; if
// that gives no answer, the next one is.
type replication struct {
	mu    sync.Mutex
	rules []regions.Replication
	at    time.Time // when the first question was asked that led to the rules, or to none
}

// due tells whether to ask now. A database that does not answer in one cluster is not waited for in each of the others.
func (r *replication) due(now time.Time) bool {
	age := now.Sub(r.at)
	return age >= replicationAge || r.rules == nil && age < askingPatience
}

// replicationAge is how long an answer, or the lack of one, counts for a command that keeps looking.
const replicationAge = time.Minute

// askingPatience is how long a plan waits for an answer: a database without a quorum gives none.
const askingPatience = dbclient.PlanningTimeout

// CountVoters makes a look ask the database how many voters its data has.
func CountVoters(w *Clusters) { w.countsVoters = true }

// Replication returns the database's own rules for how many voters its data has; none if it did not say.
func (w *Clusters) Replication() []regions.Replication {
	w.replication.mu.Lock()
	defer w.replication.mu.Unlock()
	return w.replication.rules
}

// askReplication asks a replica of a cluster. Without the right to run a command in it, or without an answer, the topology's number counts.
func (w *Clusters) askReplication(ctx context.Context, state regions.ClusterState) {
	hooks := w.Input([]planner.Observation{{Cluster: state.Cluster, State: state}}).Commands().Hooks
	pod, found := w.database().ReadyPod(state)
	if answers.AsksVoters(hooks) == nil || !found || !regions.HoldsData(w.Topology, []regions.ClusterState{state}) {
		return
	}
	w.replication.mu.Lock()
	defer w.replication.mu.Unlock()
	now := w.Now()
	if !w.replication.due(now) {
		return
	}
	if now.Sub(w.replication.at) >= replicationAge {
		w.replication.rules, w.replication.at = nil, now
	}
	w.replication.rules = w.database().ReplicationRules(ctx, pod, hooks)
}
