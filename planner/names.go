package planner

import (
	"cmp"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// Host returns the hostname that the topology assigns to a replica, without a trailing dot.
func Host(t *regions.Topology, id regions.ReplicaID) string {
	return cmp.Or(t.HostOf(id), strings.TrimSuffix(dns.ReplicaName(t, id), "."))
}

// Away returns the hostnames of the replicas that are down, evacuated, or in an unreachable cluster.
func Away(t *regions.Topology, states []regions.ClusterState) []string {
	up := map[regions.ReplicaID]bool{}
	for _, state := range states {
		for _, pod := range state.Pods {
			up[pod.ID] = pod.Up()
		}
	}
	var out []string
	for _, r := range t.Replicas() {
		if !up[r.ID] {
			out = append(out, Host(t, r.ID))
		}
	}
	return out
}

// HostsNow returns the hostnames that a cluster's replicas advertise now. During a rename, replicas that are not updated yet have their
// previous hostnames.
func HostsNow(t *regions.Topology, state regions.ClusterState) map[regions.ReplicaID]string {
	out := map[regions.ReplicaID]string{}
	for _, a := range advertisedNow(t, state) {
		out[a.id] = Host(t, a.id)
		if len(a.addresses) == 1 {
			out[a.id] = a.addresses[0].Host
		}
	}
	return out
}

// HostNow returns the hostname that one replica advertises now.
func HostNow(t *regions.Topology, state regions.ClusterState, id regions.ReplicaID) string {
	return cmp.Or(HostsNow(t, state)[id], Host(t, id))
}

func (pic *picture) currentHostname(id regions.ReplicaID) string {
	return HostNow(pic.Topology, pic.seen(id.Cluster).State, id)
}

// HostIn returns a replica's current hostname, using only its pod.
func HostIn(t *regions.Topology, id regions.ReplicaID, pod map[string]any) string {
	c, _ := t.ClusterByName(id.Cluster)
	if a := advertisedBy(t, c, pod, textAt(pod, "spec.subdomain"))(id); len(a.addresses) == 1 {
		return a.addresses[0].Host
	}
	return Host(t, id)
}

// listNames lists the records of added and removed replicas, sorted, and the servers that a run writes them to. A replica whose pod is
// temporarily missing keeps its record.
func listNames(pic *picture, d *draft) {
	t, names := pic.Topology, &d.plan.DNS
	for _, p := range pic.pools() {
		if p.site.away() {
			continue
		}
		change := func(action dns.Action, ordinal int) {
			names.Changes = append(names.Changes, dns.Change{
				Action: action, Name: dns.ReplicaName(t, p.id(ordinal)), Type: dns.TypeA, TTL: dns.TTL(t), Cluster: p.site.name,
			})
		}
		for _, ordinal := range p.departs {
			change(dns.Delete, ordinal)
		}
		for ordinal := p.replicas(); ordinal < p.want; ordinal++ {
			if p.out[ordinal] == "" {
				change(dns.Create, ordinal)
			}
		}
	}
	slices.SortStableFunc(names.Changes, func(a, b dns.Change) int { return strings.Compare(a.Name, b.Name) })
	// The health check relies on these servers or their secondaries, so their records must be correct throughout the run.
	for _, primary := range t.Updated() {
		if !slices.Contains(names.Primaries, primary.Server) {
			names.Primaries = append(names.Primaries, primary.Server)
		}
	}
}
