package regions

import (
	"cmp"
	"net/netip"
	"slices"
)

// The values of spec.network.mode.
const (
	NetworkFlat         = "flat"
	NetworkLoadBalancer = "loadBalancer"
	NetworkHost         = "hostNetwork"
)

// The values of spec.network.addresses.public.
const (
	PublicAddressesRefused = "refused"
	PublicAddressesAllowed = "allowed"
)

// The values of loadBalancer.nodePorts.
const (
	NodePortsEnabled  = "enabled"
	NodePortsDisabled = "disabled"
)

// Network describes how replicas in different clusters connect to each other.
type Network struct {
	// the address at which a replica is reached from other clusters: its pod IP (flat), its own internal load balancer (loadBalancer),
	// or its node's IP address (hostNetwork)
	Mode string `yaml:"mode,omitempty" json:"mode,omitempty"`
	// LoadBalancer configures each replica's load balancer in mode loadBalancer. When you switch to mode flat, keep it until the switch
	// has finished.
	LoadBalancer *LoadBalancer `yaml:"loadBalancer,omitempty" json:"loadBalancer,omitempty"`
	// Addresses determines which load balancer and node addresses quorate accepts. Default: only private addresses.
	Addresses *AddressPolicy `yaml:"addresses,omitempty" json:"addresses,omitempty"`
}

// LoadBalancer configures the replicas' Services of type LoadBalancer.
type LoadBalancer struct {
	// Preset selects the annotations and the class that request an internal load balancer from a platform. With none, only your own
	// annotations are set.
	Preset string `yaml:"preset,omitempty" json:"preset,omitempty"`
	// ClassName is the Services' loadBalancerClass. Default: the preset's class.
	ClassName string `yaml:"className,omitempty" json:"className,omitempty"`
	// Annotations are set on every Service, and override those of the preset. In a value, {pod} and {cluster} are replaced for each
	// replica.
	Annotations map[string]string `yaml:"annotations,omitempty" json:"annotations,omitempty"`
	// Ports are the TCP ports to expose. They are required if public addresses are allowed. Default: all TCP ports of the replica's
	// containers and of its headless Service.
	Ports []int `yaml:"ports,omitempty" json:"ports,omitempty"`
	// SourceRanges are the Services' loadBalancerSourceRanges: the CIDR ranges that may connect. Default: any address.
	SourceRanges []string `yaml:"sourceRanges,omitempty" json:"sourceRanges,omitempty"`
	// NodePorts controls whether the Services have node ports, which bypass sourceRanges. With disabled, quorate sets
	// allocateLoadBalancerNodePorts to false and releases existing node ports. The load balancer must work without them, as MetalLB does.
	NodePorts string `yaml:"nodePorts,omitempty" json:"nodePorts,omitempty"`
}

// AddressPolicy determines the addresses at which replicas may be exposed.
type AddressPolicy struct {
	// Public controls whether a load balancer or a replica's node may have a public IP address. It can only be allowed if the replicas
	// require TLS.
	Public string `yaml:"public,omitempty" json:"public,omitempty"`
	// PrivateCIDRs are further ranges that are not reachable from the internet in your network. The ranges of RFC 1918, RFC 4193 and
	// RFC 6598 are always private.
	PrivateCIDRs []string `yaml:"privateCIDRs,omitempty" json:"privateCIDRs,omitempty"`
}

// UsesLoadBalancers reports whether replicas in other clusters are reached through load balancers.
func (t *Topology) UsesLoadBalancers() bool { return t.Spec.Network.Mode == NetworkLoadBalancer }

// MayHaveLoadBalancers reports whether load balancer Services must be read: in mode loadBalancer, and during a switch to mode flat.
func (t *Topology) MayHaveLoadBalancers() bool { return t.Spec.Network.LoadBalancer != nil }

// UsesHostNetwork reports whether the replicas run in their nodes' network namespace.
func (t *Topology) UsesHostNetwork() bool { return t.Spec.Network.Mode == NetworkHost }

// AllowsPublicAddresses reports whether replicas may be exposed at public addresses. They never may while they accept plaintext.
func (t *Topology) AllowsPublicAddresses() bool {
	policy := t.Spec.Network.Addresses
	return policy != nil && policy.Public == PublicAddressesAllowed && RequiresCertificates(t)
}

// IsPrivateAddress reports whether an address is unreachable from the internet, by its standard range or according to the topology.
func (t *Topology) IsPrivateAddress(address netip.Addr) bool {
	address = address.Unmap()
	private := []string{"100.64.0.0/10"} // RFC 6598
	if policy := t.Spec.Network.Addresses; policy != nil {
		private = append(private, policy.PrivateCIDRs...)
	}
	return address.IsPrivate() || slices.ContainsFunc(ParsePrefixes(private), func(p netip.Prefix) bool { return p.Contains(address) })
}

// HasOverlappingPodCIDRs reports whether the topology gives two clusters a common pod address.
func (t *Topology) HasOverlappingPodCIDRs() bool {
	var earlier []netip.Prefix
	for _, c := range t.OrderedClusters() {
		own := ParsePrefixes(c.PodCIDRs)
		if slices.ContainsFunc(own, func(p netip.Prefix) bool { return slices.ContainsFunc(earlier, p.Overlaps) }) {
			return true
		}
		earlier = append(earlier, own...)
	}
	return false
}

// ParsePrefixes skips invalid ranges, which validation reports.
func ParsePrefixes(cidrs []string) []netip.Prefix {
	var out []netip.Prefix
	for _, text := range cidrs {
		if prefix, err := netip.ParsePrefix(text); err == nil {
			out = append(out, prefix)
		}
	}
	return out
}

// LoadBalancerOf returns a cluster's effective settings: the preset, overridden by spec.network.loadBalancer and then by the cluster.
func (t *Topology) LoadBalancerOf(c Cluster) LoadBalancer {
	all, own := *cmp.Or(t.Spec.Network.LoadBalancer, &LoadBalancer{}), *cmp.Or(c.LoadBalancer, &LoadBalancer{})
	out := LoadBalancer{Preset: cmp.Or(own.Preset, all.Preset), Ports: all.Ports, SourceRanges: all.SourceRanges}
	preset := LoadBalancerPresets()[out.Preset]
	out.ClassName = cmp.Or(own.ClassName, all.ClassName, preset.className)
	out.NodePorts = cmp.Or(own.NodePorts, all.NodePorts)
	out.Annotations = mergeOverrides(mergeOverrides(preset.Annotations, all.Annotations), own.Annotations)
	if len(own.Ports) > 0 {
		out.Ports = own.Ports
	}
	if len(own.SourceRanges) > 0 {
		out.SourceRanges = own.SourceRanges
	}
	return out
}
