// Package addresses computes the IP addresses of a sandbox with real containers. Every address is derived from the sandbox's CIDR block
// and the index of a cluster or host, so only the block has to be stored. Start with [Plan].
//
// All addresses are in 198.18.0.0/15, which RFC 2544 (section C.2.2) and RFC 6890 reserve for benchmarking, so they do not conflict with
// real networks. Each sandbox uses one of its eight /18 blocks. The /24 subnets of a block are, by index:
//
//	0       hosts on the bridge: .1 is the bridge (this machine), .2 the simulated load balancer, .3 the delay line,
//	        .16·(c+1) the control plane of cluster c, .16·(c+1)+1+n its node n, and .128+k client host k
//	1+c     Service IPs of cluster c: .1 is the API server and .10 the cluster DNS
//	8+8c+n  pods of node n of cluster c; the enclosing /21 is the cluster's pod CIDR
//
// A sandbox therefore has at most 7 clusters of 8 nodes, and the hosts of a cluster form one /28. With an overlay network, every
// cluster uses the pod CIDR of cluster 0. With load balancers, subnet 56+c contains the load balancer addresses of cluster c, so the
// sandbox has at most 6 clusters.
//
// In a dual-stack sandbox, every IPv4 address except this machine's is also embedded in an IPv6 address: 198.18.8.3 becomes
// 2001:db8::198.18.8.3. 2001:db8::/32 is reserved for documentation (RFC 3849) and is not routed.
package addresses

import (
	"fmt"
	"net/netip"
)

// Capacity of one block.
const (
	MaxClusters    = 7
	MaxNodes       = 8 // per cluster
	MaxClientHosts = 100

	MaxClustersWithLoadBalancers = MaxClusters - 1
)

const (
	blockPrefixLength    = 18
	blockCount           = 8
	firstClientHostOctet = 128
	loadBalancerSubnet   = 8 + 8*MaxClustersWithLoadBalancers
)

// ReservedCIDR returns the range that contains the blocks of all sandboxes.
func ReservedCIDR() netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{198, 18, 0, 0}), 15)
}

// Plan is the address layout of one block. The indexes passed to its methods must be below the limits above.
type Plan struct {
	DualStack bool // hosts, pods and Services also have IPv6 addresses
	Overlay   bool // all clusters have the same pod CIDR
	block     netip.Prefix
}

// AllPlans returns one plan for each block.
func AllPlans() []Plan {
	plans := make([]Plan, blockCount)
	for i := range plans {
		third := i * 64
		address := netip.AddrFrom4([4]byte{198, byte(18 + third/256), byte(third % 256), 0})
		plans[i] = Plan{block: netip.PrefixFrom(address, blockPrefixLength)}
	}
	return plans
}

// Parse returns the plan whose CIDR is block.
func Parse(block string) (Plan, error) {
	for _, plan := range AllPlans() {
		if plan.CIDR().String() == block {
			return plan, nil
		}
	}
	return Plan{}, fmt.Errorf("%q is not one of the eight /18 subnets of %s", block, ReservedCIDR())
}

// CIDR returns the plan's /18 block.
func (p Plan) CIDR() netip.Prefix { return p.block }

// DualStackAddresses returns the IPv4 address and, in a dual-stack sandbox, the corresponding IPv6 address.
func (p Plan) DualStackAddresses(address netip.Addr) []netip.Addr {
	if !p.DualStack {
		return []netip.Addr{address}
	}
	ipv6 := netip.MustParseAddr("2001:db8::").As16()
	last := address.As4()
	copy(ipv6[12:], last[:])
	return []netip.Addr{address, netip.AddrFrom16(ipv6)}
}

