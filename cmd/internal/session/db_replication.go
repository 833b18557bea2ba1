package session

import (
	"context"
	"sync"
	"time"

	"quorate.dev/quorate/internal/dbclient"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// replicationCache caches the database's replication rules. The first cluster with a ready replica is queried, and the next one if that
// fails.
type replicationCache struct {
	mu        sync.Mutex
	rules     []regions.ReplicationRule
	queriedAt time.Time // the time of the first attempt, successful or not
}

// needsRefresh reports whether to query now. After a timeout in one cluster, the other clusters are not tried.
func (r *replicationCache) needsRefresh(now time.Time) bool {
	age := now.Sub(r.queriedAt)
	return age >= replicationCacheTTL || r.rules == nil && age < dbQueryTimeout
}

// replicationCacheTTL also applies to failed queries.
const replicationCacheTTL = time.Minute

// dbQueryTimeout is needed because a database without quorum never responds.
const dbQueryTimeout = dbclient.PlanningTimeout

// EnableVoterQuery makes every observation query the database's replication factor.
func EnableVoterQuery(w *Clusters) { w.alwaysQueryVoters = true }

// ReplicationRules returns the replication rules that the database reported, if any.
func (w *Clusters) ReplicationRules() []regions.ReplicationRule {
	w.replicationCache.mu.Lock()
	defer w.replicationCache.mu.Unlock()
	return w.replicationCache.rules
}

// queryReplicationRules queries one replica of a cluster. On failure, the topology's voter count applies.
func (w *Clusters) queryReplicationRules(ctx context.Context, state regions.ClusterState) {
	pod, found := w.database().ReadyPod(state)
	if answers.VoterCountHook(w.Profile.Hooks) == nil || !found || !regions.DatabaseHasData(w.Topology, []regions.ClusterState{state}) {
		return
	}
	hooks := w.hooksForCluster(state)
	w.replicationCache.mu.Lock()
	defer w.replicationCache.mu.Unlock()
	now := w.Now()
	if !w.replicationCache.needsRefresh(now) {
		return
	}
	if now.Sub(w.replicationCache.queriedAt) >= replicationCacheTTL {
		w.replicationCache.rules, w.replicationCache.queriedAt = nil, now
	}
	if w.stragglers == nil {
		w.replicationCache.rules = w.database().ReplicationRules(ctx, pod, hooks)
		return
	}
	// A status lets the other clusters query too, because a hung replica is recognised by comparison with its peers.
	w.replicationCache.mu.Unlock()
	rules := w.database().ReplicationRules(ctx, pod, hooks)
	if w.replicationCache.mu.Lock(); w.replicationCache.rules == nil {
		w.replicationCache.rules = rules
	}
}

// hooksForCluster returns the commands that the replicas of one cluster can run. It avoids PlanInput, which reads the overlays, because
// they may still be building.
func (w *Clusters) hooksForCluster(state regions.ClusterState) kustomize.Hooks {
	in := w.PartialInput
	in.Topology, in.Profile, in.Observed = w.Topology, w.Profile, []planner.Observation{{Cluster: state.Cluster, State: state}}
	return in.EffectiveProfile().Hooks
}
