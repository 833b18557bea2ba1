package regions

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/internal/texts"
)

// RemovedCluster is a cluster that was removed from the topology file, but that a majority of state ConfigMaps still list
// (docs/decisions/membership-and-recovery.md).
type RemovedCluster struct {
	// Cluster has the fields needed to reach the cluster and name its replicas. It has zero replicas, and IsBeingRemoved is set.
	Cluster Cluster
	Region  string
	UID     string
	// ListedBy maps the clusters that list it to their UIDs.
	ListedBy map[string]string
}

// ClustersMissingFromTopology returns the clusters that a majority of state ConfigMaps list but the topology does not, each with its
// majority UID, or "" if there is none. A state ConfigMap that lists no clusters has no vote, because nothing was applied there yet.
func ClustersMissingFromTopology(t *Topology, states []ClusterState) map[string]string {
	records, uidsByName := 0, map[string][]string{}
	for _, s := range states {
		if c, _ := t.ClusterByName(s.Cluster); c.HasOnlyReadReplicas() { // it may have missed a removal
			continue
		}
		if len(s.Stored.Clusters) > 0 {
			records++
		}
		for name, uid := range s.Stored.Clusters {
			uidsByName[name] = append(uidsByName[name], uid)
		}
	}
	for _, name := range ClusterNames(t) {
		delete(uidsByName, name)
	}
	out := map[string]string{}
	for name, uids := range uidsByName {
		if 2*len(uids) <= records {
			continue
		}
		out[name] = ""
		if uid, times := mostCommon(uids, func(a, b string) bool { return a == b }); 2*times > len(uids) {
			out[name] = uid
		}
	}
	return out
}

// ClustersToRemove returns the clusters that a plan removes, sorted by name, given the states of the topology's clusters. It omits a
// cluster if the state ConfigMaps disagree about it, or if it was only renamed.
func ClustersToRemove(t *Topology, states []ClusterState, parse ParseFunc) []RemovedCluster {
	dropped, cache := ClustersMissingFromTopology(t, states), map[string]*Topology{}
	var out []RemovedCluster
	for _, name := range slices.Sorted(maps.Keys(dropped)) {
		var candidates []RemovedCluster
		peers := map[string]string{}
		for _, s := range states {
			if s.Stored.Clusters[name] != "" {
				candidates, peers[s.Cluster] = append(candidates, s.Stored.Topologies.lastKnownCluster(name, cache, parse)), s.UID
			}
		}
		l, times := mostCommon(candidates, func(a, b RemovedCluster) bool { return reflect.DeepEqual(a, b) })
		l.UID, l.ListedBy = dropped[name], peers
		if 2*times > len(candidates) && l.Cluster.IsBeingRemoved && l.UID != "" && !l.wasRenamed(t, states) {
			out = append(out, l)
		}
	}
	return out
}

// lastKnownCluster returns a cluster from the newest recorded topology that has it, or the zero value. cache holds parsed topologies by
// text.
func (t TopologyHistory) lastKnownCluster(cluster string, cache map[string]*Topology, parse ParseFunc) RemovedCluster {
	known, _ := t.decompress() // ignore corrupt data
	for _, entry := range known.entries {
		text := decodeTopologyEntry(entry).Text
		previous, parsed := cache[text]
		if !parsed {
			previous = parse(text)
			cache[text] = previous
		}
		if previous == nil {
			continue
		}
		if c, has := previous.ClusterByName(cluster); has && areDNSLabels(c.Name, c.Namespace, previous.RegionOf(cluster)) {
			return RemovedCluster{Cluster: c.markedForRemoval(), Region: previous.RegionOf(cluster)}
		}
	}
	return RemovedCluster{}
}

// areDNSLabels reports whether all names are DNS labels, which makes them safe in object names, commands and output.
func areDNSLabels(names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return len(validation.IsDNS1123Label(name)) > 0 })
}

// WasRegionRecorded reports whether any recorded topology has the region.
func WasRegionRecorded(states []ClusterState, region string, parse ParseFunc) bool {
	return slices.ContainsFunc(states, func(s ClusterState) bool {
		known, _ := s.Stored.Topologies.decompress() // ignore corrupt data
		return slices.ContainsFunc(known.entries, func(entry json.RawMessage) bool {
			previous := parse(decodeTopologyEntry(entry).Text)
			return previous != nil && slices.ContainsFunc(previous.Spec.Regions, func(r Region) bool { return r.Name == region })
		})
	})
}

// WasClusterRecorded reports whether any recorded topology or removal has the cluster.
func WasClusterRecorded(states []ClusterState, cluster string, parse ParseFunc) bool {
	cache := map[string]*Topology{}
	return slices.ContainsFunc(states, func(s ClusterState) bool {
		return slices.ContainsFunc(s.Stored.Removed, func(r ClusterRemovalRecord) bool { return r.Name == cluster }) ||
			s.Stored.Topologies.lastKnownCluster(cluster, cache, parse).Cluster.IsBeingRemoved
	})
}

func (c Cluster) markedForRemoval() Cluster {
	out := Cluster{Name: c.Name, Context: c.Context, Namespace: c.Namespace, Zones: c.Zones, Domain: c.Domain, IsBeingRemoved: true}
	out.ReplicaIDBase, out.ReplicaIDBases = c.ReplicaIDBase, c.ReplicaIDBases // for {id} in the commands that drain its members
	for pool := range c.Pools {
		if out.Pools == nil {
			out.Pools = map[string]int{}
		}
		out.Pools[pool] = 0
	}
	return out
}

