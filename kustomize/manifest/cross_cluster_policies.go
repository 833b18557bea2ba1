package manifest

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// policyRule is an ingress or egress rule of a NetworkPolicy.
type policyRule struct {
	policy string
	peers  []networkingv1.NetworkPolicyPeer
	ports  []networkingv1.NetworkPolicyPort
}

// checkNetworkPolicies reports the policies that isolate the pods from the replicas of other clusters. A podSelector or
// namespaceSelector matches only pods of the same cluster.
func (w *Workload) checkNetworkPolicies() []Finding {
	pods := schedulingRulesOf(w.statefulSet)
	policies := decodeObjects[networkingv1.NetworkPolicy](w.objects, "NetworkPolicy")
	var out []Finding
	for _, direction := range []networkingv1.PolicyType{networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress} {
		isolating := lists.Filter(policies, func(p networkingv1.NetworkPolicy) bool {
			return pods.selectsOwnPods(&p.Spec.PodSelector) && isolates(p.Spec, direction)
		})
		if len(isolating) == 0 {
			continue
		}
		rules := lists.FlatMap(isolating, func(p networkingv1.NetworkPolicy) []policyRule { return rulesOf(p, direction) })
		if policy, ports, blocked := w.findBlockedPorts(rules); blocked {
			name := strings.ToLower(string(direction))
			out = append(out, Finding{
				Code: load.CodePolicyBlocksPeers, Kind: "NetworkPolicy", Name: cmp.Or(policy, isolating[0].Name), Subject: name,
				Message: texts.SafeLine(fmt.Sprintf("no %s rule allows traffic between StatefulSet %s and the replicas of other "+
					"clusters%s. A podSelector matches only pods in the same cluster", name, objectName(w.statefulSet), ports)),
				Hint: "add an " + name + " rule for the peer ports, with an ipBlock for the pod CIDR range of each other cluster",
			})
		}
	}
	return out
}

// isolates applies the API server's default for policyTypes.
func isolates(spec networkingv1.NetworkPolicySpec, direction networkingv1.PolicyType) bool {
	if len(spec.PolicyTypes) == 0 {
		return direction == networkingv1.PolicyTypeIngress || len(spec.Egress) > 0
	}
	return slices.Contains(spec.PolicyTypes, direction)
}

func rulesOf(p networkingv1.NetworkPolicy, direction networkingv1.PolicyType) []policyRule {
	if direction == networkingv1.PolicyTypeIngress {
		return lists.Map(p.Spec.Ingress, func(r networkingv1.NetworkPolicyIngressRule) policyRule {
			return policyRule{p.Name, r.From, r.Ports}
		})
	}
	return lists.Map(p.Spec.Egress, func(r networkingv1.NetworkPolicyEgressRule) policyRule { return policyRule{p.Name, r.To, r.Ports} })
}

// findBlockedPorts finds a rule that admits the pool's own pods to ports that are closed to other clusters. Rules are additive. If no rule
// admits other clusters at all, it reports that without a policy.
func (w *Workload) findBlockedPorts(rules []policyRule) (policy, ports string, blocked bool) {
	open := lists.Filter(rules, w.admitsOtherClusters)
	pods := schedulingRulesOf(w.statefulSet)
	selectsPool := func(peer networkingv1.NetworkPolicyPeer) bool {
		s := peer.PodSelector
		return s != nil && len(s.MatchLabels)+len(s.MatchExpressions) > 0 && pods.selectsOwnPods(s)
	}
	for _, rule := range lists.Filter(rules, func(r policyRule) bool { return slices.ContainsFunc(r.peers, selectsPool) }) {
		needed := lists.Map(rule.ports, w.portNumber)
		if len(needed) == 0 && !slices.ContainsFunc(open, func(r policyRule) bool { return len(r.peers) > 0 }) {
			needed = lists.Map(w.containerPorts(), func(p corev1.ContainerPort) int32 { return p.ContainerPort })
		}
		closed := lists.Filter(needed, func(port int32) bool {
			return !slices.ContainsFunc(open, func(r policyRule) bool { return w.allowsPort(r, port) })
		})
		if len(closed) > 0 {
			numbers := lists.Map(lists.SortedUnique(closed), func(port int32) string { return fmt.Sprint(port) })
			return rule.policy, " on port " + strings.Join(numbers, ", "), true
		}
	}
	return "", "", len(open) == 0
}

