package kube

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	schedule "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Reasons why a pod cannot be scheduled on a node, in addition to those such as [regions.FilterCordoned].
const (
	reasonNodeSelectorMismatch   = "not matching the pod's node selector or affinity"
	reasonVolumeAffinityConflict = "volume node affinity conflict"
	reasonOutsideVolumeZone      = "outside the assumed availability zone of the pod's volume"
	reasonPodAntiAffinity        = "pod anti-affinity conflict"
	reasonUntoleratedTaint       = "untolerated taint (%s)"
)

// schedulingSnapshot holds the objects that determine where a pod can be scheduled.
type schedulingSnapshot struct {
	nodes        []corev1.Node
	nodeByName   map[string]*corev1.Node
	pods         []*corev1.Pod // in the deployment's namespace
	pvNameByPVC  map[string]string
	volumes      map[string]*corev1.PersistentVolume // only those that were needed
	pvsForbidden bool
}

// addSchedulability records where each serving replica's pod could be scheduled if it were recreated. It reads PVs only for pods that no
// longer fit their current node.
func (o stateObserver) addSchedulability(ctx context.Context, scope Scope, info clusterInfo, l workloadObjects,
	state *regions.ClusterState,
) error {
	if info.nodesResourceVersion == "" || len(state.Pods) == 0 {
		return nil
	}
	g := schedulingSnapshot{nodes: info.nodes, nodeByName: map[string]*corev1.Node{}, pods: l.pods, pvNameByPVC: map[string]string{}}
	for i := range g.nodes {
		g.nodeByName[g.nodes[i].Name] = &g.nodes[i]
	}
	for _, pvc := range l.pvcs {
		g.pvNameByPVC[pvc.Name] = pvc.Spec.VolumeName
	}
	newest, revisions := desiredPodSpecs(l.statefulSets, scope), l.revisionPodSpecs()
	updated := func(pod *corev1.Pod, pool string) *corev1.PodSpec {
		return withAdmissionChanges(newest[pool], revisions[pod.Labels[appsv1.ControllerRevisionHashLabelKey]], &pod.Spec)
	}
	var displaced []*corev1.Pod
	for i := range state.Pods {
		observed := &state.Pods[i]
		if pod := l.findPod(observed.ID.Pod()); observed.IsUp() && pod != nil && !(g.fitsCurrentNode(pod,
			&pod.Spec) && g.fitsCurrentNode(pod, updated(pod, observed.ID.Pool))) {
			displaced = append(displaced, pod)
		}
	}
	if err := o.loadPodPVs(ctx, &g, displaced); err != nil {
		return err
	}
	if g.pvsForbidden {
		state.Forbidden = append(state.Forbidden, regions.UnreadPVAffinity)
	}
	for i := range state.Pods {
		observed := &state.Pods[i]
		if pod := l.findPod(observed.ID.Pod()); observed.IsUp() && pod != nil {
			observed.Return, observed.ReturnUpdated = g.schedulability(pod, &pod.Spec), g.schedulability(pod, updated(pod,
				observed.ID.Pool))
		}
	}
	return nil
}

func (l workloadObjects) findPod(name string) *corev1.Pod {
	i := slices.IndexFunc(l.pods, func(p *corev1.Pod) bool { return p.Name == name })
	if i < 0 {
		return nil
	}
	return l.pods[i]
}

// desiredPodSpecs returns each StatefulSet's pod spec from the overlay that is about to be applied or, failing that, from the live
// object.
func desiredPodSpecs(statefulSets []*appsv1.StatefulSet, scope Scope) map[string]*corev1.PodSpec {
	out := map[string]*corev1.PodSpec{}
	for _, sts := range statefulSets {
		out[sts.Name] = &sts.Spec.Template.Spec
	}
	if scope.Desired == nil {
		return out
	}
	for _, object := range scope.Desired() {
		var sts appsv1.StatefulSet
		// The API server will reject a StatefulSet that does not convert.
		if regions.IsKind(object, "StatefulSet") && runtime.DefaultUnstructuredConverter.FromUnstructured(object, &sts) == nil {
			out[sts.Name] = &sts.Spec.Template.Spec
		}
	}
	return out
}

// loadPodPVs reads the pods' PVs. If that is forbidden, each PV is assumed to be in its pod's zone.
func (o stateObserver) loadPodPVs(ctx context.Context, g *schedulingSnapshot, pods []*corev1.Pod) (err error) {
	names := lists.FlatMap(pods, g.podPVNames)
	g.volumes, g.pvsForbidden, err = o.getPVs(ctx, names)
	return err
}

func (g *schedulingSnapshot) podPVNames(pod *corev1.Pod) []string {
	var out []string
	for _, used := range pod.Spec.Volumes {
		if used.PersistentVolumeClaim != nil && g.pvNameByPVC[used.PersistentVolumeClaim.ClaimName] != "" {
			out = append(out, g.pvNameByPVC[used.PersistentVolumeClaim.ClaimName])
		}
	}
	return out
}

