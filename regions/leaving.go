package regions

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"
)

// Leaver is a cluster that most records know and the topology lacks (decision 32).
type Leaver struct {
	// Cluster has what it takes to reach it and to name its replicas. It wants none, and has Leaves set.
	Cluster Cluster
	Region  string
	UID     string
	// Beside has the UIDs of the clusters that know it, by name.
	Beside map[string]string
}

// Dropped returns the clusters that the topology lacks although most records know them, each with the UID that most of these have. The UID
// is empty if they do not agree. A record that names no cluster at all has no say: no run has applied anything there yet.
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

// Leavers returns the clusters that a plan for the topology takes out, by name. The states are those of the topology's clusters. A dropped
// cluster is not among them if the records do not agree on what it was, or if the topology has it under another name.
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

// lastKnown returns a cluster as the newest topology that has it describes it; zero if none has it. read keeps what was parsed, by text.
func (t Topologies) lastKnown(cluster string, read map[string]*Topology) Leaver {
	known, _ := t.open() // what is damaged says nothing
	for _, entry := range known.entries {
		text := readTopology(entry).Text
		former, parsed := read[text]
		if !parsed {
			former, _ = Parse([]byte(text), "") // one that is no longer valid tells as much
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

// allLabels reports whether names are DNS labels, as in a valid topology: they become parts of names, commands and lines.
func allLabels(names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return len(validation.IsDNS1123Label(name)) > 0 })
}

// HadRegion reports whether a topology on record has a region.
func HadRegion(states []ClusterState, region string) bool {
	return slices.ContainsFunc(states, func(s ClusterState) bool {
		known, _ := s.Record.Topologies.open() // what is damaged says nothing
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

// renamed reports whether a cluster of the topology is the same namespace of the same Kubernetes cluster, or may be.
func (l Leaver) renamed(t *Topology, states []ClusterState) bool {
	return slices.ContainsFunc(t.OrderedClusters(), func(c Cluster) bool {
		same := func(s ClusterState) bool { return s.Cluster == c.Name && s.UID == l.UID }
		return c.Namespace == l.Cluster.Namespace && (c.Context == l.Cluster.Context || slices.ContainsFunc(states, same))
	})
}

// Disowns says why what answers at the cluster's context must not be touched; empty: it may. The other clusters only say where to look.
// That something there belongs to the deployment is for the cluster itself to say.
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

// Widened returns the topology with these clusters in it, after the others of their regions.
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

// Staying returns the topology as its file has it, without the clusters that leave.
func Staying(t *Topology) *Topology { return Narrowed(t, func(Cluster) bool { return true }) }

// Narrowed returns the topology without those of the leaving clusters for which goes is true. It is the same topology if there are none.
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

// LeavingClusters returns the clusters of the topology that leave, in its order.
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

// Leaves reports whether the topology has a cluster only until it has left.
func Leaves(t *Topology, cluster string) bool {
	c, _ := t.ClusterByName(cluster)
	return c.Leaves
}

// lingering returns the members that the database lists in a leaving cluster of which nothing is seen.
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

// Forget takes a cluster off the record, so that one which gets its name later is a new one.
func (r *Record) Forget(cluster string) {
	r.Clusters, r.Evacuations, r.Rebuilt = lacking(r.Clusters, cluster), lacking(r.Evacuations, cluster), lacking(r.Rebuilt, cluster)
}

func lacking[V any](all map[string]V, key string) map[string]V {
	out := maps.Clone(all)
	delete(out, key)
	return out
}
