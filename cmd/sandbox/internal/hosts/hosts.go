// Package hosts computes the emulated hosts of a sandbox with real containers, with their routes and packet filters. It performs no I/O.
// Start with NewLayout.
//
// An emulated host is a set of namespaces (network, mount, PID, IPC and UTS) with one address on the sandbox's bridge. It runs a
// cluster's control plane, one of its nodes, or clients.
package hosts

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
	Client       Kind = "outside"
)

// Host is one emulated host.
type Host struct {
	Name          string
	Kind          Kind
	PartitionSide string       // the name that partitions use: the cluster's, or the client host's own
	Index         int          // of the cluster or client host in the sandbox's spec
	NodeIndex     int          // within the cluster; nodes only
	Zone          string       // nodes only
	Address       netip.Addr   // on the bridge
	Pods          netip.Prefix // the pod CIDR; nodes only
}

// Layout lists the emulated hosts of one sandbox and their addresses.
type Layout struct {
	Plan  addresses.Plan
	Hosts []Host // each cluster's control plane and nodes, then the client hosts
	spec  *state.Spec
}

// NewLayout computes the layout of a sandbox from its spec.
func NewLayout(spec *state.Spec) (Layout, error) {
	plan, err := addresses.Parse(spec.Network)
	if err != nil {
		return Layout{}, fmt.Errorf("read the network of sandbox %s: %w", spec.Name, err)
	}
	plan.DualStack = spec.DualStack
	l := Layout{Plan: plan, spec: spec}
	for c, cluster := range spec.Clusters {
		l.Hosts = append(l.Hosts, Host{
			Name: cluster.Name, Kind: ControlPlane, PartitionSide: cluster.Name, Index: c, Address: plan.ControlPlaneIP(c),
		})
		for n := range spec.Nodes {
			l.Hosts = append(l.Hosts, Host{
				Name: NodeName(cluster.Name, n), Kind: Node, PartitionSide: cluster.Name, Index: c, NodeIndex: n,
				Zone: cluster.Zones[n%len(cluster.Zones)], Address: plan.NodeIP(c, n), Pods: plan.NodePodCIDR(c, n),
			})
		}
	}
	for k, name := range spec.ClientHosts {
		l.Hosts = append(l.Hosts, Host{Name: name, Kind: Client, PartitionSide: name, Index: k, Address: plan.ClientHostIP(k)})
	}
	return l, nil
}

// NodeName returns the name of a cluster's nth node, which is also its host name.
func NodeName(cluster string, n int) string { return fmt.Sprintf("%s-n%d", cluster, n) }

// HostsOnPartitionSide returns the hosts on one side of a partition: a whole cluster, or one client host.
func (l Layout) HostsOnPartitionSide(side string) []Host {
	var found []Host
	for _, host := range l.Hosts {
		if host.PartitionSide == side {
			found = append(found, host)
		}
	}
	return found
}

// FindHost returns the host with the given name and kind, or an error that lists the hosts of that kind.
func (l Layout) FindHost(name string, kind Kind) (Host, error) {
	var known []string
	for _, host := range l.Hosts {
		if host.Kind != kind {
			continue
		}
		if host.Name == name {
			return host, nil
		}
		known = append(known, host.Name)
	}
	return Host{}, fmt.Errorf("sandbox %s has no %s %q; available: %v", l.spec.Name, kind, name, known)
}

// Route is a destination network and its gateway.
type Route struct {
	To  netip.Prefix
	Via netip.Addr
}

// PodRoutes returns the routes from a host to the pods of all other nodes. The zero Host means this machine, which gets no IPv6 routes.
// Host addresses need no routes, because they are on the bridge.
func (l Layout) PodRoutes(from Host) []Route {
	var routes []Route
	for _, host := range l.Hosts {
		if host.Kind != Node || host.Name == from.Name {
			continue
		}
		via := l.Plan.DualStackAddresses(host.Address)
		for family, pods := range l.Plan.Networks(host.Pods) {
			if family == 0 || from.Name != "" {
				routes = append(routes, Route{To: pods, Via: via[family]})
			}
		}
	}
	return routes
}

// sourceCIDRs returns the host and pod CIDRs of one side of a partition.
func (l Layout) sourceCIDRs(side string) []netip.Prefix {
	for c, cluster := range l.spec.Clusters {
		if cluster.Name == side {
			return append(l.Plan.Networks(l.Plan.ClusterHostCIDR(c)), l.Plan.Networks(l.Plan.PodCIDR(c))...)
		}
	}
	for k, name := range l.spec.ClientHosts {
		if name == side {
			address := l.Plan.ClientHostIP(k)
			return l.Plan.Networks(netip.PrefixFrom(address, address.BitLen()))
		}
	}
	return nil
}

// PacketFilter lists the sources whose packets a host drops during network partitions.
type PacketFilter struct {
	DropAllFrom []netip.Prefix
	DropNewFrom []netip.Prefix // drops new connections, but accepts replies
}

// PacketFilterFor returns the filter that enforces the sandbox's partitions on a host.
func (l Layout) PacketFilterFor(host Host) PacketFilter {
	var filter PacketFilter
	for _, partition := range l.spec.Partitions {
		switch {
		case host.PartitionSide == partition.To && partition.OneWay:
			filter.DropNewFrom = append(filter.DropNewFrom, l.sourceCIDRs(partition.From)...)
		case host.PartitionSide == partition.To:
			filter.DropAllFrom = append(filter.DropAllFrom, l.sourceCIDRs(partition.From)...)
		case host.PartitionSide == partition.From && !partition.OneWay:
			filter.DropAllFrom = append(filter.DropAllFrom, l.sourceCIDRs(partition.To)...)
		}
	}
	return filter
}

// PartitionSides returns the names that a partition can refer to: the clusters, then the client hosts.
func (l Layout) PartitionSides() []string {
	var sides []string
	for _, cluster := range l.spec.Clusters {
		sides = append(sides, cluster.Name)
	}
	return append(sides, l.spec.ClientHosts...)
}
