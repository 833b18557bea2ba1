package regions

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"
)

// Leaver is a cluster that was removed from the topology file, but that a majority of state ConfigMaps still list (decision 32).
type Leaver struct {
	// Cluster has the fields needed to reach the cluster and name its replicas. It has zero replicas, and Leaves is set.
	Cluster Cluster
	Region  string
	UID     string
	// Beside maps the clusters that list it to their UIDs.
	Beside map[string]string
}

// Dropped returns the clusters that a majority of state ConfigMaps list but the topology does not, each with its majority UID, or "" if
// there is none. A state ConfigMap that lists no clusters has no vote, because nothing was applied there yet.
func Dropped(t *Topology, states []ClusterState) map[string]string {
	records, told := 0, map[string][]string{}
	for _, s := range states {
		if len(s.Record.Clusters) > 0 {
			records++
		}
		for name, uid := range s.Record.Clusters {
			told[name] = append(told[name], uid)
		}
	}
	for _, name := range ClusterNames(t) {
		delete(told, name)
	}
	out := map[string]string{}
	for name, uids := range told {
		if 2*len(uids) <= records {
			continue
		}
		out[name] = ""
		if uid, times := commonest(uids, func(a, b string) bool { return a == b }); 2*times > len(uids) {
			out[name] = uid
		}
	}
	return out
}

// Leavers returns the clusters that a plan removes, sorted by name, given the states of the topology's clusters. It omits a cluster if
// the state ConfigMaps disagree about it, or if it was only renamed.
func Leavers(t *Topology, states []ClusterState) []Leaver {
	dropped, read := Dropped(t, states), map[string]*Topology{}
	var out []Leaver
	for _, name := range slices.Sorted(maps.Keys(dropped)) {
		var told []Leaver
		beside := map[string]string{}
		for _, s := range states {
			if s.Record.Clusters[name] != "" {
				told, beside[s.Cluster] = append(told, s.Record.Topologies.lastKnown(name, read)), s.UID
			}
		}
		l, times := commonest(told, func(a, b Leaver) bool { return reflect.DeepEqual(a, b) })
		l.UID, l.Beside = dropped[name], beside
		if 2*times > len(told) && l.Cluster.Leaves && l.UID != "" && !l.renamed(t, states) {
			out = append(out, l)
		}
	}
	return out
}

// lastKnown returns a cluster from the newest recorded topology that has it, or the zero value. cache holds parsed topologies by text.
func (t Topologies) lastKnown(cluster string, read map[string]*Topology) Leaver {
	known, _ := t.open() // ignore corrupt data
	for _, entry := range known.entries {
		text := readTopology(entry).Text
		former, parsed := read[text]
		if !parsed {
			former, _ = Parse([]byte(text), "") // a topology that is no longer valid is still useful
			read[text] = former
		}
		if former == nil {
			continue
		}
		if c, has := former.ClusterByName(cluster); has && allLabels(c.Name, c.Namespace, former.RegionOf(cluster)) {
			return Leaver{Cluster: c.leaving(), Region: former.RegionOf(cluster)}
		}
	}
	return Leaver{}
}

// allLabels reports whether all names are DNS labels, which makes them safe in object names, commands and output.
func allLabels(names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return len(validation.IsDNS1123Label(name)) > 0 })
}

// HadRegion reports whether any recorded topology has the region.
func HadRegion(states []ClusterState, region string) bool {
	return slices.ContainsFunc(states, func(s ClusterState) bool {
		known, _ := s.Record.Topologies.open() // ignore corrupt data
		return slices.ContainsFunc(known.entries, func(entry json.RawMessage) bool {
			former, _ := Parse([]byte(readTopology(entry).Text), "")
			return former != nil && slices.ContainsFunc(former.Spec.Regions, func(r Region) bool { return r.Name == region })
		})
	})
}

func (c Cluster) leaving() Cluster {
	out := Cluster{Name: c.Name, Context: c.Context, Namespace: c.Namespace, Zones: c.Zones, Domain: c.Domain, Leaves: true}
	for pool := range c.Pools {
		if out.Pools == nil {
			out.Pools = map[string]int{}
		}
		out.Pools[pool] = 0
	}
	return out
}

