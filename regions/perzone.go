package regions

import (
	"cmp"
	"slices"
	"strings"
)

// SetPerZone reports whether each availability zone has its own StatefulSet, named <deployment>-<zone> (locality.zone
// statefulSetPerZone). This is for API servers that do not copy a node's zone label to its pods. Replicas are assigned to the zones
// round-robin, in the declared order.
func (t *Topology) SetPerZone() bool {
	return t.Spec.Locality.Zone == zoneBySet && t.bringsManifests()
}

// bringsManifests reports whether the StatefulSets come from the profile instead of spec.base.
func (t *Topology) bringsManifests() bool { return t.Spec.Base == "" && t.database().BringsManifests }

func (t *Topology) zonePool(zone string) string { return t.Metadata.Name + "-" + zone }

// zonePools returns one pool per availability zone, in the declared order. The remainder of an uneven split goes to the first zones, so
// that adding a replica changes only one pool.
func (t *Topology) zonePools(c Cluster) []PoolSize {
	var pools []PoolSize
	for i, zone := range c.Zones {
		size := c.Replicas / len(c.Zones)
		if i < c.Replicas%len(c.Zones) {
			size++
		}
		pools = append(pools, PoolSize{Name: t.zonePool(zone), Zone: zone, Replicas: size})
	}
	return pools
}

// FormerPools returns the names that a cluster's StatefulSets would have with a different locality.zone. If one exists, it belongs to
// this deployment, and its replicas would be abandoned. The result is empty with spec.base.
func (t *Topology) FormerPools(c Cluster) []string {
	if !t.bringsManifests() {
		return nil
	}
	if t.SetPerZone() {
		return []string{t.Metadata.Name}
	}
	var out []string
	for _, zone := range c.Zones {
		out = append(out, t.zonePool(zone))
	}
	return out
}

// IsFormerPool reports whether a StatefulSet's name is only possible with a different locality.zone, whatever the zones were then.
func (t *Topology) IsFormerPool(name string) bool {
	if !t.bringsManifests() {
		return false
	}
	if t.SetPerZone() {
		return name == t.Metadata.Name
	}
	return strings.HasPrefix(name, t.Metadata.Name+"-")
}

// CompareUpdates orders two replicas of a cluster for an update: by pool, highest ordinal first. With a StatefulSet per zone it
// alternates between the zones, starting with the newest replica, which gives the same order as a single StatefulSet.
func (t *Topology) CompareUpdates(c Cluster, a, b ReplicaID) int {
	if t.SetPerZone() {
		return t.CompareGrowth(c, b, a)
	}
	return cmp.Or(t.comparePools(c, a, b), b.Ordinal-a.Ordinal)
}

// CompareGrowth orders two replicas of a cluster for a scale-up: by pool, lowest ordinal first. With a StatefulSet per zone it alternates
// between the zones.
func (t *Topology) CompareGrowth(c Cluster, a, b ReplicaID) int {
	if t.SetPerZone() {
		return cmp.Or(a.Ordinal-b.Ordinal, t.comparePools(c, a, b))
	}
	return cmp.Or(t.comparePools(c, a, b), a.Ordinal-b.Ordinal)
}

// comparePools orders pools as in Pools. Pools that are not in the topology come last, by name.
func (t *Topology) comparePools(c Cluster, a, b ReplicaID) int {
	pools := t.Pools(c)
	place := func(id ReplicaID) int {
		if i := slices.IndexFunc(pools, func(p PoolSize) bool { return p.Name == id.Pool }); i >= 0 {
			return i
		}
		return len(pools)
	}
	return cmp.Or(place(a)-place(b), cmp.Compare(a.Pool, b.Pool))
}

// zoneOf returns a replica's declared availability zone, or "".
func (t *Topology) zoneOf(c Cluster, id ReplicaID) string {
	if !t.SetPerZone() {
		return c.declaredZone(id.Ordinal)
	}
	for _, pool := range t.Pools(c) {
		if pool.Name == id.Pool {
			return pool.Zone
		}
	}
	return ""
}
