package planner

import (
	"cmp"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// Hostname returns the hostname that the topology assigns to a replica, without a trailing dot.
func Hostname(t *regions.Topology, id regions.ReplicaID) string {
	return cmp.Or(t.AdvertisedHost(id), strings.TrimSuffix(dns.ReplicaName(t, id), "."))
}

// UnavailableHostnames returns the hostnames of the replicas that are down, evacuated, or in an unreachable cluster.
func UnavailableHostnames(t *regions.Topology, states []regions.ClusterState) []string {
	up := map[regions.ReplicaID]bool{}
	for _, state := range states {
		for _, pod := range state.AllPods() {
			up[pod.ID] = pod.IsUp()
		}
	}
	var out []string
	for _, r := range t.MemberReplicas() {
		if !up[r.ID] {
			out = append(out, Hostname(t, r.ID))
		}
	}
	return out
}

// CurrentHostnames returns the hostnames that a cluster's replicas advertise now. During a rename, replicas that are not updated yet have
// their previous hostnames.
func CurrentHostnames(t *regions.Topology, state regions.ClusterState) map[regions.ReplicaID]string {
	out := map[regions.ReplicaID]string{}
	for _, a := range currentAdvertisedAddresses(t, state) {
		out[a.id] = Hostname(t, a.id)
		if len(a.addresses) == 1 {
			out[a.id] = a.addresses[0].Host
		}
	}
	return out
}

// CurrentHostname returns the hostname that one replica advertises now.
func CurrentHostname(t *regions.Topology, state regions.ClusterState, id regions.ReplicaID) string {
	if t.Spec.Base == "" { // a profile's own manifests always advertise the declared hostname
		return Hostname(t, id)
	}
	return cmp.Or(CurrentHostnames(t, state)[id], Hostname(t, id))
}

func (ps *planState) currentHostname(id regions.ReplicaID) string {
	return CurrentHostname(ps.Topology, ps.observationOf(id.Cluster).State, id)
}

// HostnameFromPod returns a replica's current hostname, using only its pod.
func HostnameFromPod(t *regions.Topology, id regions.ReplicaID, pod map[string]any) string {
	c, _ := t.ClusterByName(id.Cluster)
	if a := advertisedAddressesFunc(t, c, pod, fieldText(pod, "spec.subdomain"))(id); len(a.addresses) == 1 {
		return a.addresses[0].Host
	}
	return Hostname(t, id)
}

// listDNSChanges lists the records of added and removed replicas, sorted, and the servers that a run writes them to. A replica whose pod is
// temporarily missing keeps its record.
func listDNSChanges(ps *planState, b *planBuilder) {
	t, names := ps.Topology, &b.plan.DNS
	for _, p := range ps.allPools() {
		if p.cluster.isUnavailable() {
			continue
		}
		change := func(action dns.Action, ordinal int) {
			names.Changes = append(names.Changes, dns.Change{
				Action: action, Name: dns.ReplicaName(t, p.replicaID(ordinal)), Type: dns.TypeA, TTL: dns.TTL(t), Cluster: p.cluster.name,
			})
		}
		for _, ordinal := range p.removals {
			change(dns.Delete, ordinal)
		}
		for ordinal := p.liveReplicas(); ordinal < p.want; ordinal++ {
			if p.needsReplace[ordinal] == "" {
				change(dns.Create, ordinal)
			}
		}
	}
	slices.SortStableFunc(names.Changes, func(a, b dns.Change) int { return strings.Compare(a.Name, b.Name) })
	// The health check relies on these servers or their secondaries, so their records must be correct throughout the run.
	for _, primary := range t.RFC2136Publishers() {
		if !slices.Contains(names.Primaries, primary.Server) {
			names.Primaries = append(names.Primaries, primary.Server)
		}
	}
}
