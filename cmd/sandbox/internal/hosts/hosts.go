// Package hosts computes the emulated hosts of a sandbox with real containers, with their routes and packet filters. It performs no I/O.
// Start with NewLayout.
//
// An emulated host is a set of namespaces (network, mount, PID, IPC and UTS) with one address on the sandbox's bridge. It runs a
// cluster's control plane, one of its nodes, clients, or the simulated load balancer.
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
	LoadBalancer Kind = "load balancer"
	DelayLine    Kind = "delay line"
)

// Host is one emulated host.
type Host struct {
	Name          string
	Kind          Kind
	PartitionSide string       // the name that partitions use: the cluster's, or the client host's own; empty for the load balancer
	Index         int          // of the cluster or client host in the sandbox's spec
	NodeIndex     int          // within the cluster; nodes only
	Zone          string       // nodes only
	Address       netip.Addr   // on the bridge
	Pods          netip.Prefix // the pod CIDR; nodes only
}

// Layout lists the emulated hosts of one sandbox and their addresses.
type Layout struct {
	Plan  addresses.Plan
	Hosts []Host // each cluster's control plane and nodes, then the client hosts and the load balancer
	spec  *state.Spec
}

// NewLayout computes the layout of a sandbox from its spec.
func NewLayout(spec *state.Spec) (Layout, error) {
	plan, err := addresses.Parse(spec.Network)
	if err != nil {
		return Layout{}, fmt.Errorf("read the network of sandbox %s: %w", spec.Name, err)
	}
	plan.DualStack, plan.Overlay = spec.DualStack, spec.HasOverlayNetwork()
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
	if spec.LoadBalancer == state.LoadBalancerSimulated {
		l.Hosts = append(l.Hosts, Host{Name: state.LoadBalancerHostName, Kind: LoadBalancer, Address: plan.LoadBalancerHostIP()})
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
	Via netip.Addr // the zero value means that the destination is on the bridge
}

// Routes returns all routes that the sandbox adds to a host. The zero Host means this machine.
func (l Layout) Routes(from Host) []Route {
	routes := l.PodRoutes(from)
	if l.spec.LoadBalancer != "" && from.Kind != LoadBalancer {
		routes = append(routes, Route{To: l.Plan.AllLoadBalancersCIDR()})
	}
	if l.Plan.Overlay && from.Name == "" {
		// The pods are unreachable. This route keeps packets for them from leaving through the machine's default gateway.
		routes = append(routes, Route{To: l.Plan.PodCIDR(0)})
	}
	if from.Kind == Node {
		// A node has no default route, but its processes need a route before kube-proxy can translate a Service IP.
		for _, services := range l.Plan.Networks(l.Plan.ServiceCIDR(from.Index)) {
			routes = append(routes, Route{To: services})
		}
	}
	return routes
}

// PodRoutes returns the routes from a host to the pods of all other nodes. The zero Host means this machine, which gets no IPv6 routes.
// Host addresses need no routes, because they are on the bridge. With an overlay network, only a cluster's own hosts get routes.
func (l Layout) PodRoutes(from Host) []Route {
	var routes []Route
	for _, host := range l.Hosts {
		if host.Kind != Node || host.Name == from.Name || l.Plan.Overlay && host.PartitionSide != from.PartitionSide {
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

// ClusterSourceCIDRs returns the source addresses that a cluster's packets have on the bridge.
func (l Layout) ClusterSourceCIDRs(cluster int) []netip.Prefix {
	sources := l.Plan.Networks(l.Plan.ClusterHostCIDR(cluster))
	if !l.Plan.Overlay {
		sources = append(sources, l.Plan.Networks(l.Plan.PodCIDR(cluster))...)
	}
	if l.spec.LoadBalancer != "" {
		sources = append(sources, l.Plan.LoadBalancerCIDR(cluster))
	}
	return sources
}

// sourceCIDRs returns the source addresses of one side of a partition.
func (l Layout) sourceCIDRs(side string) []netip.Prefix {
	for c, cluster := range l.spec.Clusters {
		if cluster.Name == side {
			return l.ClusterSourceCIDRs(c)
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

// PacketFilter lists the packets that a host drops or masquerades.
type PacketFilter struct {
	DropAllFrom []netip.Prefix
	DropNewFrom []netip.Prefix // drops new connections, but accepts replies

	ByDestination []DestinationFilter
	Masquerade    []netip.Prefix // packets that leave these networks get the host's address
}

// DestinationFilter drops only packets for one destination.
type DestinationFilter struct {
	To                       netip.Prefix
	DropAllFrom, DropNewFrom []netip.Prefix
}

// PacketFilterFor returns the filter that enforces the sandbox's partitions and its pod network on a host.
func (l Layout) PacketFilterFor(host Host) PacketFilter {
	if host.Kind == LoadBalancer {
		return l.loadBalancerFilter()
	}
	filter := l.partitionFilter(host.PartitionSide)
	if host.Kind == Node && l.Plan.Overlay {
		filter.Masquerade = l.Plan.Networks(l.Plan.PodCIDR(host.Index))
	}
	if host.Kind == Node && l.spec.PodNetwork == state.PodNetworkIsolated {
		// Only the node's own addresses are blocked, because MetalLB receives the packets for its addresses on the nodes.
		for _, to := range l.hostPrefixes(host) {
			filter.ByDestination = append(filter.ByDestination, DestinationFilter{To: to, DropAllFrom: l.foreignNodeAddresses(host)})
		}
	}
	return filter
}

func (l Layout) hostPrefixes(host Host) []netip.Prefix {
	return l.Plan.Networks(netip.PrefixFrom(host.Address, host.Address.BitLen()))
}

// foreignNodeAddresses returns the addresses of the nodes in all other clusters.
func (l Layout) foreignNodeAddresses(node Host) []netip.Prefix {
	var found []netip.Prefix
	for _, host := range l.Hosts {
		if host.Kind == Node && host.Index != node.Index {
			found = append(found, l.hostPrefixes(host)...)
		}
	}
	return found
}

// loadBalancerFilter puts each cluster's load balancers on that cluster's side of a partition.
func (l Layout) loadBalancerFilter() PacketFilter {
	var filter PacketFilter
	for c, cluster := range l.spec.Clusters {
		if side := l.partitionFilter(cluster.Name); len(side.DropAllFrom)+len(side.DropNewFrom) > 0 {
			filter.ByDestination = append(filter.ByDestination, DestinationFilter{
				To: l.Plan.LoadBalancerCIDR(c), DropAllFrom: side.DropAllFrom, DropNewFrom: side.DropNewFrom,
			})
		}
	}
	return filter
}

func (l Layout) partitionFilter(side string) PacketFilter {
	var filter PacketFilter
	for _, partition := range l.spec.Partitions {
		switch {
		case side == partition.To && partition.OneWay:
			filter.DropNewFrom = append(filter.DropNewFrom, l.sourceCIDRs(partition.From)...)
		case side == partition.To:
			filter.DropAllFrom = append(filter.DropAllFrom, l.sourceCIDRs(partition.From)...)
		case side == partition.From && !partition.OneWay:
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
