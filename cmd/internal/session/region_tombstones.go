package session

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

// tombstoneTimeout is how long a command waits for a tombstoned cluster that it does not need. Most of them never return.
const tombstoneTimeout = 1500 * time.Millisecond

// tombstoneAccess holds what is needed to reach tombstoned clusters (docs/decisions/membership-and-recovery.md).
type tombstoneAccess struct {
	// keepListed leaves the tombstoned clusters that the topology file lists in the topology.
	keepListed bool
	kubeconfig string
	options    kube.Options
}

// KeepTombstonedClusters makes observations treat a tombstoned cluster that the topology file lists like any other. By default it is taken
// out of the topology, and only appears in [planner.Input.Tombstoned].
func KeepTombstonedClusters(w *Clusters) { w.tombstones.keepListed = true }

// observeListedClusters observes the clusters of the topology file, and returns those that are not tombstoned.
func (w *Clusters) observeListedClusters(ctx context.Context, compare bool) []planner.Observation {
	if !w.removedClusters.rediscover || w.tombstones.keepListed {
		return w.observeClusters(ctx, w.declaredClusterNames(), compare, nil)
	}
	if file := w.PartialInput.FileTopology; file != nil { // the tombstones may have been dropped since
		w.replaceTopology(regions.WithRemovedClusters(regions.WithoutRemovedClusters(file), w.removedClusters.known))
	}
	w.PartialInput.Tombstoned, w.PartialInput.FileTopology = nil, nil
	limited, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stopWaitingSoon := sync.OnceFunc(func() {
		wait := w.stragglers.tombstoneWait()
		time.AfterFunc(wait, func() { cancel(fmt.Errorf("no response within %s", wait)) })
	})
	observed := w.observeClusters(limited, w.declaredClusterNames(), compare, func(done []planner.Observation, pending []string) {
		if areAllTombstoned(pending, done) && len(w.PartialInput.DropTombstones) == 0 {
			stopWaitingSoon()
		}
	})
	observed = w.separateTombstonedClusters(observed)
	if w.PartialInput.FileTopology != nil {
		w.requeryReplicationRules(ctx, observed, compare)
	}
	return observed
}

func (w *Clusters) declaredClusterNames() []string {
	return regions.ClusterNames(regions.WithoutRemovedClusters(w.Topology))
}

// areAllTombstoned reports whether the clusters that have responded list a tombstone for each of the pending ones.
func areAllTombstoned(pending []string, responded []planner.Observation) bool {
	if !slices.ContainsFunc(responded, func(o planner.Observation) bool { return len(o.State.Stored.Tombstones) > 0 }) {
		return false // the usual case, checked after every response
	}
	tombstones := regions.RecordedTombstones(planner.ReachableStates(responded))
	return len(pending) > 0 && len(lists.Filter(pending, tombstones.Has)) == len(pending)
}

// separateTombstonedClusters takes the tombstoned clusters out of the topology, and returns the observations of the others.
func (w *Clusters) separateTombstonedClusters(observed []planner.Observation) []planner.Observation {
	in := planner.SeparateTombstonedClusters(planner.Input{Topology: w.Topology, Observed: observed})
	if w.PartialInput.Tombstoned, w.PartialInput.FileTopology = in.Tombstoned, in.FileTopology; in.FileTopology != nil {
		w.replaceTopology(in.Topology)
	}
	return in.Observed
}

// replaceTopology replaces the deployment instead of modifying it, because other goroutines may still use it.
func (w *Clusters) replaceTopology(t *regions.Topology) {
	if w.waitForBuild != nil {
		w.waitForBuild() // the build writes to the deployment
	}
	d := *w.Deployment
	d.Topology = t
	w.Deployment = &d
}

// requeryReplicationRules discards the cached rules, which may come from the database of a tombstoned cluster.
func (w *Clusters) requeryReplicationRules(ctx context.Context, observed []planner.Observation, compare bool) {
	w.replicationCache.mu.Lock()
	w.replicationCache.rules, w.replicationCache.result, w.replicationCache.queriedAt = nil, evidence.Result{}, time.Time{}
	w.replicationCache.mu.Unlock()
	for _, state := range planner.ReachableStates(observed) {
		if w.shouldQueryVoters(state.Cluster, compare) {
			w.queryReplicationRules(ctx, state)
		}
	}
}

