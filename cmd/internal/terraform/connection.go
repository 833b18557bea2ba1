package terraform

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/regions"
)

// connectionDetails returns the result keys with which clients connect. Without a DNS zone there are no endpoints, and without a port in
// the profile the endpoints are only host names.
func connectionDetails(t *regions.Topology, profile profiles.Profile, desired map[string][]map[string]any) map[string]string {
	port := ""
	if number := cmp.Or(profile.Ports["client"], profile.SeedPort); number != 0 {
		port = strconv.Itoa(number)
	}
	joinEndpoints := func(names []string) string {
		return strings.Join(lists.Map(names, func(name string) string {
			host := strings.TrimSuffix(name, ".")
			if port == "" {
				return host
			}
			return net.JoinHostPort(host, port)
		}), ",")
	}
	replicaNames, regionNames := clientDNSNames(t)
	return map[string]string{
		"endpoints": joinEndpoints(replicaNames), "region_endpoints": joinEndpoints(regionNames),
		"port": port, "tls": strconv.FormatBool(t.Secure()),
		"connection_string":         profile.Client.ConnectionStringFor(joinEndpoints(replicaNames)),
		"service_connection_string": endpoints.ConnectionString(t, desired),
	}
}

// ConnectionString returns the profile's client.connectionString for the topology's replicas, or "" without a template or a DNS zone.
func ConnectionString(t *regions.Topology, profile profiles.Profile) string {
	return connectionDetails(t, profile, nil)["connection_string"]
}

// clientDNSNames returns the DNS names of the replicas, and of the regions that have replicas. The replicas alternate between regions, so
// a client that tries them in order does not wait for every replica of an unreachable region.
func clientDNSNames(t *regions.Topology) (replicaNames, regionNames []string) {
	if t.Spec.DNS.Zone == "" {
		return nil, nil
	}
	var rounds [][]string // rounds[i] has replica i of each region
	counts := map[string]int{}
	for _, replica := range t.MemberReplicas() {
		i := counts[replica.Region]
		counts[replica.Region]++
		if i == 0 {
			regionNames = append(regionNames, dns.RegionName(t.Spec.DNS.Zone, replica.Region))
		}
		if i == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[i] = append(rounds[i], dns.ReplicaName(t, replica.ID))
	}
	return slices.Concat(rounds...), regionNames
}
