package cli

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/clusterdns"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/regions"
)

// wish converts the flags to a request for the deployment's clusters.
func (o stubOptions) wish(d *session.Deployment) (clusterdns.Wish, error) {
	out := clusterdns.Wish{
		Clusters: slices.DeleteFunc(d.Names(), func(name string) bool { return len(o.clusters) > 0 && !slices.Contains(o.clusters, name) }),
		Chain:    o.chain, Servers: map[string][]netip.AddrPort{}, Flavour: stub.Flavour(o.flavour), ConfigMap: o.configMap,
		Remove: o.remove, Force: o.force,
	}
	var problems error
	for _, name := range o.clusters {
		if _, ok := d.Topology.ClusterByName(name); !ok {
			problems = errors.Join(problems, noSuchCluster("--cluster", name, d))
		}
	}
	for _, text := range o.to {
		server, err := stub.ParseServer(text)
		if err != nil {
			problems = errors.Join(problems, fmt.Errorf("--to: %w", err))
		}
		out.To = append(out.To, server)
	}
	for _, text := range o.addresses {
		name, address, _ := strings.Cut(text, "=")
		server, err := stub.ParseServer(address)
		if _, ok := d.Topology.ClusterByName(name); !ok {
			err = fmt.Errorf("cluster %s not found in %s; available clusters: %s", name, d.File, strings.Join(d.Names(), ", "))
		}
		if err != nil {
			problems = errors.Join(problems, fmt.Errorf("--dns-address %s: %w", text, err))
		}
		out.Servers[name] = append(out.Servers[name], server)
	}
	if problems != nil {
		return out, failure.Invalid(problems)
	}
	return out, nil
}

// stubEntries returns the desired stub domain entry of each selected cluster.
func stubEntries(d *session.Deployment, wish clusterdns.Wish, slots []regions.ReplicaID) (map[string]stub.Entry, error) {
	out, services := map[string]stub.Entry{}, map[string]string{}
	for _, name := range d.Names() {
		maps.Copy(services, d.Services(name))
	}
	for _, name := range wish.Clusters {
		entry, err := wish.Entry(d.Topology, services, slots, name)
		switch {
		case err == nil:
			out[name] = entry
		case wish.Chain:
			return nil, failure.Advise(failure.Invalid(err), "pass --dns-address CLUSTER=IP for each cluster. IP is the address at "+
				"which other clusters reach that cluster's CoreDNS")
		default:
			return nil, failure.Advise(failure.Invalid(err), "pass the DNS server's address with --to IP, or set spec.dns.authorities "+
				"in the topology. If you have no DNS server, run `quorate dns stub --chain`")
		}
	}
	return out, nil
}