// ExcludeTombstonedClusters takes the tombstoned clusters out of the topology, for commands that do not observe the clusters. It reads
// only the state ConfigMaps, and ignores those that cannot be read within tombstoneTimeout.
func (w *Clusters) ExcludeTombstonedClusters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, tombstoneTimeout)
	defer cancel()
	pending, deployment := w.ClusterNames(), w.Topology.Metadata.Name
	answers := make(chan planner.Observation, len(pending))
	for _, name := range pending {
		c, scope := w.clientAndScope(name)
		go func() {
			record, _ := c.ReadState(ctx, scope.Namespace, deployment) // an empty record has no vote
			answers <- planner.Observation{Cluster: name, State: regions.ClusterState{
				Cluster: name, Namespace: scope.Namespace, UID: record.Clusters[name], Stored: record,
			}}
		}()
	}
	var observed []planner.Observation
	for len(pending) > 0 && !areAllTombstoned(pending, observed) && ctx.Err() == nil {
		select {
		case o := <-answers:
			observed, pending = append(observed, o), lists.Difference(pending, []string{o.Cluster})
		case <-ctx.Done():
		}
	}
	for _, name := range pending {
		observed = append(observed, planner.Observation{Cluster: name, Unreachable: "timed out"})
	}
	w.separateTombstonedClusters(observed)
}

// tombstonedCluster reaches one tombstoned cluster. Its Clusters has no other cluster, and shares nothing mutable with the deployment's.
type tombstonedCluster struct {
	*Clusters
	tombstone regions.Tombstone
}

// connectTombstonedCluster creates a client without contacting the cluster. It prefers the context in the topology file, because the
// recorded one may have been renamed.
func (w *Clusters) connectTombstonedCluster(c planner.TombstonedCluster, options kube.Options) (tombstonedCluster, error) {
	kubeContext := c.Context
	if file := w.PartialInput.FileTopology; file != nil && c.ListedAs != "" && (c.Observed.Unreachable != "" || c.IsReachable()) {
		listed, _ := file.ClusterByName(c.ListedAs)
		kubeContext = listed.Context
	}
	if w.waitForBuild != nil {
		w.waitForBuild() // the build writes to the deployment
	}
	opened, err := kube.Open(w.tombstones.kubeconfig, map[string]string{c.Name: kubeContext}, options)
	if err != nil {
		return tombstonedCluster{}, fmt.Errorf("context %s is missing from the kubeconfig, or is invalid", texts.SafeValue(kubeContext))
	}
	d := *w.Deployment
	return tombstonedCluster{&Clusters{
		Deployment: &d, ByName: opened, Now: w.Now, Log: w.Log, Narration: io.Discard, queryLimiter: w.queryLimiter,
		PartialInput: planner.Input{ReadOnly: w.PartialInput.ReadOnly}, stragglers: w.stragglers.forTombstonedCluster(),
	}, c.Tombstone}, nil
}

// observe first reads the cluster's own state ConfigMap, which describes its StatefulSets. If giveUp is closed before that response,
// the cluster is unreachable: a credential plugin would ignore a cancelled context.
func (c tombstonedCluster) observe(ctx context.Context, giveUp <-chan struct{}) planner.Observation {
	name := c.tombstone.Name
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var record regions.StateConfigMap
	read := make(chan error, 1)
	go func() {
		var err error
		record, err = c.ByName[name].ReadState(ctx, c.tombstone.Namespace, c.Topology.Metadata.Name)
		read <- err
	}()
	select {
	case <-giveUp:
		return planner.Observation{Cluster: name, Unreachable: "no response within " + c.stragglers.tombstoneWait().String()}
	case err := <-read:
		if err != nil {
			return planner.Observation{Cluster: name, Unreachable: kube.WithoutClusterName(err).Error()}
		}
	}
	removed := c.tombstone.AsRemovedCluster(record, load.ParseRecorded)
	c.Topology = regions.WithRemovedClusters(regions.WithoutClusters(c.Topology, c.ClusterNames()), []regions.RemovedCluster{removed})
	scope := c.newRemovedClusterScope(removed.Cluster)
	for _, ref := range record.Inventory {
		if ref.IsBuiltinKind("StatefulSet") && !slices.Contains(scope.Pools, ref.Name) {
			scope.Pools = append(scope.Pools, ref.Name)
		}
	}
	c.Scopes = map[string]kube.Scope{name: scope}
	return c.ObserveCluster(ctx, name, false)
}

