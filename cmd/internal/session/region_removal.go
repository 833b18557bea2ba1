package session

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

// removedClusterSet holds the clusters that the state ConfigMaps list but the topology file does not. They remain part of the topology
// until their removal finishes (docs/decisions/membership-and-recovery.md).
type removedClusterSet struct {
	// rediscover makes each observation recompute the set.
	rediscover bool
	known      []regions.RemovedCluster
	// connect adds a cluster's client and scope. It records an unusable context in connectErrors.
	connect       func(regions.RemovedCluster) error
	connectErrors map[string]error
}

// IncludeRemovedClusters makes observations include the clusters that are being removed. [Session.LoadAndObserve] enables this itself.
func IncludeRemovedClusters(w *Clusters) { w.removedClusters.rediscover = true }

// IgnoreRemovedClusters limits observations to the clusters in the topology file.
func IgnoreRemovedClusters(w *Clusters) { w.removedClusters.rediscover = false }

// freeze keeps the topology unchanged until the returned function is called, so that observing is safe during a run.
func (l *removedClusterSet) freeze() (unfreeze func()) {
	previous := l.rediscover
	l.rediscover = false
	return func() { l.rediscover = previous }
}

// describeIdentityProblem explains why the observation of a removed cluster is unusable: its context is invalid or points to a different
// cluster. Otherwise it returns "".
func (l *removedClusterSet) describeIdentityProblem(o planner.Observation) string {
	at := slices.IndexFunc(l.known, func(k regions.RemovedCluster) bool { return k.Cluster.Name == o.Cluster })
	switch {
	case at < 0:
		return ""
	case l.connectErrors[o.Cluster] != nil:
		return l.connectErrors[o.Cluster].Error()
	case o.Unreachable != "":
		return ""
	}
	return l.known[at].OwnershipProblem(o.State)
}

// observeRemovedClusters adds the clusters that are being removed to the observations of the remaining ones, in topology order.
func (w *Clusters) observeRemovedClusters(ctx context.Context, remaining []planner.Observation) ([]planner.Observation, error) {
	if w.removedClusters.rediscover {
		file := regions.WithoutRemovedClusters(cmp.Or(w.PartialInput.FileTopology, w.Topology))
		voters := planner.SeparateTombstonedClusters(planner.Input{Topology: w.Topology, Observed: remaining}).Observed
		if err := w.setRemovedClusters(regions.ClustersToRemove(file, planner.ReachableStates(voters), load.ParseRecorded)); err != nil {
			return nil, err
		}
	}
	names := lists.Map(w.removedClusters.known, func(l regions.RemovedCluster) string { return l.Cluster.Name })
	if len(names) == 0 {
		return remaining, nil
	}
	seen := w.observeClusters(ctx, names, false, nil) // they have no overlay to diff
	if w.removedClusters.rediscover {
		w.recordGoverningServices(seen)
	}
	order, out := w.ClusterNames(), slices.Concat(remaining, seen)
	slices.SortFunc(out, func(a, b planner.Observation) int {
		return slices.Index(order, a.Cluster) - slices.Index(order, b.Cluster)
	})
	return out, nil
}

// setRemovedClusters replaces the deployment instead of modifying it, because other goroutines may still use it.
func (w *Clusters) setRemovedClusters(found []regions.RemovedCluster) error {
	for i, l := range found {
		found[i].Cluster.Context = cmp.Or(w.contextOverrides[l.Cluster.Name], l.Cluster.Context)
	}
	if reflect.DeepEqual(found, w.removedClusters.known) {
		return nil
	}
	if w.waitForBuild != nil {
		w.waitForBuild() // the build writes to the deployment
	}
	w.ByName, w.Scopes = maps.Clone(w.ByName), maps.Clone(w.Scopes)
	for _, l := range w.removedClusters.known {
		delete(w.ByName, l.Cluster.Name)
		delete(w.Scopes, l.Cluster.Name)
	}
	w.Deployment, w.removedClusters.known, w.removedClusters.connectErrors = w.Deployment.withRemovedClusters(found), found,
		map[string]error{}
	for _, l := range found {
		if err := w.removedClusters.connect(l); err != nil {
			return err
		}
	}
	return nil
}

// recordGoverningServices takes the governing Services from the live StatefulSets, because removed clusters have no overlay.
func (w *Clusters) recordGoverningServices(seen []planner.Observation) {
	services := map[string]map[string]string{}
	for _, o := range seen {
		services[o.Cluster] = w.guessGoverningServices(o.Cluster)
		for _, set := range o.State.StatefulSets {
			services[o.Cluster][set.Name] = cmp.Or(set.Service, services[o.Cluster][set.Name])
		}
	}
	w.Deployment = w.Deployment.withRemovedClusters(w.removedClusters.known)
	w.removedClusterServices = services
}

// guessGoverningServices assumes that a removed cluster's pools use the same Services as those of the other clusters.
func (w *Clusters) guessGoverningServices(cluster string) map[string]string {
	others := map[string]string{}
	for _, name := range regions.ClusterNames(regions.WithoutRemovedClusters(w.Topology)) {
		maps.Copy(others, w.GoverningServices(name))
	}
	out := map[string]string{}
	c, _ := w.Topology.ClusterByName(cluster)
	for _, pool := range w.Topology.Pools(c) {
		out[pool.Name] = cmp.Or(others[pool.Name], w.Topology.Metadata.Name)
	}
	return out
}

// withRemovedClusters returns the deployment with the file's clusters plus the given ones.
func (d *Deployment) withRemovedClusters(removed []regions.RemovedCluster) *Deployment {
	if len(removed) == 0 && len(regions.ClustersBeingRemoved(d.Topology)) == 0 {
		return d
	}
	out := *d
	out.Topology, out.removedClusterServices = regions.WithRemovedClusters(regions.WithoutRemovedClusters(d.Topology), removed), nil
	return &out
}

// newRemovedClusterScope excludes Secrets, because nothing is issued in a removed cluster.
func (w *Clusters) newRemovedClusterScope(c regions.Cluster) kube.Scope {
	scope := newClusterScope(w.Deployment, c, w.PartialInput.ReadOnly)
	if w.Topology.InClusterDNSServer() != nil {
		scope.DNSServer = &kube.DNSServerScope{Now: w.Now, Published: true}
	}
	return scope
}
