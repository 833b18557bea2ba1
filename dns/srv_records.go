package dns

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

const (
	// SRVRecordTTL is the TTL of SRV records in seconds. The list of replicas rarely changes.
	SRVRecordTTL = 30
	// MaxRecordsPerSet is the limit of BIND 9.18 (max-records-per-type). A secondary rejects a whole zone that exceeds it.
	MaxRecordsPerSet = 100
	// srvWeight is the same for every target (RFC 2782).
	srvWeight = 100
)

// Port is a client port with its IANA-style service name (RFC 6335 §5.1).
type Port struct {
	Name   string
	Number int
}

// SRVName returns a port's SRV name, _<port>._tcp.<below> (RFC 2782), where below is the zone or a region name.
func SRVName(port, below string) string { return Canonical("_" + port + "._tcp." + below) }

// desiredSRVSets returns, for every port, one SRV set per region and one for the zone. Targets are the members that have an address. Above
// MaxRecordsPerSet targets, the zone's set has only the seeds and a region's set is truncated.
func desiredSRVSets(t *regions.Topology, seeds []regions.ReplicaID, pods map[regions.ReplicaID]Endpoint, ports []Port) []RecordSet {
	var all []regions.ReplicaID
	byRegion := map[string][]regions.ReplicaID{}
	for _, id := range declaredAndRunningReplicas(t, pods) {
		if region := t.RegionOf(id.Cluster); len(endpointAddresses(pods[id])) > 0 && !t.IsReadPool(id.Pool) {
			byRegion[region] = append(byRegion[region], id)
			all = append(all, id)
		}
	}
	if len(all) > MaxRecordsPerSet {
		seeds := slices.Clone(seeds)
		all = slices.DeleteFunc(seeds, func(id regions.ReplicaID) bool { return len(endpointAddresses(pods[id])) == 0 })
	}
	var sets []RecordSet
	for _, p := range ports {
		sets = append(sets, newSRVSet(t, SRVName(p.Name, t.Spec.DNS.Zone), p, all)...)
		for _, r := range t.Spec.Regions {
			targets := interleaveByCluster(byRegion[r.Name])
			sets = append(sets, newSRVSet(t, SRVName(p.Name, RegionName(t.Spec.DNS.Zone, r.Name)), p,
				targets[:min(len(targets), MaxRecordsPerSet)])...)
		}
	}
	return sets
}

func newSRVSet(t *regions.Topology, name string, p Port, targets []regions.ReplicaID) []RecordSet {
	if len(targets) == 0 {
		return nil
	}
	set := RecordSet{Name: name, Type: TypeSRV, TTL: SRVRecordTTL}
	for _, id := range targets {
		set.Values = append(set.Values, fmt.Sprintf("0 %d %d %s", srvWeight, p.Number, ReplicaName(t, id)))
	}
	if clusters := (Name{Replicas: targets}).Clusters(); len(clusters) == 1 {
		set.Cluster = clusters[0]
	}
	return []RecordSet{set}
}

// srvTarget returns the canonical target of SRV RDATA, or "" if it is malformed.
func srvTarget(value string) string {
	fields := strings.Fields(value)
	if len(fields) != 4 {
		return ""
	}
	return Canonical(fields[3])
}