// Networks returns the IPv4 CIDR and, in a dual-stack sandbox, the corresponding IPv6 CIDR. The template cluster.yaml calls it by name.
func (p Plan) Networks(network netip.Prefix) []netip.Prefix {
	var networks []netip.Prefix
	for _, address := range p.DualStackAddresses(network.Addr()) {
		networks = append(networks, netip.PrefixFrom(address, address.BitLen()-network.Addr().BitLen()+network.Bits()))
	}
	return networks
}

// addressAt returns the address with the given last octet in the given /24 of the block.
func (p Plan) addressAt(subnet, last int) netip.Addr {
	bytes := p.block.Addr().As4()
	bytes[2] += byte(subnet)
	bytes[3] = byte(last)
	return netip.AddrFrom4(bytes)
}

// HostCIDR returns the subnet of the bridge.
func (p Plan) HostCIDR() netip.Prefix { return netip.PrefixFrom(p.addressAt(0, 0), 24) }

// BridgeIP returns this machine's address on the bridge.
func (p Plan) BridgeIP() netip.Addr { return p.addressAt(0, 1) }

// ControlPlaneIP returns the address of the cluster's API server.
func (p Plan) ControlPlaneIP(cluster int) netip.Addr { return p.addressAt(0, 16*(cluster+1)) }

// NodeIP returns a node's address on the bridge.
func (p Plan) NodeIP(cluster, node int) netip.Addr { return p.addressAt(0, 16*(cluster+1)+1+node) }

// ClusterHostCIDR returns the subnet that contains only the cluster's control plane and nodes.
func (p Plan) ClusterHostCIDR(cluster int) netip.Prefix {
	return netip.PrefixFrom(p.ControlPlaneIP(cluster), 28)
}

// ClientHostIP returns the address of a client host, which belongs to no cluster.
func (p Plan) ClientHostIP(client int) netip.Addr { return p.addressAt(0, firstClientHostOctet+client) }

// ServiceCIDR returns the range of the cluster's Service IPs.
func (p Plan) ServiceCIDR(cluster int) netip.Prefix {
	return netip.PrefixFrom(p.addressAt(1+cluster, 0), 24)
}

// APIServiceIP returns the IP of the cluster's kubernetes Service.
func (p Plan) APIServiceIP(cluster int) netip.Addr { return p.addressAt(1+cluster, 1) }

// DNSServiceIP returns the IP of the cluster's DNS Service.
func (p Plan) DNSServiceIP(cluster int) netip.Addr { return p.addressAt(1+cluster, 10) }

// PodCIDR returns the cluster's pod network.
func (p Plan) PodCIDR(cluster int) netip.Prefix {
	return netip.PrefixFrom(p.addressAt(p.firstPodSubnet(cluster), 0), 21)
}

// NodePodCIDR returns the part of the pod network that is assigned to a node.
func (p Plan) NodePodCIDR(cluster, node int) netip.Prefix {
	return netip.PrefixFrom(p.addressAt(p.firstPodSubnet(cluster)+node, 0), 24)
}

func (p Plan) firstPodSubnet(cluster int) int {
	if p.Overlay {
		return 8
	}
	return 8 + 8*cluster
}

// LoadBalancerHostIP returns the address of the host that runs the simulated load balancer and its DNS server.
func (p Plan) LoadBalancerHostIP() netip.Addr { return p.addressAt(0, 2) }

// DelayLineHostIP returns the address of the host that adds latency and bandwidth limits.
func (p Plan) DelayLineHostIP() netip.Addr { return p.addressAt(0, 3) }

// AllLoadBalancersCIDR returns the range that contains the load balancer addresses of all clusters.
func (p Plan) AllLoadBalancersCIDR() netip.Prefix {
	return netip.PrefixFrom(p.addressAt(loadBalancerSubnet, 0), 21)
}

// LoadBalancerCIDR returns the range of the cluster's load balancer addresses.
func (p Plan) LoadBalancerCIDR(cluster int) netip.Prefix {
	return netip.PrefixFrom(p.addressAt(loadBalancerSubnet+cluster, 0), 24)
}
