package regions

import (
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
)

// PoolSize is one StatefulSet of a cluster and its declared number of replicas.
type PoolSize struct {
	Name     string
	Zone     string // the availability zone that the StatefulSet is pinned to; empty if it spans the cluster's zones
	Replicas int
}

// Pools returns the StatefulSets of a cluster, sorted by name. A cluster with only a replica count has one pool named after the
// deployment, or, with HasStatefulSetPerZone, one per availability zone in the declared order. Its read replicas come last.
func (t *Topology) Pools(c Cluster) []PoolSize {
	if c.ReadReplicas > 0 && t.ReadPool() != "" {
		return append(t.MemberPools(c), PoolSize{Name: t.ReadPool(), Replicas: c.ReadReplicas})
	}
	return t.MemberPools(c)
}

// MemberPools is Pools without the read replicas.
func (t *Topology) MemberPools(c Cluster) []PoolSize {
	if t.HasStatefulSetPerZone() && len(c.Zones) > 0 {
		return t.poolsPerZone(c)
	}
	if len(c.Pools) == 0 {
		return []PoolSize{{Name: t.Metadata.Name, Replicas: c.Replicas}}
	}
	return lists.Map(slices.Sorted(maps.Keys(c.Pools)), func(name string) PoolSize { return PoolSize{Name: name, Replicas: c.Pools[name]} })
}

// PoolNames returns the names of the pools of all clusters, sorted, including those without replicas.
func (t *Topology) PoolNames() []string {
	var out []string
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			for _, pool := range t.Pools(c) {
				out = append(out, pool.Name)
			}
		}
	}
	return lists.SortedUnique(out)
}

// Replicas returns all declared replicas, by region and cluster in file order, then by pool and ordinal. Replica i of a pool is assigned
// to availability zone i modulo the number of zones, unless the pool is pinned to one.
func (t *Topology) Replicas() []Replica {
	var out []Replica
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			out = append(out, t.declaredReplicasIn(region.Name, c)...)
		}
	}
	return out
}

func (t *Topology) declaredReplicasIn(region string, c Cluster) []Replica {
	var out []Replica
	for _, pool := range t.Pools(c) {
		for ordinal := range pool.Replicas {
			id := ReplicaID{Cluster: c.Name, Pool: pool.Name, Ordinal: ordinal}
			out = append(out, Replica{ID: id, Region: region, Zone: t.declaredZoneOf(c, id)})
		}
	}
	return out
}

// declaredZone returns the availability zone in which an ordinal is expected, or "" if no zones are declared.
func (c Cluster) declaredZone(ordinal int) string {
	if len(c.Zones) == 0 {
		return ""
	}
	return c.Zones[ordinal%len(c.Zones)]
}

// ClusterByName finds a cluster.
func (t *Topology) ClusterByName(name string) (Cluster, bool) {
	for _, region := range t.Spec.Regions {
		for i := range region.Clusters {
			if region.Clusters[i].Name == name {
				return region.Clusters[i], true
			}
		}
	}
	return Cluster{}, false
}

// RegionOf returns the name of the cluster's region, or "".
func (t *Topology) RegionOf(cluster string) string {
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			if c.Name == cluster {
				return region.Name
			}
		}
	}
	return ""
}

// ClusterNames returns the names of all clusters, in the order of OrderedClusters.
func ClusterNames(t *Topology) []string {
	var names []string
	for _, region := range t.regionsInRolloutOrder() {
		for i := range region.Clusters {
			names = append(names, region.Clusters[i].Name)
		}
	}
	return names
}

// OrderedClusters returns all clusters in rollout.order, and within a region in file order. Regions that the order omits come last.
func (t *Topology) OrderedClusters() []Cluster {
	regions, count := t.regionsInRolloutOrder(), 0
	for i := range regions {
		count += len(regions[i].Clusters)
	}
	out := slices.Grow([]Cluster(nil), count)
	for i := range regions {
		out = append(out, regions[i].Clusters...)
	}
	return out
}

// regionsInRolloutOrder may return Spec.Regions itself.
func (t *Topology) regionsInRolloutOrder() []Region {
	order := t.Spec.Rollout.Order
	if len(order) == 0 || slices.EqualFunc(order, t.Spec.Regions, func(name string, r Region) bool { return name == r.Name }) {
		return t.Spec.Regions // the default
	}
	positions := make(map[string]int, len(order))
	for i, name := range slices.Backward(order) {
		positions[name] = i // for a duplicate, the first position wins
	}
	position := func(r Region) int {
		if i, ordered := positions[r.Name]; ordered {
			return i
		}
		return len(order)
	}
	regions := slices.Clone(t.Spec.Regions)
	slices.SortStableFunc(regions, func(a, b Region) int { return position(a) - position(b) })
	return regions
}

// TTLDuration returns the TTL of the DNS records. Valid after Parse.
func (d DNS) TTLDuration() time.Duration { return parseDurationOrZero(d.TTL) }

// SoakDuration returns the soak time after each replica. Valid after Parse.
func (r Rollout) SoakDuration() time.Duration { return parseDurationOrZero(r.Soak) }

// TimeoutDuration returns the timeout of each wait. Valid after Parse.
func (r Rollout) TimeoutDuration() time.Duration { return parseDurationOrZero(r.Timeout) }

// GateIntervalDuration returns the interval between the two database health checks, or 0 for the profile's default. Valid after
// Parse.
func (r Rollout) GateIntervalDuration() time.Duration {
	return parseDurationOrZero(r.GateInterval)
}

// FinalizeAfterDuration returns how long a finished upgrade can be rolled back. Valid after Parse.
func (r Rollout) FinalizeAfterDuration() time.Duration { return parseDurationOrZero(r.FinalizeAfter) }

// SoakDuration returns the soak time after a canary replica. Valid after Parse.
func (c Canary) SoakDuration() time.Duration { return parseDurationOrZero(c.Soak) }

func parseDurationOrZero(s string) time.Duration {
	d, err := time.ParseDuration(s)
	if err != nil {
		return 0
	}
	return d
}
