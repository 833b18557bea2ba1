package simulator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// WithRemovedClusters returns the topology with the clusters that a saved plan removes. The plan records their names and, if they were
// reachable, their StatefulSets; everything else is copied from the smallest remaining cluster.
func WithRemovedClusters(saved *planner.SavedPlan, t *regions.Topology) *regions.Topology {
	smallest := slices.MinFunc(t.OrderedClusters(), func(a, b regions.Cluster) int { return countReplicas(t, a) - countReplicas(t, b) })
	var removed []regions.RemovedCluster
	for _, l := range saved.RemovedClusters {
		c := smallest
		c.Name, c.Context, c.Namespace, c.Pools, c.Zones = l.Name, l.Context, l.Namespace, maps.Clone(smallest.Pools), nil
		for i := range smallest.Zones {
			c.Zones = append(c.Zones, fmt.Sprintf("%s-zone-%d", l.Name, i+1))
		}
		at := slices.IndexFunc(saved.Baseline.Clusters, func(b planner.ClusterBaseline) bool { return b.Name == l.Name })
		if at >= 0 && t.HasStatefulSetPerZone() {
			c.Zones = nil
			for _, pool := range saved.Baseline.Clusters[at].Pools {
				c.Zones = append(c.Zones, strings.TrimPrefix(pool.Name, t.Metadata.Name+"-"))
			}
		}
		restoreReplicaCounts(&c, t.ReadPool(), saved.Baseline)
		removed = append(removed, regions.RemovedCluster{Cluster: c, Region: l.Region})
	}
	return regions.WithRemovedClusters(t, removed)
}

func countReplicas(t *regions.Topology, c regions.Cluster) (n int) {
	for _, pool := range t.Pools(c) {
		n += pool.Replicas
	}
	return n
}

// memberDeadAfter is longer than any simulated database takes to consider a member dead.
const memberDeadAfter = 10 * time.Minute

// LoseClusters makes clusters and their replicas permanently unreachable.
func LoseClusters(ctx context.Context, f *Simulator, clusters []string) {
	if len(clusters) == 0 {
		return
	}
	f.mutateLocked(func() {
		loss := Failure{Part: DomainRegion, Name: strings.Join(clusters, ", "), Clusters: clusters}
		f.injectFailure(loss.withReplicas(f.topology, func(r regions.Replica) bool { return slices.Contains(clusters, r.ID.Cluster) }))
	})
	f.clock.Run(func() { f.clock.Wait(ctx, nil, memberDeadAfter) })
}
