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

// End is the source or destination of a connection.
type End struct {
	Address   netip.Addr
	Namespace string // empty unless the endpoint is a pod in the policies' cluster
	Pod       labels.Set
}

// Port is the destination port of a connection.
type Port struct {
	Protocol string // TCP or UDP
	Number   int32
	Name     string // the container port's name in the destination pod
}

// Admit reports whether the policies in the pod's namespace allow a connection to the peer (Egress) or from it (Ingress). A pod that no
// policy selects is unrestricted.
func Admit(policies []*networkingv1.NetworkPolicy, pod, other End, way networkingv1.PolicyType, port Port) bool {
	isolated := false
	for _, p := range policies {
		if p.Namespace != pod.Namespace || !slices.Contains(p.Spec.PolicyTypes, way) || !selects(&p.Spec.PodSelector, pod.Pod) {
			continue
		}
		isolated = true
		for _, r := range rules(p, way) {
			if hasPort(r.ports, port) && hasPeer(r.peers, pod.Namespace, other) {
				return true
			}
		}
	}
	return !isolated
}

// rule is an ingress or egress rule.
type rule struct {
	ports []networkingv1.NetworkPolicyPort
	peers []networkingv1.NetworkPolicyPeer
}

func rules(p *networkingv1.NetworkPolicy, way networkingv1.PolicyType) []rule {
	var out []rule
	if way == networkingv1.PolicyTypeIngress {
		for _, r := range p.Spec.Ingress {
			out = append(out, rule{r.Ports, r.From})
		}
		return out
	}
	for _, r := range p.Spec.Egress {
		out = append(out, rule{r.Ports, r.To})
	}
	return out
}

// hasPort reports whether port is in the list. An empty list matches all ports.
func hasPort(ports []networkingv1.NetworkPolicyPort, port Port) bool {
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

// hasPeer reports whether peer is in the list. An empty list matches all peers.
func hasPeer(peers []networkingv1.NetworkPolicyPeer, namespace string, other End) bool {
	return len(peers) == 0 || slices.ContainsFunc(peers, func(p networkingv1.NetworkPolicyPeer) bool {
		switch {
		case p.IPBlock != nil:
			return contains(p.IPBlock.CIDR, other.Address) && !slices.ContainsFunc(p.IPBlock.Except, func(cidr string) bool {
				return contains(cidr, other.Address)
			})
		case other.Namespace == "":
			return false
		case p.NamespaceSelector == nil && other.Namespace != namespace:
			return false
		case p.NamespaceSelector != nil && !selects(p.NamespaceSelector, labels.Set{corev1.LabelMetadataName: other.Namespace}):
			return false
		}
		return p.PodSelector == nil || selects(p.PodSelector, other.Pod)
	})
}

func contains(cidr string, address netip.Addr) bool {
	prefix, err := netip.ParsePrefix(cidr)
	return err == nil && prefix.Contains(address)
}

func selects(selector *metav1.LabelSelector, set labels.Set) bool {
	s, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && s.Matches(set)
}
