package serve

import (
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// seedBackedSRVNames returns, in wire format, the zone-wide SRV names that list only the seeds because the replicas exceed
// [dns.MaxRecordsPerSet]. While the seeds are unknown, such a name has no records but its regional names do.
func (s *zoneSnapshot) seedBackedSRVNames(c Contents) [][]byte {
	var out [][]byte
	for _, p := range c.Ports {
		name, inRegions := dns.SRVName(p.Name, s.origin), false
		if slices.ContainsFunc(s.records, func(r dns.RecordSet) bool { return r.Name == name }) {
			continue
		}
		for _, r := range c.Topology.Spec.Regions {
			regionalName := dns.SRVName(p.Name, dns.RegionName(s.origin, r.Name))
			inRegions = inRegions || slices.ContainsFunc(s.records, func(r dns.RecordSet) bool { return r.Name == regionalName })
		}
		if inRegions {
			wire, _ := appendWireName(nil, name)
			out = append(out, wire)
		}
	}
	return out
}

// markUnwatchedPools adds the cluster's pools that have no watched Service to Unwatched.
func (c *Contents) markUnwatchedPools(cluster regions.Cluster, services map[string]string) {
	for _, pool := range c.Topology.Pools(cluster) {
		if services[pool.Name] != "" {
			continue
		}
		if c.Unwatched == nil {
			c.Unwatched = map[string][]string{}
		}
		c.Unwatched[cluster.Name] = append(c.Unwatched[cluster.Name], pool.Name)
	}
}

// declaredSRVNames returns the regional and zone-wide SRV names of each port, with their replicas.
func declaredSRVNames(c Contents, declared []dns.Name) []dns.Name {
	replicasByName := map[string][]regions.ReplicaID{}
	for _, n := range declared {
		replicasByName[n.Name] = n.Replicas
	}
	zone := c.Topology.Spec.DNS.Zone
	var out []dns.Name
	for _, p := range c.Ports {
		var all []regions.ReplicaID
		for _, r := range c.Topology.Spec.Regions {
			name := dns.RegionName(zone, r.Name)
			all = append(all, replicasByName[name]...)
			out = append(out, dns.Name{Name: dns.SRVName(p.Name, name), Replicas: replicasByName[name]})
		}
		out = append(out, dns.Name{Name: dns.SRVName(p.Name, zone), Replicas: all})
	}
	slices.SortFunc(out, func(a, b dns.Name) int { return strings.Compare(a.Name, b.Name) })
	return out
}
