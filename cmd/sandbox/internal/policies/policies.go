// Package policies evaluates networking.k8s.io/v1 NetworkPolicies for the simulator. Start with AllowsConnection.
package policies

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Endpoint is the source or destination of a connection.
type Endpoint struct {
	Address   netip.Addr
	Namespace string // empty unless the endpoint is a pod in the policies' cluster
	PodLabels labels.Set
}

// TargetPort is the destination port of a connection.
type TargetPort struct {
	Protocol string // TCP or UDP
	Number   int32
	Name     string // the container port's name in the destination pod
}

// AllowsConnection reports whether the policies in the pod's namespace allow a connection to the peer (Egress) or from it (Ingress). A
// pod that no policy selects is unrestricted.
func AllowsConnection(policies []*networkingv1.NetworkPolicy, pod, peer Endpoint, direction networkingv1.PolicyType, port TargetPort) bool {
	isolated := false
	for _, p := range policies {
		if p.Namespace != pod.Namespace || !slices.Contains(p.Spec.PolicyTypes, direction) || !selectorMatches(&p.Spec.PodSelector,
			pod.PodLabels) {
			continue
		}
		isolated = true
		for _, r := range rulesForDirection(p, direction) {
			if matchesPort(r.ports, port) && matchesPeer(r.peers, pod.Namespace, peer) {
				return true
			}
		}
	}
	return !isolated
}

// policyRule is an ingress or egress rule.
type policyRule struct {
	ports []networkingv1.NetworkPolicyPort
	peers []networkingv1.NetworkPolicyPeer
}

func rulesForDirection(p *networkingv1.NetworkPolicy, direction networkingv1.PolicyType) []policyRule {
	var out []policyRule
	if direction == networkingv1.PolicyTypeIngress {
		for _, r := range p.Spec.Ingress {
			out = append(out, policyRule{r.Ports, r.From})
		}
		return out
	}
	for _, r := range p.Spec.Egress {
		out = append(out, policyRule{r.Ports, r.To})
	}
	return out
}

// matchesPort reports whether port is in the list. An empty list matches all ports.
func matchesPort(ports []networkingv1.NetworkPolicyPort, port TargetPort) bool {
	return len(ports) == 0 || slices.ContainsFunc(ports, func(p networkingv1.NetworkPolicyPort) bool {
		switch {
		case p.Protocol != nil && string(*p.Protocol) != port.Protocol, p.Protocol == nil && port.Protocol != "TCP":
			return false
		case p.Port == nil:
			return true
		case p.Port.Type == intstr.String:
			return p.Port.StrVal == port.Name
		case p.EndPort != nil:
			return p.Port.IntVal <= port.Number && port.Number <= *p.EndPort
		}
		return p.Port.IntVal == port.Number
	})
}

// matchesPeer reports whether peer is in the list. An empty list matches all peers.
func matchesPeer(peers []networkingv1.NetworkPolicyPeer, namespace string, peer Endpoint) bool {
	return len(peers) == 0 || slices.ContainsFunc(peers, func(p networkingv1.NetworkPolicyPeer) bool {
		switch {
		case p.IPBlock != nil:
			return cidrContains(p.IPBlock.CIDR, peer.Address) && !slices.ContainsFunc(p.IPBlock.Except, func(cidr string) bool {
				return cidrContains(cidr, peer.Address)
			})
		case peer.Namespace == "":
			return false
		case p.NamespaceSelector == nil && peer.Namespace != namespace:
			return false
		case p.NamespaceSelector != nil && !selectorMatches(p.NamespaceSelector, labels.Set{corev1.LabelMetadataName: peer.Namespace}):
			return false
		}
		return p.PodSelector == nil || selectorMatches(p.PodSelector, peer.PodLabels)
	})
}

func cidrContains(cidr string, address netip.Addr) bool {
	prefix, err := netip.ParsePrefix(cidr)
	return err == nil && prefix.Contains(address)
}

func selectorMatches(selector *metav1.LabelSelector, set labels.Set) bool {
	s, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && s.Matches(set)
}
