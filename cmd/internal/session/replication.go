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

// replication caches the database's replication rules. The first cluster with a ready replica is queried, and the next one if that fails.
type replication struct {
	mu    sync.Mutex
	rules []regions.Replication
	at    time.Time // the time of the first attempt, successful or not
}

// due reports whether to query now. After a timeout in one cluster, the other clusters are not tried.
func (r *replication) due(now time.Time) bool {
	age := now.Sub(r.at)
	return age >= replicationAge || r.rules == nil && age < askingPatience
}

// replicationAge also applies to failed queries.
const replicationAge = time.Minute

// askingPatience is needed because a database without quorum never responds.
const askingPatience = dbclient.PlanningTimeout

// CountVoters makes every observation query the database's replication factor.
func CountVoters(w *Clusters) { w.countsVoters = true }

// Replication returns the replication rules that the database reported, if any.
func (w *Clusters) Replication() []regions.Replication {
	w.replication.mu.Lock()
	defer w.replication.mu.Unlock()
	return w.replication.rules
}

// askReplication queries one replica of a cluster. On failure, the topology's voter count applies.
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
