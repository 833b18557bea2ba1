// Package hosts computes the emulated hosts of a sandbox with real containers, with their routes and packet filters. It performs no I/O.
// Start with NewLayout.
//
// An emulated host is a set of namespaces (network, mount, PID, IPC and UTS) with one address on the sandbox's bridge. It runs a
// cluster's control plane, one of its nodes, or clients.
package places

import (
	"fmt"
	"net/netip"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Kind is the role of an emulated host.
type Kind string

// The kinds of emulated hosts.
const (
	ControlPlane Kind = "control plane"
	Node         Kind = "node"
	Outside      Kind = "outside"
)

// Place is one emulated host.
type Place struct {
	Name    string
	Kind    Kind
	Side    string       // the name that partitions use: the cluster's, or the client host's own
	Index   int          // of the cluster or client host in the sandbox's spec
	Number  int          // within the cluster; nodes only
	Zone    string       // nodes only
	Address netip.Addr   // on the bridge
	Pods    netip.Prefix // the pod CIDR; nodes only
}

// Map lists the emulated hosts of one sandbox and their addresses.
type Map struct {
	Plan   addresses.Plan
	Places []Place // each cluster's control plane and nodes, then the client hosts
	spec   *state.Spec
}

// Of computes the layout of a sandbox from its spec.
func Of(spec *state.Spec) (Map, error) {
	plan, err := addresses.Parse(spec.Network)
	if err != nil {
		return Map{}, fmt.Errorf("read the network of sandbox %s: %w", spec.Name, err)
	}
	plan.DualStack = spec.DualStack
	m := Map{Plan: plan, spec: spec}
	for c, cluster := range spec.Clusters {
		m.Places = append(m.Places, Place{
			Name: cluster.Name, Kind: ControlPlane, Side: cluster.Name, Index: c, Address: plan.ControlPlane(c),
		})
		for n := range spec.Nodes {
			m.Places = append(m.Places, Place{
				Name: NodeName(cluster.Name, n), Kind: Node, Side: cluster.Name, Index: c, Number: n,
				Zone: cluster.Zones[n%len(cluster.Zones)], Address: plan.Node(c, n), Pods: plan.PodsOf(c, n),
			})
		}
	}
	for k, name := range spec.Outside {
		m.Places = append(m.Places, Place{Name: name, Kind: Outside, Side: name, Index: k, Address: plan.Outside(k)})
	}
	return m, nil
}

// NodeName returns the name of a cluster's nth node, which is also its host name.
func NodeName(cluster string, n int) string { return fmt.Sprintf("%s-n%d", cluster, n) }

// Of returns the hosts on one side of a partition: a whole cluster, or one client host.
func (m Map) Of(side string) []Place {
	var found []Place
	for _, place := range m.Places {
		if place.Side == side {
			found = append(found, place)
		}
	}
	return found
}

// Find returns the host with the given name and kind, or an error that lists the hosts of that kind.
func (m Map) Find(name string, kind Kind) (Place, error) {
	var known []string
	for _, place := range m.Places {
		if place.Kind != kind {
			continue
		}
		if place.Name == name {
			return place, nil
		}
		known = append(known, place.Name)
	}
	return Place{}, fmt.Errorf("sandbox %s has no %s %q; available: %v", m.spec.Name, kind, name, known)
}

// Route is a destination network and its gateway.
type Route struct {
	To  netip.Prefix
	Via netip.Addr
}

// Routes returns the routes from a host to the pods of all other nodes. The zero Host means this machine, which gets no IPv6 routes. Host
// addresses need no routes, because they are on the bridge.
func (m Map) Routes(from Place) []Route {
	var routes []Route
	for _, place := range m.Places {
		if place.Kind != Node || place.Name == from.Name {
			continue
		}
		via := m.Plan.Addresses(place.Address)
		for family, pods := range m.Plan.Networks(place.Pods) {
			if family == 0 || from.Name != "" {
				routes = append(routes, Route{To: pods, Via: via[family]})
			}
		}
	}
	return routes
}

// sources returns the host and pod CIDRs of one side of a partition.
func (m Map) sources(side string) []netip.Prefix {
	for c, cluster := range m.spec.Clusters {
		if cluster.Name == side {
			return append(m.Plan.Networks(m.Plan.HostsOf(c)), m.Plan.Networks(m.Plan.Pods(c))...)
		}
	}
	for k, name := range m.spec.Outside {
		if name == side {
			address := m.Plan.Outside(k)
			return m.Plan.Networks(netip.PrefixFrom(address, address.BitLen()))
		}
	}
	return nil
}

// Filter lists the sources whose packets a host drops during network partitions.
type Filter struct {
	Silent []netip.Prefix
	Deaf   []netip.Prefix // drops new connections, but accepts replies
}

// Filter returns the filter that enforces the sandbox's partitions on a host.
func (m Map) Filter(at Place) Filter {
	var filter Filter
	for _, partition := range m.spec.Partitions {
		switch {
		case at.Side == partition.To && partition.OneWay:
			filter.Deaf = append(filter.Deaf, m.sources(partition.From)...)
		case at.Side == partition.To:
			filter.Silent = append(filter.Silent, m.sources(partition.From)...)
		case at.Side == partition.From && !partition.OneWay:
			filter.Silent = append(filter.Silent, m.sources(partition.To)...)
		}
	}
	return filter
}

// Sides returns the names that a partition can refer to: the clusters, then the client hosts.
func (m Map) Sides() []string {
	var sides []string
	for _, cluster := range m.spec.Clusters {
		sides = append(sides, cluster.Name)
	}
	return append(sides, m.spec.Outside...)
}