// wasRenamed reports whether a cluster in the topology may be the same namespace of the same Kubernetes cluster.
func (l RemovedCluster) wasRenamed(t *Topology, states []ClusterState) bool {
	return slices.ContainsFunc(t.OrderedClusters(), func(c Cluster) bool {
		same := func(s ClusterState) bool { return s.Cluster == c.Name && s.UID == l.UID }
		return c.Namespace == l.Cluster.Namespace && (c.Context == l.Cluster.Context || slices.ContainsFunc(states, same))
	})
}

// OwnershipProblem returns why the objects behind the cluster's context must not be touched, or "". The other clusters only provide its
// location; its own state must prove that it belongs to the deployment.
func (l RemovedCluster) OwnershipProblem(state ClusterState) string {
	if state.UID != l.UID {
		return fmt.Sprintf("context %q points to a different cluster (UID %s; the recorded UID is %s)", texts.SafeValue(l.Cluster.Context),
			texts.SafeValue(state.UID), texts.SafeValue(l.UID))
	}
	if state.IsEmpty() {
		return ""
	}
	for name, uid := range l.ListedBy {
		tombstone, _ := state.Stored.Tombstones.Find(ClusterState{Cluster: name}) // in a split brain, this side may have removed the other
		recorded := cmp.Or(state.Stored.Clusters[name], tombstone.UID)
		if state.Stored.Clusters[state.Cluster] == l.UID && recorded == uid && recorded != "" {
			return ""
		}
	}
	return fmt.Sprintf("namespace %s has no state ConfigMap for this database, so quorate cannot confirm that the objects in the "+
		"namespace belong to this database", texts.SafeValue(l.Cluster.Namespace))
}

// WithRemovedClusters returns the topology with these clusters appended to their regions.
func WithRemovedClusters(t *Topology, removed []RemovedCluster) *Topology {
	if len(removed) == 0 {
		return t
	}
	out := *t
	out.Spec.Regions = slices.Clone(t.Spec.Regions)
	for _, l := range removed {
		at := slices.IndexFunc(out.Spec.Regions, func(r Region) bool { return r.Name == l.Region })
		if at < 0 {
			at, out.Spec.Regions = len(out.Spec.Regions), append(out.Spec.Regions, Region{Name: l.Region})
		}
		region := &out.Spec.Regions[at]
		region.Clusters = append(slices.Clone(region.Clusters), l.Cluster)
	}
	return &out
}

// WithoutRemovedClusters returns the topology as its file declares it.
func WithoutRemovedClusters(t *Topology) *Topology {
	return WithoutRemovedClustersFunc(t, func(Cluster) bool { return true })
}

// WithoutRemovedClustersFunc returns the topology without the clusters being removed that match shouldDrop, or t itself if none does.
func WithoutRemovedClustersFunc(t *Topology, shouldDrop func(Cluster) bool) *Topology {
	return withoutClustersFunc(t, func(c Cluster) bool { return c.IsBeingRemoved && shouldDrop(c) })
}

// WithoutClusters returns the topology without the named clusters, and without the regions that have no other cluster.
func WithoutClusters(t *Topology, names []string) *Topology {
	return withoutClustersFunc(t, func(c Cluster) bool { return slices.Contains(names, c.Name) })
}

func withoutClustersFunc(t *Topology, drops func(Cluster) bool) *Topology {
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

// ClustersBeingRemoved returns the clusters that have IsBeingRemoved set, in topology order.
func ClustersBeingRemoved(t *Topology) []Cluster {
	var out []Cluster
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			if c.IsBeingRemoved {
				out = append(out, c)
			}
		}
	}
	return out
}

// IsClusterBeingRemoved reports whether a cluster is in the topology only until its removal is complete.
func IsClusterBeingRemoved(t *Topology, cluster string) bool {
	c, _ := t.ClusterByName(cluster)
	return c.IsBeingRemoved
}

// remainingVoters returns the voters that the database still lists in a cluster that is being removed and was not observed.
func remainingVoters(region string, c Cluster, states []ClusterState) []Replica {
	at := slices.IndexFunc(states, func(s ClusterState) bool { return s.Members != nil })
	if !c.IsBeingRemoved || at < 0 {
		return nil
	}
	var out []Replica
	for _, m := range states[at].Members {
		if r := (Replica{ID: m.Replica, Region: region}); m.Replica.Cluster == c.Name && !m.Removed && !m.Learner &&
			!slices.Contains(out, r) {
			out = append(out, r)
		}
	}
	return out
}

// ForgetCluster deletes a cluster's entries, so that a later cluster with its name counts as new.
func (r *StateConfigMap) ForgetCluster(cluster string) {
	r.Clusters, r.Evacuations, r.Rebuilt = withoutKey(r.Clusters, cluster), withoutKey(r.Evacuations, cluster), withoutKey(r.Rebuilt,
		cluster)
}

func withoutKey[V any](all map[string]V, key string) map[string]V {
	out := maps.Clone(all)
	delete(out, key)
	return out
}
