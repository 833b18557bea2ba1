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

	"quorate.dev/quorate/regions"
)

// Reasons why a pod cannot be scheduled on a node, in addition to those such as [regions.BarCordoned].
const (
	barLabels = "not matching the pod's node selector or affinity"
	barVolume = "volume node affinity conflict"
	barZone   = "outside the assumed availability zone of the pod's volume"
	barApart  = "pod anti-affinity conflict"
	barTaint  = "untolerated taint (%s)"
)

// ground holds the objects that determine where a pod can be scheduled.
type ground struct {
	nodes   []corev1.Node
	pods    []*corev1.Pod // in the deployment's namespace
	claims  map[string]string
	volumes map[string]*corev1.PersistentVolume // only those that were needed
	unread  bool
}

// returns records where each serving replica's pod could be scheduled if it were recreated. It reads PVs only for pods that no longer fit
// their current node.
func (o observer) returns(ctx context.Context, scope Scope, f facts, l listing, state *regions.ClusterState) error {
	if f.nodesSeen == "" {
		return nil
	}
	g := ground{nodes: f.nodes, pods: l.pods, claims: map[string]string{}}
	for _, claim := range l.claims {
		g.claims[claim.Name] = claim.Spec.VolumeName
	}
	newest, revisions := newestTemplates(l.sets, scope), l.revisionPodSpecs()
	updated := func(pod *corev1.Pod, pool string) *corev1.PodSpec {
		return withAdmissionChanges(newest[pool], revisions[pod.Labels[appsv1.ControllerRevisionHashLabelKey]], &pod.Spec)
	}
	var moves []*corev1.Pod
	for i := range state.Pods {
		seen := &state.Pods[i]
		if pod := l.pod(seen.ID.Pod()); seen.Up() && pod != nil && !(g.keeps(pod, &pod.Spec) && g.keeps(pod, updated(pod, seen.ID.Pool))) {
			moves = append(moves, pod)
		}
	}
	if err := o.readVolumes(ctx, &g, moves); err != nil {
		return err
	}
	if g.unread {
		state.NotLooked = append(state.NotLooked, regions.NotLookedVolumes)
	}
	for i := range state.Pods {
		seen := &state.Pods[i]
		if pod := l.pod(seen.ID.Pod()); seen.Up() && pod != nil {
			seen.Return, seen.ReturnUpdated = g.place(pod, &pod.Spec), g.place(pod, updated(pod, seen.ID.Pool))
		}
	}
	return nil
}

func (l listing) pod(name string) *corev1.Pod {
	i := slices.IndexFunc(l.pods, func(p *corev1.Pod) bool { return p.Name == name })
	if i < 0 {
		return nil
	}
	return l.pods[i]
}

// newestTemplates returns each StatefulSet's pod spec from the overlay that is about to be applied or, failing that, from the live
// object.
func newestTemplates(sets []*appsv1.StatefulSet, scope Scope) map[string]*corev1.PodSpec {
	out := map[string]*corev1.PodSpec{}
	for _, set := range sets {
		out[set.Name] = &set.Spec.Template.Spec
	}
	if scope.Wanted == nil {
		return out
	}
	for _, object := range scope.Wanted() {
		var set appsv1.StatefulSet
		// The API server will reject a StatefulSet that does not convert.
		if regions.IsKind(object, "StatefulSet") && runtime.DefaultUnstructuredConverter.FromUnstructured(object, &set) == nil {
			out[set.Name] = &set.Spec.Template.Spec
		}
	}
	return out
}

// readVolumes reads the pods' PVs. If that is forbidden, each PV is assumed to be in its pod's zone.
func (o observer) readVolumes(ctx context.Context, g *ground, pods []*corev1.Pod) (err error) {
	var names []string
	for _, pod := range pods {
		names = append(names, g.volumesOf(pod)...)
	}
	g.volumes, g.unread, err = o.volumes(ctx, names)
	return err
}

func (g *ground) volumesOf(pod *corev1.Pod) []string {
	var out []string
	for _, used := range pod.Spec.Volumes {
		if used.PersistentVolumeClaim != nil && g.claims[used.PersistentVolumeClaim.ClaimName] != "" {
			out = append(out, g.claims[used.PersistentVolumeClaim.ClaimName])
		}
	}
	return out
}

func (g *ground) node(name string) *corev1.Node {
	i := slices.IndexFunc(g.nodes, func(n corev1.Node) bool { return n.Name == name })
	if i < 0 {
		return nil
	}
	return &g.nodes[i]
}