// renamed reports whether a cluster in the topology may be the same namespace of the same Kubernetes cluster.
func (l Leaver) renamed(t *Topology, states []ClusterState) bool {
	return slices.ContainsFunc(t.OrderedClusters(), func(c Cluster) bool {
		same := func(s ClusterState) bool { return s.Cluster == c.Name && s.UID == l.UID }
		return c.Namespace == l.Cluster.Namespace && (c.Context == l.Cluster.Context || slices.ContainsFunc(states, same))
	})
}

// Disowns returns why the objects behind the cluster's context must not be touched, or "". The other clusters only provide its location;
// its own state must prove that it belongs to the deployment.
func (l Leaver) Disowns(state ClusterState) string {
	if state.UID != l.UID {
		return fmt.Sprintf("context %q points to a different cluster (UID %s; the recorded UID is %s)", InLine(l.Cluster.Context),
			InLine(state.UID), InLine(l.UID))
	}
	if state.Empty() {
		return ""
	}
	for name, uid := range l.Beside {
		if told := state.Record.Clusters[name]; state.Record.Clusters[state.Cluster] == l.UID && told == uid && told != "" {
			return ""
		}
	}
	return fmt.Sprintf("namespace %s has no state ConfigMap for this database, so quorate cannot confirm that the objects in the "+
		"namespace belong to this database", InLine(l.Cluster.Namespace))
}

// Widened returns the topology with these clusters appended to their regions.
func Widened(t *Topology, leavers []Leaver) *Topology {
	if len(leavers) == 0 {
		return t
	}
	out := *t
	out.Spec.Regions = slices.Clone(t.Spec.Regions)
	for _, l := range leavers {
		at := slices.IndexFunc(out.Spec.Regions, func(r Region) bool { return r.Name == l.Region })
		if at < 0 {
			at, out.Spec.Regions = len(out.Spec.Regions), append(out.Spec.Regions, Region{Name: l.Region})
		}
		region := &out.Spec.Regions[at]
		region.Clusters = append(slices.Clone(region.Clusters), l.Cluster)
	}
	return &out
}

// Staying returns the topology as its file declares it.
func Staying(t *Topology) *Topology { return Narrowed(t, func(Cluster) bool { return true }) }

// Narrowed returns the topology without the clusters being removed that match shouldDrop, or t itself if none does.
func Narrowed(t *Topology, goes func(Cluster) bool) *Topology {
	drops := func(c Cluster) bool { return c.Leaves && goes(c) }
	if !slices.ContainsFunc(t.Spec.Regions, func(r Region) bool { return slices.ContainsFunc(r.Clusters, drops) }) {
		return t
	}
	out := *t
	out.Spec.Regions = nil
	for _, region := range t.Spec.Regions {
		if region.Clusters = slices.DeleteFunc(slices.Clone(region.Clusters), drops); len(region.Clusters) > 0 {
			out.Spec.Regions = append(out.Spec.Regions, region)
		}
	}
	return &out
}

// LeavingClusters returns the clusters that have Leaves set, in topology order.
func LeavingClusters(t *Topology) []Cluster {
	var out []Cluster
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			if c.Leaves {
				out = append(out, c)
			}
		}
	}
	return out
}

// Leaves reports whether a cluster is in the topology only until its removal is complete.
func Leaves(t *Topology, cluster string) bool {
	c, _ := t.ClusterByName(cluster)
	return c.Leaves
}

// lingering returns the voters that the database still lists in a cluster that is being removed and was not observed.
func lingering(region string, c Cluster, states []ClusterState) []Replica {
	at := slices.IndexFunc(states, func(s ClusterState) bool { return s.Members != nil })
	if !c.Leaves || at < 0 {
		return nil
	}
	var out []Replica
	for _, m := range states[at].Members {
		if r := (Replica{ID: m.Replica, Region: region}); m.Replica.Cluster == c.Name && !m.Gone && !m.Learner && !slices.Contains(out, r) {
			out = append(out, r)
		}
	}
	return out
}

// Forget deletes a cluster's entries, so that a later cluster with its name counts as new.
func (r *Record) Forget(cluster string) {
	r.Clusters, r.Evacuations, r.Rebuilt = lacking(r.Clusters, cluster), lacking(r.Evacuations, cluster), lacking(r.Rebuilt, cluster)
}

func lacking[V any](all map[string]V, key string) map[string]V {
	out := maps.Clone(all)
	delete(out, key)
	return out
}
