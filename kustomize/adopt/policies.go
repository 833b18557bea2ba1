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
)

// rule is an ingress or egress rule.
type rule struct {
	peers []networkingv1.NetworkPolicyPeer
	ports []networkingv1.NetworkPolicyPort
}

// checkPolicies refuses NetworkPolicies that block traffic between the replicas of different clusters. Selectors only match local pods,
// and the connectivity probes lack the database's labels, so they would not detect this.
func (w *way) checkPolicies() {
	for _, c := range w.clusters {
		for _, direction := range []networkingv1.PolicyType{networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress} {
			names, rules := w.policies(c, direction)
			for _, other := range w.clusters {
				if len(names) == 0 || other.Name == c.Name {
					continue
				}
				ranges, _ := other.Offers.Pods.Ranges(nil)
				if closed := w.closed(rules, other.Offers.Pods.Used().Ranges); len(closed) > 0 {
					w.refuse(c.Name, "NetworkPolicy %s blocks traffic with the pods of %s. Add an %s rule with an ipBlock for %s on "+
						"port %s", strings.Join(names, ", "), other.Name, strings.ToLower(string(direction)), cmp.Or(joined(ranges),
						"their pod CIDRs"), strings.Join(closed, " and "))
				}
			}
		}
	}
}

func joined(ranges []netip.Prefix) string {
	out := make([]string, len(ranges))
	for i, r := range ranges {
		out[i] = r.String()
	}
	return strings.Join(out, " and ")
}

// policies returns the names and rules of the policies that select the database's pods in one direction.
func (w *way) policies(c collected, direction networkingv1.PolicyType) (names []string, rules []rule) {
	for _, object := range c.Policies {
		var p networkingv1.NetworkPolicy
		if runtime.DefaultUnstructuredConverter.FromUnstructured(object, &p) != nil || !slices.Contains(p.Spec.PolicyTypes, direction) {
			continue
		}
		if s := p.Spec.PodSelector; len(s.MatchLabels)+len(s.MatchExpressions) > 0 &&
			!w.clusters[0].selectedBy(fields(object, "spec", "podSelector")) {
			continue
		}
		names = append(names, p.Name)
		if direction == networkingv1.PolicyTypeIngress {
			for _, r := range p.Spec.Ingress {
				rules = append(rules, rule{r.From, r.Ports})
			}
			continue
		}
		for _, r := range p.Spec.Egress {
			rules = append(rules, rule{r.To, r.Ports})
		}
	}
	slices.Sort(names)
	return names, rules
}

// closed returns the peer ports that no rule opens to these pod ranges or, if the ranges are unknown, to any ipBlock.
func (w *way) closed(rules []rule, pods []netip.Prefix) []string {
	facts := w.db.facts()
	ports := []int{facts.SeedPort}
	for name := range maps.Values(facts.Running.URLs) {
		ports = append(ports, facts.Ports[name])
	}
	slices.Sort(ports)
	var out []string
	for _, port := range slices.Compact(ports) {
		var peers []networkingv1.NetworkPolicyPeer
		all := false
		for _, r := range rules {
			if len(r.ports) == 0 || slices.ContainsFunc(r.ports, func(p networkingv1.NetworkPolicyPort) bool { return w.opens(p, port) }) {
				peers, all = append(peers, r.peers...), all || len(r.peers) == 0
			}
		}
		if !all && !admits(peers, pods) {
			out = append(out, strconv.Itoa(port))
		}
	}
	return out
}

// opens reports whether a rule's port entry covers a TCP port of the database container.
func (w *way) opens(p networkingv1.NetworkPolicyPort, port int) bool {
	switch {
	case p.Protocol != nil && *p.Protocol != "TCP":
		return false
	case p.Port == nil:
		return true
	case p.Port.Type == intstr.String:
		return slices.ContainsFunc(items(w.container(w.clusters[0]), "ports"), func(own map[string]any) bool {
			return text(own, "name") == p.Port.StrVal && number(own, 0, "containerPort") == port
		})
	}
	return p.Port.IntValue() == port || p.EndPort != nil && p.Port.IntValue() <= port && port <= int(*p.EndPort)
}

// admits reports whether the peers' ipBlocks cover each pod range of the primary IP family.
func admits(peers []networkingv1.NetworkPolicyPeer, pods []netip.Prefix) bool {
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
