package planner

import (
	"cmp"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// Host returns the name under which the database knows a replica, without a final dot.
func Host(t *regions.Topology, id regions.ReplicaID) string {
	return cmp.Or(t.HostOf(id), strings.TrimSuffix(dns.ReplicaName(t, id), "."))
}

// Away returns the hosts of the replicas that are not known to serve: those that are down, evacuated, or in a cluster that does
// not answer.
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

// HostsNow returns the names under which the database knows the running replicas of a cluster. While an update changes their
// names, replicas that are not updated yet have their former ones.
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

// HostNow returns the name under which the database knows one replica now.
func HostNow(t *regions.Topology, state regions.ClusterState, id regions.ReplicaID) string {
	return cmp.Or(HostsNow(t, state)[id], Host(t, id))
}

func (pic *picture) currentHostname(id regions.ReplicaID) string {
	return HostNow(pic.Topology, pic.seen(id.Cluster).State, id)
}

// HostIn does the same from the replica's pod alone.
func HostIn(t *regions.Topology, id regions.ReplicaID, pod map[string]any) string {
	c, _ := t.ClusterByName(id.Cluster)
	if a := advertisedBy(t, c, pod, textAt(pod, "spec.subdomain"))(id); len(a.addresses) == 1 {
		return a.addresses[0].Host
	}
	return Host(t, id)
}

// listNames lists the names of new replicas and of those that leave, sorted, and the servers that a run writes them to. A replica
// whose pod is only gone for a while keeps its name.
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
	// The database's health check relies on these servers, or on others that copy from them, so their records must be right
	// while the run lasts.
	for _, primary := range t.Updated() {
		if !slices.Contains(names.Primaries, primary.Server) {
			names.Primaries = append(names.Primaries, primary.Server)
		}
	}
}
