package simulator

import (
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// TopologyUnion returns a topology with every replica of before and after, any of which can fail during the transition.
func TopologyUnion(before, after *regions.Topology) *regions.Topology {
	out := *after
	out.Spec.Regions = slices.Clone(after.Spec.Regions)
	for _, region := range before.Spec.Regions {
		at := slices.IndexFunc(out.Spec.Regions, func(r regions.Region) bool { return r.Name == region.Name })
		if at < 0 {
			out.Spec.Regions = append(out.Spec.Regions, region)
			continue
		}
		clusters := slices.Clone(out.Spec.Regions[at].Clusters)
		for _, previous := range region.Clusters {
			if i := slices.IndexFunc(clusters, func(c regions.Cluster) bool { return c.Name == previous.Name }); i >= 0 {
				clusters[i] = withMaxReplicas(clusters[i], previous)
			} else {
				clusters = append(clusters, previous)
			}
		}
		out.Spec.Regions[at].Clusters = clusters
	}
	return &out
}

// withMaxReplicas returns c with at least its previous replica count in each pool.
func withMaxReplicas(c, previous regions.Cluster) regions.Cluster {
	c.Replicas, c.Pools = max(c.Replicas, previous.Replicas), maps.Clone(c.Pools)
	c.ReadReplicas = max(c.ReadReplicas, previous.ReadReplicas)
	for pool, replicas := range c.Pools {
		c.Pools[pool] = max(replicas, previous.Pools[pool])
	}
	return c
}
