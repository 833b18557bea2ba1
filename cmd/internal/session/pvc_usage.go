package session

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const (
	// kubeletTimeout is the time limit for all kubelets of a cluster together.
	kubeletTimeout              = 2 * time.Second
	maxConcurrentKubeletQueries = 16
	// kubeletCacheTTL also applies to failures. Kubelets do not measure more often (--volume-stats-agg-period).
	kubeletCacheTTL = time.Minute
	// sizeTimingGroup separates the size queries from the replica reports, which may run the same command later. If the earlier
	// responses counted as peers, a database that has become slow in all replicas would be reported as timed out.
	sizeTimingGroup = "sizes"
)

type kubeletResponse struct {
	diskusage.KubeletStats
	at time.Time
}

// QueryDiskUsage queries disk usage from the database in every cluster and, where permitted, from the kubelets, all in parallel.
func (w *Clusters) QueryDiskUsage(ctx context.Context, observed []planner.Observation) *diskusage.Report {
	states, commands := planner.ReachableStates(observed), w.PlanInput(observed).EffectiveProfile().Hooks
	if !regions.DatabaseHasData(w.Topology, states) {
		return nil
	}
	readings := make([]diskusage.ClusterObservation, len(states))
	var group sync.WaitGroup
	for i, state := range states {
		readings[i].State = state
		group.Go(func() { readings[i].Nodes = w.queryKubelets(ctx, state) })
	}
	// hooks.quota.show may wait for each member of an unreachable cluster in turn, so `quorate status` queries each replica instead.
	// The monitor always does, because a member can also be partitioned while its API server is reachable.
	var ownUsage [][]dboutput.QuotaUsage
	if w.queryLimiter != nil {
		ownUsage = w.collector().PartialQuotaUsage(ctx, commands, states)
	} else if w.stragglers != nil && len(states) < len(observed) {
		ownUsage = collector.Collector{Database: w.databaseWithTimingGroup(sizeTimingGroup)}.OwnQuotaUsage(ctx, commands, states)
	}
	for i, state := range states {
		group.Go(func() {
			stored, _ := w.sizePrefetches.LoadAndDelete(sizeQueryKey(state.Cluster, commands))
			prefetch, prefetched := stored.(sizePrefetch)
			if prefetched {
				defer prefetch.cancel() // or its timeout could count against a replica in the next refresh
			}
			var sizes diskusage.ClusterObservation
			switch {
			case ownUsage != nil:
				sizes = readDatabaseSizes(ctx, w.database(), profiles.Hooks{DiskUsage: commands.DiskUsage}, state)
				sizes.Members = ownUsage[i]
			case prefetched:
				sizes = prefetch.wait()
			default:
				sizes = readDatabaseSizes(ctx, w.database(), commands, state)
			}
			readings[i].Disks, readings[i].Members, readings[i].DatabaseProblem = sizes.Disks, sizes.Members, sizes.DatabaseProblem
		})
	}
	group.Wait()
	var unreachable []string
	for _, o := range observed {
		if _, evacuated := planner.EvacuationOf(o.Cluster, observed, w.Now()); o.Unreachable != "" && !evacuated {
			unreachable = append(unreachable, o.Cluster)
		}
	}
	return diskusage.BuildReport(w.Topology, commands, readings, unreachable)
}

// sizePrefetch is a size query that runs in the background.
type sizePrefetch struct {
	wait   func() diskusage.ClusterObservation
	cancel context.CancelFunc
}

// sizeQueryKey identifies the size queries in one cluster.
func sizeQueryKey(cluster string, commands profiles.Hooks) string {
	words := []string{cluster}
	if commands.DiskUsage != nil {
		words = append(words, commands.DiskUsage.Show.Argv...)
	}
	if commands.Quota != nil {
		words = append(words, commands.Quota.Show.Argv...)
	}
	return strings.Join(words, "\x00")
}

