package fleet

import (
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// Spanning returns a topology with every replica of before and after, any of which can fail during the transition.
func Spanning(before, after *regions.Topology) *regions.Topology {
	out := *after
	out.Spec.Regions = slices.Clone(after.Spec.Regions)
	for _, region := range before.Spec.Regions {
		at := slices.IndexFunc(out.Spec.Regions, func(r regions.Region) bool { return r.Name == region.Name })
		if at < 0 {
			out.Spec.Regions = append(out.Spec.Regions, region)
			continue
		}
		clusters := slices.Clone(out.Spec.Regions[at].Clusters)
		for _, former := range region.Clusters {
			if i := slices.IndexFunc(clusters, func(c regions.Cluster) bool { return c.Name == former.Name }); i >= 0 {
				clusters[i] = larger(clusters[i], former)
			} else {
				clusters = append(clusters, former)
			}
		}
		out.Spec.Regions[at].Clusters = clusters
	}
	return &out
}

// larger returns c with at least its previous replica count in each pool.
func larger(c, former regions.Cluster) regions.Cluster {
	c.Replicas, c.Pools = max(c.Replicas, former.Replicas), maps.Clone(c.Pools)
	for pool, replicas := range c.Pools {
		c.Pools[pool] = max(replicas, former.Pools[pool])
	}
	return c
}
