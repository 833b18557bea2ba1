package discover

import (
	"cmp"
	"slices"
)

// minRegionsForRegionLoss is the smallest number of regions in which a majority survives the loss of any one.
const minRegionsForRegionLoss = 3

// distributeReplicas applies the counts of individual contexts, and spreads the rest of the profile's recommended total across the other
// clusters. If that would leave a cluster empty or give one region a majority, or there are too few regions, those clusters keep
// Choices.Replicas, or the count that the profile's layout requires.
func (b *proposalBuilder) distributeReplicas() {
	if required := b.profile.Layout.ReplicasPerRegion; required > 0 && b.choices.PreferProfileReplicas {
		b.choices.Replicas = required
	}
	remaining, inRegion := b.profile.Topology.Replicas, map[string]int{}
	var others []*ProposedCluster
	for i := range b.clusters {
		c := &b.clusters[i]
		n, specified := b.choices.ContextReplicas[c.Context]
		if !specified {
			c.Replicas, others = b.choices.Replicas, append(others, c)
			continue
		}
		c.Replicas = n
		inRegion[c.Region] += n
		remaining -= max(n, 0)
		if 2*inRegion[c.Region] > b.profile.Topology.Replicas {
			remaining = 0
		}
	}
	if !b.choices.PreferProfileReplicas || len(others) == 0 || remaining < len(others) || len(b.regionNames()) < minRegionsForRegionLoss {
		return
	}
	for _, c := range others {
		c.Replicas = 1
		inRegion[c.Region]++
	}
	for range remaining - len(others) {
		// Prefer the smallest region, then the cluster with the most unused availability zones.
		c := slices.MinFunc(others, func(x, y *ProposedCluster) int {
			return cmp.Or(cmp.Compare(inRegion[x.Region], inRegion[y.Region]),
				cmp.Compare(x.Replicas-len(x.Zones), y.Replicas-len(y.Zones)))
		})
		c.Replicas++
		inRegion[c.Region]++
	}
}

// fitReplicasToKindNodes lowers the default counts if a kind cluster, which cannot be given more nodes, has fewer nodes than replicas. It
// lowers all of them alike, so that no region gains a majority.
func (b *proposalBuilder) fitReplicasToKindNodes() {
	isDefault := func(c ProposedCluster) bool {
		_, specified := b.choices.ContextReplicas[c.Context]
		return !specified && b.choices.PreferProfileReplicas && b.profile.HasBuiltinManifests()
	}
	limit := b.largestReplicaCount()
	for _, c := range b.clusters {
		if nodes := len(untaintedNodes(c.facts)); c.isKind() && isDefault(c) && nodes > 0 && nodes < c.Replicas {
			limit = min(limit, nodes)
		}
	}
	for i := range b.clusters {
		if c := &b.clusters[i]; isDefault(*c) && c.Replicas > limit {
			c.Replicas = limit
			c.remarks = append(c.remarks, "Fewer replicas than recommended, because each needs its own node, and kind cannot add any.")
		}
	}
}

func (b *proposalBuilder) largestReplicaCount() int {
	largest := 0
	for _, c := range b.clusters {
		largest = max(largest, c.Replicas)
	}
	return largest
}
