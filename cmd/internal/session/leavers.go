package session

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// leavers holds the clusters that the state ConfigMaps list but the topology file does not. They remain part of the topology until their
// removal finishes (decision 32).
type leavers struct {
	// sought makes each observation recompute the set.
	sought bool
	known  []regions.Leaver
	// reach adds a cluster's client and scope. It records an unusable context in connectErrors.
	reach    func(regions.Leaver) error
	unopened map[string]error
}

// SeeLeavers makes observations include the clusters that are being removed. [Session.Look] enables this itself.
func SeeLeavers(w *Clusters) { w.leavers.sought = true }

// AsWritten limits observations to the clusters in the topology file.
func AsWritten(w *Clusters) { w.leavers.sought = false }

// hold keeps the topology unchanged until the returned function is called, so that observing is safe during a run.
func (l *leavers) hold() (end func()) {
	sought := l.sought
	l.sought = false
	return func() { l.sought = sought }
}

// disowns explains why the observation of a removed cluster is unusable: its context is invalid or points to a different cluster.
// Otherwise it returns "".
func (l *leavers) disowns(o planner.Observation) string {
	at := slices.IndexFunc(l.known, func(k regions.Leaver) bool { return k.Cluster.Name == o.Cluster })
	switch {
	case at < 0:
		return ""
	case l.unopened[o.Cluster] != nil:
		return l.unopened[o.Cluster].Error()
	case o.Unreachable != "":
		return ""
	}
	return l.known[at].Disowns(o.State)
}

// observeLeavers adds the clusters that are being removed to the observations of the remaining ones, in topology order.
func (w *Clusters) observeLeavers(ctx context.Context, staying []planner.Observation) ([]planner.Observation, error) {
	if w.leavers.sought {
		if err := w.widen(regions.Leavers(regions.Staying(w.Topology), planner.States(staying))); err != nil {
			return nil, err
		}
	}
	var names []string
	for _, l := range w.leavers.known {
		names = append(names, l.Cluster.Name)
	}
	if len(names) == 0 {
		return staying, nil
	}
	seen := w.observeEach(ctx, names, false) // they have no overlay to diff
	if w.leavers.sought {
		w.noteServices(seen)
	}
	order, out := w.Names(), slices.Concat(staying, seen)
	slices.SortFunc(out, func(a, b planner.Observation) int {
		return slices.Index(order, a.Cluster) - slices.Index(order, b.Cluster)
	})
	return out, nil
}

// widen replaces the deployment instead of modifying it, because other goroutines may still use it.
func (w *Clusters) widen(found []regions.Leaver) error {
	for i, l := range found {
		found[i].Cluster.Context = cmp.Or(w.contexts[l.Cluster.Name], l.Cluster.Context)
	}
	if reflect.DeepEqual(found, w.leavers.known) {
		return nil
	}
	if w.built != nil {
		w.built() // the build writes to the deployment
	}
	w.ByName, w.Scopes = maps.Clone(w.ByName), maps.Clone(w.Scopes)
	for _, l := range w.leavers.known {
		delete(w.ByName, l.Cluster.Name)
		delete(w.Scopes, l.Cluster.Name)
	}
	w.Deployment, w.leavers.known, w.leavers.unopened = w.Deployment.with(found), found, map[string]error{}
	for _, l := range found {
		if err := w.leavers.reach(l); err != nil {
			return err
		}
	}
	return nil
}

// noteServices takes the governing Services from the live StatefulSets, because removed clusters have no overlay.
func (w *Clusters) noteServices(seen []planner.Observation) {
	services := map[string]map[string]string{}
	for _, o := range seen {
		services[o.Cluster] = w.likelyServices(o.Cluster)
		for _, set := range o.State.StatefulSets {
			services[o.Cluster][set.Name] = cmp.Or(set.Service, services[o.Cluster][set.Name])
		}
	}
	w.Deployment = w.Deployment.with(w.leavers.known)
	w.services = services
}

// likelyServices assumes that a removed cluster's pools use the same Services as those of the other clusters.
func (w *Clusters) likelyServices(cluster string) map[string]string {
	others := map[string]string{}
	for _, name := range regions.ClusterNames(regions.Staying(w.Topology)) {
		maps.Copy(others, w.Services(name))
	}
	out := map[string]string{}
	c, _ := w.Topology.ClusterByName(cluster)
	for _, pool := range w.Topology.Pools(c) {
		out[pool.Name] = cmp.Or(others[pool.Name], w.Topology.Metadata.Name)
	}
	return out
}

// with returns the deployment with the file's clusters plus the given ones.
func (d *Deployment) with(leaving []regions.Leaver) *Deployment {
	if len(leaving) == 0 && len(regions.LeavingClusters(d.Topology)) == 0 {
		return d
	}
	out := *d
	out.Topology, out.services = regions.Widened(regions.Staying(d.Topology), leaving), nil
	return &out
}

// scopeOfLeaver excludes Secrets, because nothing is issued in a removed cluster.
func (w *Clusters) scopeOfLeaver(c regions.Cluster) kube.Scope {
	scope := scopeOf(w.Deployment, c, w.Given.ReadOnly)
	if w.Topology.NameServerInCluster() != nil {
		scope.Authority = &kube.NameServerScope{Now: w.Now, Published: true}
	}
	return scope
}
