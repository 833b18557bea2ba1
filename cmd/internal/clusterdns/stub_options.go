package clusterdns

import (
	"fmt"
	"net/netip"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/regions"
)

// StubOptions describes the desired stub domain configuration.
type StubOptions struct {
	Clusters  []string                    // in rollout order
	ForwardTo []netip.AddrPort            // the zone's DNS servers; defaults to those in the topology
	Chain     bool                        // no DNS servers: each cluster's DNS resolves its own replicas
	Servers   map[string][]netip.AddrPort // with Chain: each cluster's DNS address, as other clusters reach it
	Flavour   stub.Flavour                // detected if empty
	ConfigMap string                      // defaults to the flavour's usual name
	Remove    bool
	Force     bool
}

// DesiredEntry returns the stub domain entry for one cluster. services maps each pool to its governing Service, and seeds are the
// replicas that the seed DNS names point to.
func (w StubOptions) DesiredEntry(t *regions.Topology, services map[string]string, seeds []regions.ReplicaID,
	cluster string,
) (stub.Entry, error) {
	if w.Remove { // removal needs no forwarding targets
		return stub.Entry{Deployment: t.Metadata.Name, Zone: dns.Canonical(t.Spec.DNS.Zone)}, nil
	}
	if w.Chain {
		return stub.ForwardingChainEntry(stub.ChainInput{Topology: t, Slots: seeds, Services: services, Servers: w.Servers}, cluster)
	}
	servers := w.ForwardTo
	if len(servers) == 0 {
		var err error
		if servers, err = dnsServersForCluster(t, cluster); err != nil {
			return stub.Entry{}, err
		}
	}
	return stub.DelegationEntry(t, servers)
}

// dnsServersForCluster returns the in-cluster DNS server or, if there is none, the topology's authoritative DNS servers.
func dnsServersForCluster(t *regions.Topology, name string) ([]netip.AddrPort, error) {
	addresses := t.Spec.DNS.Authorities
	if c, _ := t.ClusterByName(name); t.InClusterDNSServer() != nil {
		addresses = c.DNSServers
	}
	var out []netip.AddrPort
	for _, text := range addresses {
		server, err := stub.ParseServer(text)
		if err != nil {
			return nil, fmt.Errorf("cluster %s: %w", name, err)
		}
		out = append(out, server)
	}
	return out, nil
}
