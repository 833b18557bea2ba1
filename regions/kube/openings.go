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

// barred is the traffic that a fault blocks: the given ports of the CIDRs and of the pods in the namespaces.
type barred struct {
	ranges, namespaces []string
	ports              []int32
}

// barredNames covers the cluster DNS pods, which may listen on a different port than their Service, and the address of NodeLocal DNSCache
// (kubernetes.io, "Using NodeLocal DNSCache in Kubernetes Clusters").
func barredNames() barred {
	return barred{
		ranges: []string{"169.254.20.10/32"}, namespaces: []string{"kube-system", "openshift-dns"}, ports: []int32{53, 1053, 5353},
	}
}

func (c *barred) addresses(texts ...string) {
	for _, text := range texts {
		if address, err := netip.ParseAddr(text); err == nil {
			c.ranges = append(c.ranges, netip.PrefixFrom(address, address.BitLen()).String())
		}
	}
}

// otherPeers returns all peers outside the blocked CIDRs. It also selects all namespaces, because some network plugins do not match
// in-cluster pods by IP block.
func (c barred) otherPeers() []networkingv1.NetworkPolicyPeer {
	four, six := networkingv1.IPBlock{CIDR: "0.0.0.0/0"}, networkingv1.IPBlock{CIDR: "::/0"}
	for _, text := range c.ranges {
		if cidr, err := netip.ParsePrefix(text); err == nil && cidr.Addr().Is4() {
			four.Except = append(four.Except, text)
		} else {
			six.Except = append(six.Except, text)
		}
	}
	return []networkingv1.NetworkPolicyPeer{{IPBlock: &four}, {IPBlock: &six}, {NamespaceSelector: &metav1.LabelSelector{}}}
}

// otherPorts returns all ports that are not blocked. It also lists the pods' ports individually, for network plugins without endPort
// support.
func (c barred) otherPorts(own []int32) []networkingv1.NetworkPolicyPort {
	const last = 65535
	var out []networkingv1.NetworkPolicyPort
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
		for _, port := range own {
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

// openings returns the policies that allow blocked egress from any of the pods, and those that allow blocked ingress.
func openings(policies []networkingv1.NetworkPolicy, pods []corev1.Pod, c barred) (out, in []string) {
	for _, p := range policies {
		selector, err := metav1.LabelSelectorAsSelector(&p.Spec.PodSelector)
		if err != nil || !slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return selector.Matches(labels.Set(pod.Labels)) }) {
			continue
		}
		if slices.ContainsFunc(p.Spec.Egress, func(r networkingv1.NetworkPolicyEgressRule) bool { return c.opened(r.Ports, r.To) }) {
			out = append(out, p.Name)
		}
		if slices.ContainsFunc(p.Spec.Ingress, func(r networkingv1.NetworkPolicyIngressRule) bool { return c.opened(r.Ports, r.From) }) {
			in = append(in, p.Name)
		}
	}
	return out, in
}

// opened reports whether a rule allows blocked traffic. Empty ports or peers match everything.
func (c barred) opened(ports []networkingv1.NetworkPolicyPort, peers []networkingv1.NetworkPolicyPeer) bool {
	return (len(ports) == 0 || slices.ContainsFunc(ports, c.hasPort)) && (len(peers) == 0 || slices.ContainsFunc(peers, c.hasPeer))
}

// hasPort assumes that a named port matches, because its number is unknown here.
func (c barred) hasPort(p networkingv1.NetworkPolicyPort) bool {
	if p.Port == nil || p.Port.Type == intstr.String || len(c.ports) == 0 {
		return true
	}
	from, to := p.Port.IntVal, p.Port.IntVal
	if p.EndPort != nil {
		to = *p.EndPort
	}
	return slices.ContainsFunc(c.ports, func(port int32) bool { return from <= port && port <= to })
}

func (c barred) hasPeer(p networkingv1.NetworkPolicyPeer) bool {
	if p.IPBlock != nil {
		return slices.ContainsFunc(c.ranges, func(cidr string) bool { return overlaps(*p.IPBlock, cidr) })
	}
	if p.NamespaceSelector == nil {
		return false // selects only pods in the same namespace
	}
	selector, err := metav1.LabelSelectorAsSelector(p.NamespaceSelector)
	return err == nil && slices.ContainsFunc(c.namespaces, func(name string) bool {
		return selector.Matches(labels.Set{corev1.LabelMetadataName: name})
	})
}

// overlaps reports whether the block, minus its exceptions, contains an address of cidr.
func overlaps(block networkingv1.IPBlock, cidr string) bool {
	whole, err := netip.ParsePrefix(block.CIDR)
	other, otherErr := netip.ParsePrefix(cidr)
	if err != nil || otherErr != nil || !whole.Overlaps(other) {
		return false
	}
	common := other
	if whole.Bits() > other.Bits() {
		common = whole
	}
	return !slices.ContainsFunc(block.Except, func(text string) bool {
		except, err := netip.ParsePrefix(text)
		return err == nil && except.Bits() <= common.Bits() && except.Overlaps(common)
	})
}