// ProbeTombstonedClusters checks in parallel whether the tombstoned clusters are reachable again, and queries the replicas of those that
// are. It returns at once; wait returns the results. A cluster has until then to respond, but at least tombstoneWait. Credential
// plugins cannot read from the terminal.
func (w *Clusters) ProbeTombstonedClusters(ctx context.Context) (wait func() []planner.TombstonedCluster) {
	out, options := slices.Clone(w.PartialInput.Tombstoned), w.tombstones.options
	options.NonInteractive = true
	giveUp, deadline := make(chan struct{}), time.Now().Add(w.stragglers.tombstoneWait())
	var group sync.WaitGroup
	for i, c := range w.PartialInput.Tombstoned {
		if c.ListedAs != "" && !c.IsReachable() {
			continue // it was just read with the other clusters
		}
		client, err := w.connectTombstonedCluster(c, options)
		if err != nil {
			out[i].Observed.Unreachable = err.Error()
			continue
		}
		group.Go(func() {
			if out[i].Observed = client.observe(ctx, giveUp); out[i].IsReachable() {
				out[i].Reports, out[i].HasCAKey = client.queryReplicas(ctx, out[i].Observed), client.hasCAKey(ctx)
			}
		})
	}
	return func() []planner.TombstonedCluster {
		defer time.AfterFunc(time.Until(deadline), func() { close(giveUp) }).Stop()
		group.Wait()
		return out
	}
}

func (c tombstonedCluster) queryReplicas(ctx context.Context, o planner.Observation) []regions.ReplicaReport {
	queries := c.collector()
	queries.Database.Timeout = c.stragglers.queryTimeout(0) // the commands of a report have their own timeouts
	return queries.Collect(ctx, c.PlanInput([]planner.Observation{o}), nil, evidence.Reports).Reports
}

// hasCAKey reads only the Secret's metadata.
func (c tombstonedCluster) hasCAKey(ctx context.Context) *bool {
	if !c.Topology.IssuesCertificates() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, tombstoneTimeout)
	defer cancel()
	name := regions.CASecretName(c.Topology.Metadata.Name)
	found, err := c.ByName[c.tombstone.Name].HasSecret(ctx, kube.Scope{Namespace: name}, name)
	if err != nil {
		return nil
	}
	return &found
}

// observeClustersToCleanUp reads the clusters that --clean-up names, and adds their clients, so that a run can change them.
func (w *Clusters) observeClustersToCleanUp(ctx context.Context) {
	all := slices.Clone(w.PartialInput.Tombstoned)
	clients := make([]tombstonedCluster, len(all))
	var group sync.WaitGroup
	for i, c := range all {
		if !slices.Contains(w.PartialInput.CleanUp, c.Name) || w.PlanInput(nil).HasConflictingTombstones() {
			continue
		}
		var err error
		if clients[i], err = w.connectTombstonedCluster(c, w.tombstones.options); err != nil {
			all[i].Observed = planner.Observation{Cluster: c.Name, Unreachable: err.Error()}
			continue
		}
		group.Go(func() {
			if all[i].Observed = clients[i].observe(ctx, nil); all[i].IsReachable() && !w.PartialInput.ReadOnly {
				all[i].Reports = clients[i].queryReplicas(ctx, all[i].Observed)
			}
		})
	}
	group.Wait()
	w.PartialInput.Tombstoned, w.ByName, w.Scopes = all, maps.Clone(w.ByName), maps.Clone(w.Scopes)
	for i, c := range all {
		if clients[i].Clusters != nil && c.IsReachable() {
			w.ByName[c.Name], w.Scopes[c.Name] = clients[i].clientAndScope(c.Name)
		}
	}
}

// withClustersToCleanUp returns the topology and the observations, extended by the tombstoned clusters that the plan changes.
func (w *Clusters) withClustersToCleanUp(plan *planner.Plan, observed []planner.Observation) (*regions.Topology, []planner.Observation) {
	if len(plan.Refusals) > 0 {
		return w.Topology, observed // those clusters may have no client
	}
	var added []regions.RemovedCluster
	for _, c := range w.PartialInput.ClustersToCleanUp() {
		observed, added = append(slices.Clone(observed), c.Observed), append(added,
			c.AsRemovedCluster(c.Observed.State.Stored, load.ParseRecorded))
	}
	return regions.WithRemovedClusters(w.Topology, added), observed
}
