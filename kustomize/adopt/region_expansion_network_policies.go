package adopt

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"quorate.dev/quorate/internal/lists"
)

// networkPolicyRule is an ingress or egress rule.
type networkPolicyRule struct {
	peers []networkingv1.NetworkPolicyPeer
	ports []networkingv1.NetworkPolicyPort
}

// checkNetworkPolicies refuses NetworkPolicies that block traffic between the replicas of different clusters. Selectors only match local
// pods, and the connectivity probes lack the database's labels, so they would not detect this.
func (w *regionExpansion) checkNetworkPolicies() {
	for _, c := range w.clusters {
		for _, direction := range []networkingv1.PolicyType{networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress} {
			names, rules := w.applicablePolicies(c, direction)
			for _, other := range w.clusters {
				if len(names) == 0 || other.Name == c.Name {
					continue
				}
				ranges, _ := other.Resources.Pods.InferCIDRs(nil)
				if blocked := w.blockedPeerPorts(rules, other.Resources.Pods.UsedRanges().Ranges); len(blocked) > 0 {
					w.addRefusal(c.Name, "NetworkPolicy %s blocks traffic with the pods of %s. Add an %s rule with an ipBlock for %s on "+
						"port %s", strings.Join(names, ", "), other.Name, strings.ToLower(string(direction)), cmp.Or(joinCIDRs(ranges),
						"their pod CIDRs"), strings.Join(blocked, " and "))
				}
			}
		}
	}
}

func joinCIDRs(ranges []netip.Prefix) string {
	return strings.Join(lists.Map(ranges, netip.Prefix.String), " and ")
}

// applicablePolicies returns the names and rules of the policies that select the database's pods in one direction.
func (w *regionExpansion) applicablePolicies(c clusterInventory, direction networkingv1.PolicyType) (names []string,
	rules []networkPolicyRule,
) {
	for _, object := range c.Policies {
		var p networkingv1.NetworkPolicy
		if runtime.DefaultUnstructuredConverter.FromUnstructured(object, &p) != nil || !slices.Contains(p.Spec.PolicyTypes, direction) {
			continue
		}
		if s := p.Spec.PodSelector; len(s.MatchLabels)+len(s.MatchExpressions) > 0 &&
			!w.clusters[0].matchesLabelSelector(nestedMap(object, "spec", "podSelector")) {
			continue
		}
		names = append(names, p.Name)
		if direction == networkingv1.PolicyTypeIngress {
			for _, r := range p.Spec.Ingress {
				rules = append(rules, networkPolicyRule{r.From, r.Ports})
			}
			continue
		}
		for _, r := range p.Spec.Egress {
			rules = append(rules, networkPolicyRule{r.To, r.Ports})
		}
	}
	slices.Sort(names)
	return names, rules
}

// blockedPeerPorts returns the peer ports that no rule opens to these pod ranges or, if the ranges are unknown, to any ipBlock.
func (w *regionExpansion) blockedPeerPorts(rules []networkPolicyRule, pods []netip.Prefix) []string {
	facts := w.db.profileFacts()
	ports := []int{facts.SeedPort}
	for name := range maps.Values(facts.CommandLine.URLs) {
		ports = append(ports, facts.Ports[name])
	}
	slices.Sort(ports)
	var out []string
	for _, port := range slices.Compact(ports) {
		var peers []networkingv1.NetworkPolicyPeer
		all := false
		for _, r := range rules {
			if len(r.ports) == 0 || slices.ContainsFunc(r.ports,
				func(p networkingv1.NetworkPolicyPort) bool { return w.policyPortMatches(p, port) }) {
				peers, all = append(peers, r.peers...), all || len(r.peers) == 0
			}
		}
		if !all && !ipBlocksAdmitPods(peers, pods) {
			out = append(out, strconv.Itoa(port))
		}
	}
	return out
}

// policyPortMatches reports whether a rule's port entry covers a TCP port of the database container.
func (w *regionExpansion) policyPortMatches(p networkingv1.NetworkPolicyPort, port int) bool {
	switch {
	case p.Protocol != nil && *p.Protocol != "TCP":
		return false
	case p.Port == nil:
		return true
	case p.Port.Type == intstr.String:
		return slices.ContainsFunc(nestedObjects(w.databaseContainer(w.clusters[0]), "ports"), func(containerPort map[string]any) bool {
			return nestedString(containerPort, "name") == p.Port.StrVal && nestedInt(containerPort, 0, "containerPort") == port
		})
	}
	return p.Port.IntValue() == port || p.EndPort != nil && p.Port.IntValue() <= port && port <= int(*p.EndPort)
}

// ipBlocksAdmitPods reports whether the peers' ipBlocks cover each pod range of the primary IP family.
func ipBlocksAdmitPods(peers []networkingv1.NetworkPolicyPeer, pods []netip.Prefix) bool {
	peers = slices.DeleteFunc(slices.Clone(peers), func(p networkingv1.NetworkPolicyPeer) bool { return p.IPBlock == nil })
	return len(peers) > 0 && !slices.ContainsFunc(pods, func(r netip.Prefix) bool {
		has := func(cidr string) bool {
			block, err := netip.ParsePrefix(cidr)
			return err == nil && block.Contains(r.Addr())
		}
		return r.Addr().Is4() == pods[0].Addr().Is4() && !slices.ContainsFunc(peers, func(p networkingv1.NetworkPolicyPeer) bool {
			return has(p.IPBlock.CIDR) && !slices.ContainsFunc(p.IPBlock.Except, has)
		})
	})
}
