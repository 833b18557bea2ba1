package session

import (
	"context"
	"sync"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// replicationCache caches the database's replication rules. The first cluster with a ready replica is queried, and the next one if that
// fails.
type replicationCache struct {
	mu        sync.Mutex
	rules     []regions.ReplicationRule
	result    evidence.Result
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

// withCachedReplicationRules adds the result of the query that ran while the clusters were observed, if it did.
func (w *Clusters) withCachedReplicationRules(in planner.Input) planner.Input {
	w.replicationCache.mu.Lock()
	defer w.replicationCache.mu.Unlock()
	if in.Replication = w.replicationCache.rules; w.replicationCache.result.Status != evidence.NotQueried {
		in.Evidence = in.Evidence.With(evidence.Replication, w.replicationCache.result)
	}
	return in
}

// store keeps the first rules that a cluster reports. The caller must hold the mutex.
func (r *replicationCache) store(rules []regions.ReplicationRule, err error) {
	if r.rules == nil {
		r.rules, r.result = rules, collector.Classify(err, isForbidden)
	}
}

// queryReplicationRules queries one replica of a cluster, while the other clusters are still being read.
func (w *Clusters) queryReplicationRules(ctx context.Context, state regions.ClusterState) {
	pod, found := w.database().ReadyPod(state)
	if dboutput.VoterCountHook(w.Profile.Hooks) == nil || !found || !regions.DatabaseHasData(w.Topology, []regions.ClusterState{state}) {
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
		w.replicationCache.store(w.database().ReplicationRules(ctx, pod, hooks))
		return
	}
	// A status lets the other clusters query too, because a hung replica is recognised by comparison with its peers.
	w.replicationCache.mu.Unlock()
	rules, err := w.database().ReplicationRules(ctx, pod, hooks)
	w.replicationCache.mu.Lock()
	w.replicationCache.store(rules, err)
}

// hooksForCluster returns the commands that the replicas of one cluster can run. It avoids PlanInput, which reads the overlays, because
// they may still be building.
func (w *Clusters) hooksForCluster(state regions.ClusterState) profiles.Hooks {
	in := w.PartialInput
	in.Topology, in.Profile, in.Observed = w.Topology, w.Profile, []planner.Observation{{Cluster: state.Cluster, State: state}}
	return in.EffectiveProfile().Hooks
}
