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

// leavers are the clusters that the records know and the file lacks. The topology has them until they have left (decision 32).
type leavers struct {
	// sought: each look finds out anew which they are. Otherwise they stay those that they were.
	sought bool
	known  []regions.Leaver
	// reach adds a cluster's client and scope, and why it has no context, if it has none.
	reach    func(regions.Leaver) error
	unopened map[string]error
}

// SeeLeavers makes each look find the clusters that leave, too. Session.Look does so by itself.
func SeeLeavers(w *Clusters) { w.leavers.sought = true }

// AsWritten makes a look reach no cluster but those that the file names.
func AsWritten(w *Clusters) { w.leavers.sought = false }

// hold keeps the topology as it is until the returned function is called, for those who look while others work with it.
func (l *leavers) hold() (end func()) {
	sought := l.sought
	l.sought = false
	return func() { l.sought = sought }
}

// disowns says why nothing is known of a leaving cluster although its context may answer; empty: it is the one on record.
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
	seen := w.observeEach(ctx, names, false) // they have no overlay to compare
	if w.leavers.sought {
		w.noteServices(seen)
	}
	order, out := w.Names(), slices.Concat(staying, seen)
	slices.SortFunc(out, func(a, b planner.Observation) int {
		return slices.Index(order, a.Cluster) - slices.Index(order, b.Cluster)
	})
	return out, nil
}

// widen makes these the clusters that leave. Others may still work with the deployment as it was, so that is replaced, not changed.
func (w *Clusters) widen(found []regions.Leaver) error {
	for i, l := range found {
		found[i].Cluster.Context = cmp.Or(w.contexts[l.Cluster.Name], l.Cluster.Context)
	}
	if reflect.DeepEqual(found, w.leavers.known) {
		return nil
	}
	if w.built != nil {
		w.built() // it writes into the deployment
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

// noteServices notes the governing Services of the leaving clusters' StatefulSets, which no overlay tells.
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

// likelyServices returns the governing Services that the pools of a leaving cluster have, if they are like those of the others.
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

// with returns the deployment of the file, with these clusters beside those that the file has.
func (d *Deployment) with(leaving []regions.Leaver) *Deployment {
	if len(leaving) == 0 && len(regions.LeavingClusters(d.Topology)) == 0 {
		return d
	}
	out := *d
	out.Topology, out.services = regions.Widened(regions.Staying(d.Topology), leaving), nil
	return &out
}

// scopeOfLeaver returns the scope of a leaving cluster. Its Secrets are not read: nothing is issued there any more.
func (w *Clusters) scopeOfLeaver(c regions.Cluster) kube.Scope {
	scope := scopeOf(w.Deployment, c, w.Given.ReadOnly)
	if w.Topology.NameServerInCluster() != nil {
		scope.Authority = &kube.NameServerScope{Now: w.Now, Published: true}
	}
	return scope
}