// fitsCurrentNode reports whether the pod could return to its node with the given spec.
func (g *schedulingSnapshot) fitsCurrentNode(pod *corev1.Pod, spec *corev1.PodSpec) bool {
	currentNode := g.nodeByName[pod.Spec.NodeName]
	return spec == nil || currentNode != nil && g.filterReason(currentNode, pod, spec) == ""
}

// schedulability returns where the pod could be scheduled with the given spec, or nil if spec is nil.
func (g *schedulingSnapshot) schedulability(pod *corev1.Pod, spec *corev1.PodSpec) *regions.Schedulability {
	switch {
	case spec == nil:
		return nil
	case g.fitsCurrentNode(pod, spec):
		return &regions.Schedulability{Node: pod.Spec.NodeName}
	}
	reasons := map[string]string{}
	for i := range g.nodes {
		reasons[g.nodes[i].Name] = g.filterReason(&g.nodes[i], pod, spec)
	}
	return regions.NewSchedulability(pod.Spec.NodeName, reasons)
}

// filterReason returns why the pod cannot be scheduled on the node with the given spec, or "". Temporary reasons are checked last, so
// they imply that the node otherwise fits.
func (g *schedulingSnapshot) filterReason(node *corev1.Node, pod *corev1.Pod, spec *corev1.PodSpec) string {
	if reason := g.volumeFilterReason(node, pod); reason != "" {
		return reason
	}
	if matches, err := nodeaffinity.NewRequiredNodeAffinity(spec.NodeSelector, spec.Affinity).Match(node); err != nil || !matches {
		return reasonNodeSelectorMismatch
	}
	if taint, found := schedule.FindMatchingUntoleratedTaint(klog.Logger{}, node.Spec.Taints, spec.Tolerations, isBlockingTaint,
		true); found {
		return fmt.Sprintf(reasonUntoleratedTaint, taint.ToString())
	}
	cordon := corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}
	switch {
	case g.violatesAntiAffinity(node, pod, spec):
		return reasonPodAntiAffinity
	case node.DeletionTimestamp != nil:
		return regions.FilterTerminating
	case !isNodeReady(node):
		return regions.FilterNotReady
	case node.Spec.Unschedulable && !schedule.TolerationsTolerateTaint(klog.Logger{}, spec.Tolerations, &cordon, true):
		return regions.FilterCordoned
	}
	return ""
}

// isBlockingTaint ignores PreferNoSchedule, and the taints that mirror a cordoned or unready node.
func isBlockingTaint(taint *corev1.Taint) bool {
	return taint.Effect != corev1.TaintEffectPreferNoSchedule &&
		!slices.Contains([]string{corev1.TaintNodeUnschedulable, corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable}, taint.Key)
}

// volumeFilterReason returns why a node cannot attach the pod's volumes, or "". The pod's current node always can.
func (g *schedulingSnapshot) volumeFilterReason(node *corev1.Node, pod *corev1.Pod) string {
	if node.Name == pod.Spec.NodeName {
		return ""
	}
	for _, name := range g.podPVNames(pod) {
		volume := g.volumes[name]
		switch {
		case volume == nil && g.pvsForbidden && g.podZone(pod) != "" && g.podZone(pod) != node.Labels[corev1.LabelTopologyZone]:
			return reasonOutsideVolumeZone
		case volume == nil || volume.Spec.NodeAffinity == nil || volume.Spec.NodeAffinity.Required == nil:
			continue
		}
		if reached, err := schedule.MatchNodeSelectorTerms(node, volume.Spec.NodeAffinity.Required); err != nil || !reached {
			return reasonVolumeAffinityConflict
		}
	}
	return ""
}

func (g *schedulingSnapshot) podZone(pod *corev1.Pod) string {
	if currentNode := g.nodeByName[pod.Spec.NodeName]; currentNode != nil {
		return currentNode.Labels[corev1.LabelTopologyZone]
	}
	return pod.Labels[corev1.LabelTopologyZone]
}

// violatesAntiAffinity checks the required pod anti-affinity against the other pods in the namespace.
func (g *schedulingSnapshot) violatesAntiAffinity(node *corev1.Node, pod *corev1.Pod, spec *corev1.PodSpec) bool {
	return slices.ContainsFunc(requiredAntiAffinity(spec),
		func(term corev1.PodAffinityTerm) bool {
			others, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
			// resolved per pod by the API server, so the selector is unknown
			hasLabelKeys := len(term.MatchLabelKeys)+len(term.MismatchLabelKeys) > 0
			if err != nil || hasLabelKeys || len(term.Namespaces) > 0 && !slices.Contains(term.Namespaces, pod.Namespace) {
				return false
			}
			return slices.ContainsFunc(g.pods, func(other *corev1.Pod) bool {
				return other.Name != pod.Name && others.Matches(labels.Set(other.Labels)) && g.sharesTopologyDomain(other, node,
					term.TopologyKey)
			})
		})
}

// sharesTopologyDomain reports whether the pod runs on a node that has the same value of the label as node.
func (g *schedulingSnapshot) sharesTopologyDomain(pod *corev1.Pod, node *corev1.Node, label string) bool {
	finished := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	currentNode := g.nodeByName[pod.Spec.NodeName]
	return !finished && currentNode != nil && node.Labels[label] != "" && node.Labels[label] == currentNode.Labels[label]
}
