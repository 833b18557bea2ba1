package kube

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// blockedTraffic is the traffic that a fault blocks: the given ports of the CIDRs and of the pods in the namespaces.
type blockedTraffic struct {
	ranges, namespaces []string
	ports              []int32
}

// blockedDNSTraffic covers the cluster DNS pods, which may listen on a different port than their Service, and the address of NodeLocal
// DNSCache (kubernetes.io, "Using NodeLocal DNSCache in Kubernetes Clusters").
func blockedDNSTraffic() blockedTraffic {
	return blockedTraffic{
		ranges: []string{"169.254.20.10/32"}, namespaces: []string{"kube-system", "openshift-dns"}, ports: []int32{53, 1053, 5353},
	}
}

func (c *blockedTraffic) addAddresses(texts ...string) {
	for _, text := range texts {
		if address, err := netip.ParseAddr(text); err == nil {
			c.ranges = append(c.ranges, netip.PrefixFrom(address, address.BitLen()).String())
		}
	}
}

// allowedPeers returns all peers outside the blocked CIDRs. It also selects all namespaces, because some network plugins do not match
// in-cluster pods by IP block.
func (c blockedTraffic) allowedPeers() []networkingv1.NetworkPolicyPeer {
	ipv4, ipv6 := networkingv1.IPBlock{CIDR: "0.0.0.0/0"}, networkingv1.IPBlock{CIDR: "::/0"}
	for _, text := range c.ranges {
		if cidr, err := netip.ParsePrefix(text); err == nil && cidr.Addr().Is4() {
			ipv4.Except = append(ipv4.Except, text)
		} else {
			ipv6.Except = append(ipv6.Except, text)
		}
	}
	return []networkingv1.NetworkPolicyPeer{{IPBlock: &ipv4}, {IPBlock: &ipv6}, {NamespaceSelector: &metav1.LabelSelector{}}}
}

// allowedPorts returns all ports that are not blocked. It also lists the pods' ports individually, for network plugins without endPort
// support.
func (c blockedTraffic) allowedPorts(podPorts []int32) []networkingv1.NetworkPolicyPort {
	const last = 65535
	var out []networkingv1.NetworkPolicyPort
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
		for _, port := range podPorts {
			if !slices.Contains(c.ports, port) {
				out = append(out, portRange(protocol, port, port))
			}
		}
		next := int32(1)
		for _, port := range slices.Sorted(slices.Values(c.ports)) {
			out = append(out, portRange(protocol, next, port-1))
			next = port + 1
		}
		out = append(out, portRange(protocol, next, last))
	}
	return out
}

func portRange(protocol corev1.Protocol, from, to int32) networkingv1.NetworkPolicyPort {
	port := intstr.FromInt32(from)
	out := networkingv1.NetworkPolicyPort{Protocol: &protocol, Port: &port}
	if to > from {
		out.EndPort = &to
	}
	return out
}

// findBypassingPolicies returns the policies that allow blocked egress from any of the pods, and those that allow blocked ingress.
func findBypassingPolicies(policies []networkingv1.NetworkPolicy, pods []corev1.Pod, c blockedTraffic) (egress, ingress []string) {
	for _, p := range policies {
		selector, err := metav1.LabelSelectorAsSelector(&p.Spec.PodSelector)
		if err != nil || !slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return selector.Matches(labels.Set(pod.Labels)) }) {
			continue
		}
		if slices.ContainsFunc(p.Spec.Egress, func(r networkingv1.NetworkPolicyEgressRule) bool {
			return c.isAllowedByRule(r.Ports,
				r.To)
		}) {
			egress = append(egress, p.Name)
		}
		if slices.ContainsFunc(p.Spec.Ingress, func(r networkingv1.NetworkPolicyIngressRule) bool {
			return c.isAllowedByRule(r.Ports,
				r.From)
		}) {
			ingress = append(ingress, p.Name)
		}
	}
	return egress, ingress
}

// isAllowedByRule reports whether a rule allows blocked traffic. Empty ports or peers match everything.
func (c blockedTraffic) isAllowedByRule(ports []networkingv1.NetworkPolicyPort, peers []networkingv1.NetworkPolicyPeer) bool {
	return (len(ports) == 0 || slices.ContainsFunc(ports, c.matchesPort)) && (len(peers) == 0 || slices.ContainsFunc(peers, c.matchesPeer))
}

// matchesPort assumes that a named port matches, because its number is unknown here.
func (c blockedTraffic) matchesPort(p networkingv1.NetworkPolicyPort) bool {
	if p.Port == nil || p.Port.Type == intstr.String || len(c.ports) == 0 {
		return true
	}
	from, to := p.Port.IntVal, p.Port.IntVal
	if p.EndPort != nil {
		to = *p.EndPort
	}
	return slices.ContainsFunc(c.ports, func(port int32) bool { return from <= port && port <= to })
}

func (c blockedTraffic) matchesPeer(p networkingv1.NetworkPolicyPeer) bool {
	if p.IPBlock != nil {
		return slices.ContainsFunc(c.ranges, func(cidr string) bool { return ipBlockOverlaps(*p.IPBlock, cidr) })
	}
	if p.NamespaceSelector == nil {
		return false // selects only pods in the same namespace
	}
	selector, err := metav1.LabelSelectorAsSelector(p.NamespaceSelector)
	return err == nil && slices.ContainsFunc(c.namespaces, func(name string) bool {
		return selector.Matches(labels.Set{corev1.LabelMetadataName: name})
	})
}

// ipBlockOverlaps reports whether the block, minus its exceptions, contains an address of cidr.
func ipBlockOverlaps(block networkingv1.IPBlock, cidr string) bool {
	blockRange, err := netip.ParsePrefix(block.CIDR)
	other, otherErr := netip.ParsePrefix(cidr)
	if err != nil || otherErr != nil || !blockRange.Overlaps(other) {
		return false
	}
	common := other
	if blockRange.Bits() > other.Bits() {
		common = blockRange
	}
	return !slices.ContainsFunc(block.Except, func(text string) bool {
		except, err := netip.ParsePrefix(text)
		return err == nil && except.Bits() <= common.Bits() && except.Overlaps(common)
	})
}
