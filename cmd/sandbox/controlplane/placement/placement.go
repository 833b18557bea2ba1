// Package placement selects nodes for pods in the light control plane, which omits kube-scheduler to save 5% of the build time. It
// supports taints, node selectors, node affinity, PV zones and pod anti-affinity. It approximates topology spread constraints by
// preferring the least-used zone, and ignores node capacity. Start with Cluster.SelectNode.
package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	storagehelpers "k8s.io/component-helpers/storage/volume"
	"k8s.io/klog/v2"
)

// Cluster is the cluster state from which a node is selected.
type Cluster struct {
	Nodes []*corev1.Node
	Pods  []*corev1.Pod // scheduled pods only
}

// SelectNode returns a node for the pod, given its bound PVs. Among feasible nodes, it prefers the zone with the fewest pods of the same
// controller, then the node with the fewest pods. If no node is feasible, the error uses kube-scheduler's wording.
func (c Cluster) SelectNode(pod *corev1.Pod, volumes []*corev1.PersistentVolume) (string, error) {
	var feasible []*corev1.Node
	filtered := map[string]int{}
	for _, node := range c.Nodes {
		if reason := c.filterReason(node, pod, volumes); reason != "" {
			filtered[reason]++
		} else {
			feasible = append(feasible, node)
		}
	}
	if len(feasible) == 0 {
		var reasons []string
		for _, reason := range slices.Sorted(maps.Keys(filtered)) {
			reasons = append(reasons, fmt.Sprintf("%d node(s) %s", filtered[reason], reason))
		}
		return "", fmt.Errorf("0/%d nodes are available: %s", len(c.Nodes), strings.Join(reasons, ", "))
	}
	zones, nodes := c.countPodsByZoneAndNode(pod)
	return slices.MinFunc(feasible, func(a, b *corev1.Node) int {
		return cmp.Or(
			cmp.Compare(zones[a.Labels[corev1.LabelTopologyZone]], zones[b.Labels[corev1.LabelTopologyZone]]),
			cmp.Compare(nodes[a.Name], nodes[b.Name]), cmp.Compare(a.Name, b.Name),
		)
	}).Name, nil
}

// filterReason returns why the node cannot run the pod, or "" if it can.
func (c Cluster) filterReason(node *corev1.Node, pod *corev1.Pod, volumes []*corev1.PersistentVolume) string {
	blocksScheduling := func(taint *corev1.Taint) bool { return taint.Effect != corev1.TaintEffectPreferNoSchedule }
	if taint, found := corev1helpers.FindMatchingUntoleratedTaint(klog.Background(), node.Spec.Taints, pod.Spec.Tolerations,
		blocksScheduling,
		false); found {
		return fmt.Sprintf("had untolerated taint(s) {%s}", taint.ToString())
	}
	if matches, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node); err != nil || !matches {
		return "didn't match Pod's node affinity/selector"
	}
	for _, volume := range volumes {
		if storagehelpers.CheckNodeAffinity(volume, node.Labels) != nil {
			return "didn't match PersistentVolume's node affinity"
		}
	}
	if c.violatesAntiAffinity(node, pod) {
		return "didn't match pod anti-affinity rules"
	}
	return ""
}

func (c Cluster) violatesAntiAffinity(node *corev1.Node, pod *corev1.Pod) bool {
	if pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAntiAffinity == nil {
		return false
	}
	for _, term := range pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
		selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
		if err != nil {
			return true // The API server rejects invalid selectors.
		}
		for _, other := range c.Pods {
			if other.Namespace == pod.Namespace && selector.Matches(labels.Set(other.Labels)) &&
				c.inSameTopologyDomain(node, other.Spec.NodeName, term.TopologyKey) {
				return true
			}
		}
	}
	return false
}

// inSameTopologyDomain reports whether node and the named node have the same value for the label key.
func (c Cluster) inSameTopologyDomain(node *corev1.Node, name, key string) bool {
	for _, other := range c.Nodes {
		if other.Name == name {
			return other.Labels[key] == node.Labels[key]
		}
	}
	return false
}

// countPodsByZoneAndNode counts the pods with the same controller in each zone, and all pods on each node.
func (c Cluster) countPodsByZoneAndNode(pod *corev1.Pod) (zones, nodes map[string]int) {
	zones, nodes = map[string]int{}, map[string]int{}
	zoneOf := map[string]string{}
	for _, node := range c.Nodes {
		zoneOf[node.Name] = node.Labels[corev1.LabelTopologyZone]
	}
	owner := metav1.GetControllerOf(pod)
	for _, other := range c.Pods {
		nodes[other.Spec.NodeName]++
		if otherOwner := metav1.GetControllerOf(other); owner != nil && otherOwner != nil && otherOwner.UID == owner.UID {
			zones[zoneOf[other.Spec.NodeName]]++
		}
	}
	return zones, nodes
}
