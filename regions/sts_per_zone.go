package regions

import (
	"cmp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// HasStatefulSetPerZone reports whether each availability zone has its own StatefulSet, named <deployment>-<zone> (locality.zone
// statefulSetPerZone). This is for API servers that do not copy a node's zone label to its pods. Replicas are assigned to the zones
// round-robin, in the declared order.
func (t *Topology) HasStatefulSetPerZone() bool {
	return t.Spec.Locality.Zone == LocalityStatefulSetPerZone && t.UsesProfileManifests()
}

// UsesProfileManifests reports whether the StatefulSets come from the profile instead of spec.base.
func (t *Topology) UsesProfileManifests() bool {
	return t.Spec.Base == "" && t.ProfileFacts().HasBuiltinManifests()
}

// ZonePoolName returns the name of the StatefulSet in an availability zone.
func (t *Topology) ZonePoolName(zone string) string { return t.Metadata.Name + "-" + zone }

// poolsPerZone returns one pool per availability zone, in the declared order. The remainder of an uneven split goes to the first zones, so
// that adding a replica changes only one pool.
func (t *Topology) poolsPerZone(c Cluster) []PoolSize {
	var pools []PoolSize
	for i, zone := range c.Zones {
		size := c.Replicas / len(c.Zones)
		if i < c.Replicas%len(c.Zones) {
			size++
		}
		pools = append(pools, PoolSize{Name: t.ZonePoolName(zone), Zone: zone, Replicas: size})
	}
	return pools
}

// OtherLocalityPools returns the names that a cluster's StatefulSets would have with a different locality.zone. If one exists, it belongs
// to this deployment, and its replicas would be abandoned. The result is empty with spec.base.
func (t *Topology) OtherLocalityPools(c Cluster) []string {
	if !t.UsesProfileManifests() {
		return nil
	}
	if t.HasStatefulSetPerZone() {
		return []string{t.Metadata.Name}
	}
	return lists.Map(c.Zones, t.ZonePoolName)
}

// IsOtherLocalityPool reports whether a StatefulSet's name is only possible with a different locality.zone, whatever the zones were then.
func (t *Topology) IsOtherLocalityPool(name string) bool {
	if !t.UsesProfileManifests() {
		return false
	}
	if t.HasStatefulSetPerZone() {
		return name == t.Metadata.Name
	}
	return strings.HasPrefix(name, t.Metadata.Name+"-") && !t.IsReadPool(name)
}

// CompareUpdateOrder orders two replicas of a cluster for an update: by pool, highest ordinal first. With a StatefulSet per zone it
// alternates between the zones, starting with the newest replica, which gives the same order as a single StatefulSet.
func (t *Topology) CompareUpdateOrder(c Cluster, a, b ReplicaID) int {
	if t.HasStatefulSetPerZone() {
		return t.CompareScaleUpOrder(c, b, a)
	}
	return cmp.Or(t.comparePools(c, a, b), b.Ordinal-a.Ordinal)
}

// CompareScaleUpOrder orders two replicas of a cluster for a scale-up: by pool, lowest ordinal first. With a StatefulSet per zone it
// alternates between the zones.
func (t *Topology) CompareScaleUpOrder(c Cluster, a, b ReplicaID) int {
	if t.HasStatefulSetPerZone() {
		return cmp.Or(a.Ordinal-b.Ordinal, t.comparePools(c, a, b))
	}
	return cmp.Or(t.comparePools(c, a, b), a.Ordinal-b.Ordinal)
}

// comparePools orders pools as in Pools. Pools that are not in the topology come last, by name.
func (t *Topology) comparePools(c Cluster, a, b ReplicaID) int {
	pools := t.Pools(c)
	position := func(id ReplicaID) int {
		if i := slices.IndexFunc(pools, func(p PoolSize) bool { return p.Name == id.Pool }); i >= 0 {
			return i
		}
		return len(pools)
	}
	return cmp.Or(position(a)-position(b), cmp.Compare(a.Pool, b.Pool))
}

// declaredZoneOf returns a replica's declared availability zone, or "".
func (t *Topology) declaredZoneOf(c Cluster, id ReplicaID) string {
	if !t.HasStatefulSetPerZone() {
		return c.declaredZone(id.Ordinal)
	}
	for _, pool := range t.Pools(c) {
		if pool.Name == id.Pool {
			return pool.Zone
		}
	}
	return ""
}