// prefetchDatabaseSizes starts the size queries of a status as soon as their cluster has been read. They may wait for the members in an
// unreachable cluster, and that time then overlaps with the wait for its API server.
func (w *Clusters) prefetchDatabaseSizes(ctx context.Context, state regions.ClusterState, compare bool) {
	if w.stragglers == nil || compare || !regions.DatabaseHasData(w.Topology, []regions.ClusterState{state}) {
		return
	}
	// The queries have timeouts and can outlive the observation, which may replace these fields of w.
	snapshot := &Clusters{Deployment: w.Deployment, ByName: w.ByName, Scopes: w.Scopes, Log: w.Log, stragglers: w.stragglers}
	snapshot.InterceptExec = w.InterceptExec
	commands, db := w.hooksForCluster(state), snapshot.database()
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	query := sync.OnceValue(func() diskusage.ClusterObservation { return readDatabaseSizes(ctx, db, commands, state) })
	w.sizePrefetches.Store(sizeQueryKey(state.Cluster, commands), sizePrefetch{wait: query, cancel: cancel})
	go query()
}

func readDatabaseSizes(ctx context.Context, db dbclient.Client, commands profiles.Hooks, state regions.ClusterState,
) diskusage.ClusterObservation {
	sizes, err := collector.Collector{Database: db}.ClusterSizes(ctx, commands, state)
	out := diskusage.ClusterObservation{State: state, Disks: sizes.Disks, Members: sizes.Quotas}
	if err != nil {
		out.DatabaseProblem = err.Error()
	}
	return out
}

// queryKubelets queries each node that runs a replica once, and stops after the first permission error.
func (w *Clusters) queryKubelets(ctx context.Context, state regions.ClusterState) map[string]diskusage.KubeletStats {
	if w.skipKubelets {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, kubeletTimeout)
	defer cancel()
	var nodes []string
	for _, pod := range state.Pods {
		if pod.Phase == "Running" && !slices.Contains(nodes, pod.Node) {
			nodes = append(nodes, pod.Node)
		}
	}
	results, now := make([]diskusage.KubeletStats, len(nodes)), w.Now()
	var denied atomic.Bool
	var group errgroup.Group
	group.SetLimit(maxConcurrentKubeletQueries)
	for i, node := range nodes {
		group.Go(func() error {
			key := [2]string{state.Cluster, node}
			stored, _ := w.kubeletCache.Load(key)
			answer, known := stored.(kubeletResponse)
			if !known || now.Sub(answer.at) >= kubeletCacheTTL {
				answer = kubeletResponse{w.queryKubeletVolumeStats(ctx, state, node, &denied), now}
				w.kubeletCache.Store(key, answer)
			}
			results[i] = answer.KubeletStats
			return nil
		})
	}
	_ = group.Wait() // no goroutine returns an error
	out := map[string]diskusage.KubeletStats{}
	for i, node := range nodes {
		out[node] = results[i]
	}
	return out
}

func (w *Clusters) queryKubeletVolumeStats(ctx context.Context, state regions.ClusterState, node string,
	denied *atomic.Bool,
) diskusage.KubeletStats {
	switch {
	case denied.Load():
		return diskusage.KubeletStats{Problem: kube.ErrKubeletsDenied.Error()}
	case slices.ContainsFunc(state.Nodes, func(n regions.NodeState) bool { return n.Name == node && !n.Ready }):
		return diskusage.KubeletStats{Problem: "the node is not ready"}
	}
	c, scope := w.clientAndScope(state.Cluster)
	pvcs, err := c.VolumeUse(ctx, node, scope.Namespace)
	switch {
	case err == nil:
		return diskusage.KubeletStats{PVCs: pvcs}
	case errors.Is(err, kube.ErrKubeletsDenied):
		denied.Store(true)
	case ctx.Err() != nil:
		return diskusage.KubeletStats{Problem: "the kubelet request timed out after " + kubeletTimeout.String()}
	}
	return diskusage.KubeletStats{Problem: err.Error()}
}