// keeps reports whether the pod could return to its node with the given spec.
func (g *ground) keeps(pod *corev1.Pod, asks *corev1.PodSpec) bool {
	own := g.node(pod.Spec.NodeName)
	return asks == nil || own != nil && g.bar(own, pod, asks) == ""
}

// place returns where the pod could be scheduled with the given spec, or nil if spec is nil.
func (g *ground) place(pod *corev1.Pod, asks *corev1.PodSpec) *regions.Place {
	switch {
	case asks == nil:
		return nil
	case g.keeps(pod, asks):
		return &regions.Place{Node: pod.Spec.NodeName}
	}
	bars := map[string]string{}
	for i := range g.nodes {
		bars[g.nodes[i].Name] = g.bar(&g.nodes[i], pod, asks)
	}
	return regions.NewPlace(pod.Spec.NodeName, bars)
}

// bar returns why the pod cannot be scheduled on the node with the given spec, or "". Temporary reasons are checked last, so they imply
// that the node otherwise fits.
func (g *ground) bar(node *corev1.Node, pod *corev1.Pod, asks *corev1.PodSpec) string {
	if bar := g.outOfReach(node, pod); bar != "" {
		return bar
	}
	if matches, err := nodeaffinity.NewRequiredNodeAffinity(asks.NodeSelector, asks.Affinity).Match(node); err != nil || !matches {
		return barLabels
	}
	if taint, found := schedule.FindMatchingUntoleratedTaint(klog.Logger{}, node.Spec.Taints, asks.Tolerations, keepsPodsAway,
		true); found {
		return fmt.Sprintf(barTaint, taint.ToString())
	}
	cordon := corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}
	switch {
	case g.keepsApart(node, pod, asks):
		return barApart
	case node.DeletionTimestamp != nil:
		return regions.BarLeaving
	case !isReady(node):
		return regions.BarNotReady
	case node.Spec.Unschedulable && !schedule.TolerationsTolerateTaint(klog.Logger{}, asks.Tolerations, &cordon, true):
		return regions.BarCordoned
	}
	return ""
}

// keepsPodsAway ignores PreferNoSchedule, and the taints that mirror a cordoned or unready node.
func keepsPodsAway(taint *corev1.Taint) bool {
	return taint.Effect != corev1.TaintEffectPreferNoSchedule &&
		!slices.Contains([]string{corev1.TaintNodeUnschedulable, corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable}, taint.Key)
}

// outOfReach returns why a node cannot attach the pod's volumes, or "". The pod's current node always can.
func (g *ground) outOfReach(node *corev1.Node, pod *corev1.Pod) string {
	if node.Name == pod.Spec.NodeName {
		return ""
	}
	for _, name := range g.volumesOf(pod) {
		volume := g.volumes[name]
		switch {
		case volume == nil && g.unread && g.zoneOf(pod) != "" && g.zoneOf(pod) != node.Labels[corev1.LabelTopologyZone]:
			return barZone
		case volume == nil || volume.Spec.NodeAffinity == nil || volume.Spec.NodeAffinity.Required == nil:
			continue
		}
		if reached, err := schedule.MatchNodeSelectorTerms(node, volume.Spec.NodeAffinity.Required); err != nil || !reached {
			return barVolume
		}
	}
	return ""
}

func (g *ground) zoneOf(pod *corev1.Pod) string {
	if own := g.node(pod.Spec.NodeName); own != nil {
		return own.Labels[corev1.LabelTopologyZone]
	}
	return pod.Labels[corev1.LabelTopologyZone]
}

// keepsApart checks the required pod anti-affinity against the other pods in the namespace.
func (g *ground) keepsApart(node *corev1.Node, pod *corev1.Pod, asks *corev1.PodSpec) bool {
	return slices.ContainsFunc(requiredAntiAffinity(asks),
		func(term corev1.PodAffinityTerm) bool {
			others, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
			// resolved per pod by the API server, so the selector is unknown
			completed := len(term.MatchLabelKeys)+len(term.MismatchLabelKeys) > 0
			if err != nil || completed || len(term.Namespaces) > 0 && !slices.Contains(term.Namespaces, pod.Namespace) {
				return false
			}
			return slices.ContainsFunc(g.pods, func(other *corev1.Pod) bool {
				return other.Name != pod.Name && others.Matches(labels.Set(other.Labels)) && g.runsBeside(other, node, term.TopologyKey)
			})
		})
}

// runsBeside reports whether the pod runs on a node that has the same value of the label as node.
func (g *ground) runsBeside(pod *corev1.Pod, node *corev1.Node, label string) bool {
	ended := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	own := g.node(pod.Spec.NodeName)
	return !ended && own != nil && node.Labels[label] != "" && node.Labels[label] == own.Labels[label]
}
