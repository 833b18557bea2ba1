package stub

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// Entry is the stub configuration for one deployment in one cluster's DNS.
type Entry struct {
	Deployment     string
	Zone           string // canonical
	Domains        []Domain
	allowShadowing bool // Zone may shadow records that are served for a parent zone
}

// Domain is a group of names that are forwarded or rewritten in the same way.
type Domain struct {
	Comment string   // optional, one line
	Names   []string // canonical and not nested; each includes its subdomains
	// To lists the upstream servers. If it is empty, the cluster answers through Rewrites.
	To []netip.AddrPort
	// Rewrites map the domain's names to the cluster's Service names.
	Rewrites []Rewrite
}

// Rewrite maps a name or pattern to a cluster-local name without the cluster domain: <pod>.<service>.<namespace>.svc.
type Rewrite struct {
	Exact bool
	From  string // a canonical name, or an RE2 pattern for one
	To    string
}

const dnsPort = 53

// DelegationEntry returns an entry that forwards the deployment's zone to its authoritative DNS servers.
func DelegationEntry(t *regions.Topology, servers []netip.AddrPort) (Entry, error) {
	if len(servers) == 0 {
		return Entry{}, errors.New("cannot forward the DNS zone, because no authoritative DNS server is configured for it")
	}
	zone := dns.Canonical(t.Spec.DNS.Zone)
	return Entry{Deployment: t.Metadata.Name, Zone: zone, Domains: []Domain{{
		Comment: "The names of the replicas in all clusters: the authority knows them.", Names: []string{zone}, To: servers,
	}}}, nil
}

// ChainInput is the input of Chain.
type ChainInput struct {
	Topology *regions.Topology
	Slots    []regions.ReplicaID // the seed replicas, in order
	// Services maps each pool to its governing Service.
	Services map[string]string
	// Servers maps each cluster to the addresses at which other clusters reach its DNS.
	Servers map[string][]netip.AddrPort
}

// ForwardingChainEntry returns a cluster's entry for use without an authoritative DNS server. Each cluster has the subdomain
// <cluster>.<zone>, so clusters that all use cluster.local do not collide. Names of local replicas and seeds are rewritten to Service
// names; others are forwarded to their cluster's DNS. The zone apex, regions with several clusters and SRV records are not served,
// because no server knows all replicas.
func ForwardingChainEntry(in ChainInput, cluster string) (Entry, error) {
	t := in.Topology
	entry := Entry{Deployment: t.Metadata.Name, Zone: dns.Canonical(t.Spec.DNS.Zone)}
	var problems error
	for _, c := range t.OrderedClusters() {
		d := Domain{Comment: "The replicas of " + c.Name + ".", Names: in.clusterExclusiveNames(c)}
		if c.Name == cluster {
			var err error
			d.Comment = "The replicas of this cluster."
			d.Rewrites, err = in.serviceRewrites(c)
			problems = errors.Join(problems, err)
		} else if d.To = in.Servers[c.Name]; len(d.To) == 0 {
			problems = errors.Join(problems, fmt.Errorf("cluster %s: no address is configured at which other clusters can reach its DNS "+
				"server", c.Name))
		}
		entry.Domains = append(entry.Domains, d)
	}
	return entry, cmp.Or(problems, in.checkDistinctServers())
}

// checkDistinctServers rejects a DNS server address that two clusters share, which would cause a forwarding loop.
func (in ChainInput) checkDistinctServers() error {
	clusterByServer := map[netip.AddrPort]string{}
	var problems error
	for _, cluster := range slices.Sorted(maps.Keys(in.Servers)) {
		for _, server := range in.Servers[cluster] {
			if other, twice := clusterByServer[server]; twice && other != cluster {
				problems = errors.Join(problems, &LoopError{Why: fmt.Sprintf("%s is configured as the DNS server of both %s and %s. "+
					"Each cluster needs its own DNS server address", server, other, cluster)})
			}
			clusterByServer[server] = cluster
		}
	}
	return problems
}

// clusterExclusiveNames returns the names that resolve only to this cluster's replicas.
func (in ChainInput) clusterExclusiveNames(c regions.Cluster) []string {
	zone := in.Topology.Spec.DNS.Zone
	out := []string{dns.ClusterName(zone, c.Name)}
	for _, r := range in.Topology.Spec.Regions {
		if len(r.Clusters) == 1 && r.Clusters[0].Name == c.Name {
			out = append(out, dns.RegionName(zone, r.Name))
		}
	}
	for i, id := range in.Slots {
		if id.Cluster == c.Name {
			out = append(out, dns.SeedName(zone, i))
		}
	}
	return out
}

func (in ChainInput) serviceRewrites(c regions.Cluster) ([]Rewrite, error) {
	t, zone := in.Topology, in.Topology.Spec.DNS.Zone
	own := dns.ClusterName(zone, c.Name)
	var out []Rewrite
	services := map[string]bool{}
	for _, pool := range t.Pools(c) {
		service := in.Services[pool.Name]
		if service == "" {
			return nil, fmt.Errorf("cluster %s: cannot determine the headless Service (spec.serviceName) of StatefulSet %s", c.Name,
				pool.Name)
		}
		services[service] = true
		out = append(out, Rewrite{
			From: fmt.Sprintf(`^(%s-[0-9]+)\.%s$`, regexp.QuoteMeta(pool.Name), regexp.QuoteMeta(own)),
			To:   "{1}." + service + "." + c.Namespace + ".svc",
		})
	}
	for i, id := range in.Slots {
		if id.Cluster == c.Name {
			out = append(out, Rewrite{
				Exact: true, From: dns.SeedName(zone, i), To: strings.Join([]string{
					id.Pod(), in.Services[id.Pool], c.Namespace,
					"svc",
				}, "."),
			})
		}
	}
	if len(services) > 1 {
		return out, nil // no single Service covers all replicas, so the cluster name has no rewrite
	}
	for service := range services {
		for _, name := range in.clusterExclusiveNames(c) {
			if !slices.ContainsFunc(out, func(r Rewrite) bool { return r.Exact && r.From == name }) {
				out = append(out, Rewrite{Exact: true, From: name, To: service + "." + c.Namespace + ".svc"})
			}
		}
	}
	return out, nil
}
