package terraform

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// Identity is what Terraform's state knows about its deployment.
type Identity struct {
	Name, Namespace string
	// Clusters are where to start looking for the deployment. Regions may have been added or removed since.
	Clusters map[string]Location
	// StatefulSets are the names by which to find a deployment that has lost its state ConfigMaps.
	StatefulSets []string
}

// Location is the place of a deployment in one cluster.
type Location struct {
	Context   string `json:"context"`
	Namespace string `json:"namespace"`
}

// IsComplete reports whether all fields are set. An empty context would select the kubeconfig's current one.
func (id Identity) IsComplete() bool {
	for _, at := range id.Clusters {
		if at.Context == "" || at.Namespace == "" {
			return false
		}
	}
	return id.Name != "" && id.Namespace != "" && len(id.Clusters) > 0
}

// Matches reports whether a topology describes a deployment with this name and namespace.
func (id Identity) Matches(t *regions.Topology) bool {
	return t != nil && t.Metadata.Name == id.Name && t.Spec.Namespace == id.Namespace
}

// Locations returns the place of the deployment in each of the topology's clusters.
func Locations(t *regions.Topology) map[string]Location {
	out := map[string]Location{}
	for _, c := range t.OrderedClusters() {
		out[c.Name] = Location{c.Context, c.Namespace}
	}
	return out
}

// SharesLocation reports whether one of the topology's clusters is at one of the locations.
func SharesLocation(t *regions.Topology, locations map[string]Location) bool {
	known := slices.Collect(maps.Values(locations))
	for _, at := range Locations(t) {
		if slices.Contains(known, at) {
			return true
		}
	}
	return false
}

// memberStates returns the states of the clusters in which the deployment was applied, and that were not removed since.
func memberStates(states []regions.ClusterState) []regions.ClusterState {
	return lists.Filter(regions.RecordedTombstones(states).RemainingClusters(states), func(s regions.ClusterState) bool {
		return len(s.Stored.Clusters) > 0
	})
}

// RecordedTopology returns the newest topology that a majority of the members has recorded, or nil. It lacks the tombstoned clusters, and
// includes those whose removal is unfinished. The contexts in Terraform's state take precedence, because renaming one causes no run.
func (id Identity) RecordedTopology(states []regions.ClusterState) *regions.Topology {
	members := memberStates(states)
	t, _ := load.Parse([]byte(newestAgreedText(members)), "") // it need not be valid: its Secret values are redacted
	if !id.Matches(t) {
		return nil
	}
	t = regions.WithRemovedClusters(t, regions.ClustersToRemove(t, members, load.ParseRecorded))
	for _, region := range t.Spec.Regions {
		for i := range region.Clusters {
			c := &region.Clusters[i]
			if c.IsBeingRemoved = false; id.Clusters[c.Name].Context != "" {
				c.Context = id.Clusters[c.Name].Context
			}
		}
	}
	return regions.WithoutClusters(t, lists.Map(regions.RecordedTombstones(states), func(t regions.Tombstone) string { return t.Name }))
}

// newestAgreedText returns the text that is the first to reach a majority when all histories are read from their newest entries.
func newestAgreedText(members []regions.ClusterState) string {
	histories := lists.Map(members, func(s regions.ClusterState) []string { return s.Stored.Topologies.Texts() })
	votes := map[string]int{}
	for depth := 0; slices.ContainsFunc(histories, func(h []string) bool { return depth < len(h) }); depth++ {
		for _, h := range histories {
			if depth >= len(h) || slices.Index(h, h[depth]) < depth {
				continue
			}
			if votes[h[depth]]++; 2*votes[h[depth]] > len(members) {
				return h[depth]
			}
		}
	}
	return ""
}