// admitsOtherClusters reports whether a rule admits any peer, or has an ipBlock that may contain the pods of another cluster.
func (w *Workload) admitsOtherClusters(rule policyRule) bool {
	var blocks []netip.Prefix
	for _, peer := range lists.Filter(rule.peers, func(p networkingv1.NetworkPolicyPeer) bool { return p.IPBlock != nil }) {
		if block, err := netip.ParsePrefix(peer.IPBlock.CIDR); err == nil {
			blocks = append(blocks, block)
		}
	}
	admits := func(cidr string) bool {
		pods, err := netip.ParsePrefix(cidr)
		return err != nil || slices.ContainsFunc(blocks, pods.Overlaps)
	}
	// Several rules may each admit one cluster, so one admitted cluster suffices.
	return len(rule.peers) == 0 || len(blocks) > 0 && slices.ContainsFunc(w.topology.OrderedClusters(), func(c regions.Cluster) bool {
		return c.Name != w.cluster.Name && (len(c.PodCIDRs) == 0 || slices.ContainsFunc(c.PodCIDRs, admits))
	})
}

func (w *Workload) containerPorts() []corev1.ContainerPort {
	all := slices.Concat(w.pods.Spec.Containers, w.pods.Spec.InitContainers) // a native sidecar is an init container
	return lists.FlatMap(all, func(c corev1.Container) []corev1.ContainerPort { return c.Ports })
}

// portNumber resolves a named port. It returns 0 for all ports, and for a name that no container has.
func (w *Workload) portNumber(p networkingv1.NetworkPolicyPort) int32 {
	if p.Port == nil {
		return 0
	}
	for _, port := range w.containerPorts() {
		if p.Port.Type == intstr.String && port.Name == p.Port.StrVal {
			return port.ContainerPort
		}
	}
	return p.Port.IntVal
}

func (w *Workload) allowsPort(rule policyRule, port int32) bool {
	return len(rule.ports) == 0 || port == 0 || slices.ContainsFunc(rule.ports, func(p networkingv1.NetworkPolicyPort) bool {
		first := w.portNumber(p)
		return p.Port == nil || port == first || p.EndPort != nil && first <= port && port <= *p.EndPort
	})
}

// checkDisruptionBudgets reports a budget whose minAvailable allows no eviction with the replicas that this cluster has.
func (w *Workload) checkDisruptionBudgets() []Finding {
	var out []Finding
	for _, budget := range decodeObjects[policyv1.PodDisruptionBudget](w.objects, "PodDisruptionBudget") {
		if budget.Spec.MinAvailable == nil || !schedulingRulesOf(w.statefulSet).selectsOwnPods(budget.Spec.Selector) {
			continue
		}
		selected := 0
		for _, pool := range w.topology.Pools(w.cluster) {
			if schedulingRulesOf(FindObject(w.objects, "StatefulSet", pool.Name)).selectsOwnPods(budget.Spec.Selector) {
				selected += pool.Replicas
			}
		}
		required, err := intstr.GetScaledValueFromIntOrPercent(budget.Spec.MinAvailable, selected, true)
		if err == nil && required >= selected {
			out = append(out, Finding{
				Code: load.CodePDBBlocksDrains, Kind: "PodDisruptionBudget", Name: budget.Name,
				Message: texts.SafeLine(fmt.Sprintf("minAvailable is %s, but a budget counts only the pods of its own cluster, "+
					"which has %d. It blocks every node drain", budget.Spec.MinAvailable, selected)),
				Hint: "replace minAvailable with `maxUnavailable: 1`",
			})
		}
	}
	return out
}
