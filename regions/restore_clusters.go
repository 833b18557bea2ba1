package regions

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/lists"
)

// RemainingTopology returns the topology without the lost clusters. If there are any, it has no survival goal, which the rest may not meet.
func RemainingTopology(t *Topology, isLost func(cluster, region string) bool) *Topology {
	out := *t
	out.Spec.Regions = nil
	for _, region := range t.Spec.Regions {
		region.Clusters = lists.Filter(region.Clusters, func(c Cluster) bool { return !isLost(c.Name, region.Name) })
		if len(region.Clusters) > 0 {
			out.Spec.Regions = append(out.Spec.Regions, region)
		}
	}
	if len(out.OrderedClusters()) == len(t.OrderedClusters()) {
		return t
	}
	fitSettingsToLayout(&out)
	return &out
}

// fitSettingsToLayout keeps a topology valid after clusters were taken out of it, because the in-cluster DNS servers parse it.
func fitSettingsToLayout(t *Topology) {
	pools := t.PoolNames()
	t.Spec.NonVotingPools = slices.DeleteFunc(slices.Clone(t.Spec.NonVotingPools), func(p string) bool {
		return !slices.Contains(pools, p)
	})
	survive, rollout, total := &t.Spec.Survive, &t.Spec.Rollout, len(t.VotingReplicas())
	survive.Failure, survive.WhileUpdating = FailureNone, FailureNone
	switch {
	case survive.Model == ModelQuorumGroup:
		survive.Voters = total
	case survive.Voters > total:
		survive.Voters = total - 1 + total%2 // the largest odd number that fits
	}
	remains := func(region string) bool {
		return slices.ContainsFunc(t.Spec.Regions, func(r Region) bool { return r.Name == region })
	}
	rollout.Order, rollout.Approve = lists.Filter(rollout.Order, remains), lists.Filter(rollout.Approve, remains)
	t.Spec.PreferredLeaderRegions = lists.Filter(t.Spec.PreferredLeaderRegions, remains)
	rollout.MaxUnavailable, rollout.Canary.Replicas = 1, min(rollout.Canary.Replicas, total)
}

// ClustersOutside returns the clusters that a restore or recovery continues without, sorted by name: those of the topology file and of
// the remaining clusters' state ConfigMaps that the remaining topology lacks, and the selected tombstones. Their UIDs come from the
// states of the remaining clusters, so a different cluster behind the same context is never changed.
func ClustersOutside(remaining, file *Topology, states []ClusterState, selects func(cluster, region string) bool,
	parse ParseFunc,
) []RemovedCluster {
	peers := map[string]string{}
	for _, s := range states {
		peers[s.Cluster] = s.UID
	}
	byName := map[string]RemovedCluster{}
	for _, l := range ClustersToRemove(remaining, states, parse) {
		byName[l.Cluster.Name] = l
	}
	uids := ClustersMissingFromTopology(remaining, states)
	for _, t := range RecordedTombstones(states) {
		uids[t.Name] = cmp.Or(uids[t.Name], t.UID)
		if _, listed := byName[t.Name]; !listed && selects(t.Name, t.Region) && remaining.RegionOf(t.Name) == "" {
			byName[t.Name] = t.removedCluster(states, peers, parse)
		}
	}
	for _, c := range file.OrderedClusters() {
		if remaining.RegionOf(c.Name) == "" {
			byName[c.Name] = RemovedCluster{
				Cluster: c.markedForRemoval(), Region: file.RegionOf(c.Name), UID: uids[c.Name],
				ListedBy: peers,
			}
		}
	}
	var out []RemovedCluster
	for _, l := range byName {
		out = append(out, l)
	}
	slices.SortFunc(out, func(a, b RemovedCluster) int { return cmp.Compare(a.Cluster.Name, b.Cluster.Name) })
	return out
}

// removedCluster takes the cluster's StatefulSets from a recorded topology, so that none is overlooked.
func (t Tombstone) removedCluster(states []ClusterState, peers map[string]string, parse ParseFunc) RemovedCluster {
	out, cache := RemovedCluster{Region: t.Region, UID: t.UID, ListedBy: peers}, map[string]*Topology{}
	for _, s := range states {
		if !out.Cluster.IsBeingRemoved {
			out.Cluster = s.Stored.Topologies.lastKnownCluster(t.Name, cache, parse).Cluster
		}
	}
	out.Cluster.Name, out.Cluster.Context, out.Cluster.Namespace, out.Cluster.IsBeingRemoved = t.Name, t.Context, t.Namespace, true
	return out
}
