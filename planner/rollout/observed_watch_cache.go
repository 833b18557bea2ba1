package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// watchCache holds the latest watched state of all clusters.
type watchCache struct {
	mu      sync.Mutex
	newest  clusterSnapshot
	shared  bool          // a reader has newest, so the next update must copy it
	changed chan struct{} // closed and replaced on every change
	outages outageTracker
}

// clusterSnapshot is the state of all clusters, from one round of reads or from the watches.
type clusterSnapshot struct {
	states map[string]regions.ClusterState
	errs   map[string]error       // clusters that were unreachable or lost their watch
	sorted []regions.ClusterState // the states by cluster name; nil until they are sorted
}

func newWatchCache() *watchCache {
	return &watchCache{newest: emptySnapshot(), changed: make(chan struct{}), outages: outageTracker{first: map[string]clusterOutage{}}}
}

// startWatches watches every cluster. The returned function waits until the watches have stopped.
func (f *watchCache) startWatches(ctx context.Context, ports Ports, clusters []string) func() {
	group := ports.Clock.Group()
	for _, cluster := range clusters {
		group.Go(func() error {
			snapshots := ports.Observer.Watch(ctx, cluster)
			for {
				snapshot, open := clock.Receive(ports.Clock, snapshots)
				if !open {
					return nil
				}
				f.storeSnapshot(cluster, snapshot, ports.Now())
			}
		})
	}
	return func() { _ = group.Wait() } // watches return no errors
}

func (f *watchCache) storeSnapshot(cluster string, s Snapshot, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.shared {
		f.newest, f.shared = clusterSnapshot{states: maps.Clone(f.newest.states), errs: maps.Clone(f.newest.errs)}, false
	}
	if err := f.outages.trackError(cluster, s.Err, now); err != nil {
		f.newest.errs[cluster] = err
	} else {
		delete(f.newest.errs, cluster)
		f.newest.states[cluster] = s.State
	}
	f.wakeWaiters()
}

// wakeWaiters makes all waits re-evaluate their condition. The caller must hold mu.
func (f *watchCache) wakeWaiters() {
	close(f.changed)
	f.changed = make(chan struct{})
}

// wakeWaitersOnStop wakes all waits on a stop request, since some of them may then return.
func (x *planExecution) wakeWaitersOnStop(ctx context.Context) {
	for !x.isStopRequested(ctx) {
		x.Clock.Wait(ctx, x.Stop, time.Hour)
	}
	x.watchCache.mu.Lock()
	defer x.watchCache.mu.Unlock()
	x.watchCache.wakeWaiters()
}

// latestSnapshot also returns a channel that is closed at the next change.
func (f *watchCache) latestSnapshot() (clusterSnapshot, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.shared {
		f.newest, f.shared = f.newest.withSortedStates(), true
	}
	return f.newest, f.changed
}

// observeReachable reads all clusters consistently and in parallel. One failure does not stop the other reads.
func (p Ports) observeReachable(ctx context.Context, clusters []string) clusterSnapshot {
	states := make([]regions.ClusterState, len(clusters))
	errs := make([]error, len(clusters))
	group := p.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error {
			states[i], errs[i] = p.Observer.Observe(ctx, cluster)
			return nil
		})
	}
	_ = group.Wait() // errors are in errs
	v := clusterSnapshot{states: make(map[string]regions.ClusterState, len(clusters)), errs: map[string]error{}}
	for i, cluster := range clusters {
		if errs[i] != nil {
			v.errs[cluster] = errs[i]
			continue
		}
		v.states[cluster] = states[i]
	}
	return v.withSortedStates()
}

func emptySnapshot() clusterSnapshot {
	return clusterSnapshot{states: map[string]regions.ClusterState{}, errs: map[string]error{}}
}

// withSortedStates caches the result of sortedStates.
func (v clusterSnapshot) withSortedStates() clusterSnapshot {
	v.sorted = v.sortedStates()
	return v
}

// sortedStates returns the states ordered by cluster name. The caller must not modify them.
func (v clusterSnapshot) sortedStates() []regions.ClusterState {
	if v.sorted != nil {
		return v.sorted
	}
	out := make([]regions.ClusterState, 0, len(v.states))
	for _, cluster := range slices.Sorted(maps.Keys(v.states)) {
		out = append(out, v.states[cluster])
	}
	return out
}

func (v clusterSnapshot) resourceVersions() map[string]map[string]string {
	out := map[string]map[string]string{}
	for cluster, state := range v.states {
		out[cluster] = state.Seen
	}
	return out
}

// describeUnreachable returns a wait message for each of the clusters that has not responded.
func (v clusterSnapshot) describeUnreachable(clusters []string) []string {
	var out []string
	for _, cluster := range clusters {
		if err := v.errs[cluster]; err != nil {
			out = append(out, fmt.Sprintf("cluster %s to become reachable (%s)", cluster, describeClusterError(err)))
		} else if _, known := v.states[cluster]; !known {
			out = append(out, "the first response from cluster "+cluster)
		}
	}
	return out
}

// firstError returns the error of the first cluster by name, or nil.
func (v clusterSnapshot) firstError() error {
	for _, cluster := range slices.Sorted(maps.Keys(v.errs)) {
		return v.errs[cluster]
	}
	return nil
}

func (v clusterSnapshot) replica(id regions.ReplicaID) replicas.Replica {
	return replicas.Of(v.states[id.Cluster], id)
}

// areAll returns false for an empty list.
func (v clusterSnapshot) areAll(ids []regions.ReplicaID, matches func(replicas.Replica) bool) bool {
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id regions.ReplicaID) bool { return !matches(v.replica(id)) })
}
