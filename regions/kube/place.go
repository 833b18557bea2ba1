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

// What keeps pods from nodes, beside regions.BarCordoned and the like.
const (
	barLabels = "not matching the pod's node selector or affinity"
	barVolume = "volume node affinity conflict"
	barZone   = "outside the assumed availability zone of the pod's volume"
	barApart  = "pod anti-affinity conflict"
	barTaint  = "untolerated taint (%s)"
)

// ground is what decides where a pod can run.
type ground struct {
	nodes   []corev1.Node
	pods    []*corev1.Pod                       // of the deployment's namespace
	claims  map[string]string                   // → the volume that it is bound to
	volumes map[string]*corev1.PersistentVolume // as far as they were needed
	unread  bool                                // volumes may not be read
}

// returns finds out where the pods of serving replicas could run if they were made anew. Volumes are read only if a pod's
// own node would not take it back.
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

// newestTemplates returns what new pods of each set ask for: by the overlay that is about to be applied or, without one, by the set.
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
		// otherwise the API server refuses it
		if regions.IsKind(object, "StatefulSet") && runtime.DefaultUnstructuredConverter.FromUnstructured(object, &set) == nil {
			out[set.Name] = &set.Spec.Template.Spec
		}
	}
	return out
}

// readVolumes reads the volumes of the pods. If that is not allowed, the zones of their nodes have to do.
func (o observer) readVolumes(ctx context.Context, g *ground, pods []*corev1.Pod) (err error) {
	var names []string
	for _, pod := range pods {
		names = append(names, g.volumesOf(pod)...)
	}
	g.volumes, g.unread, err = o.volumes(ctx, names)
	return err
}

// volumesOf returns the names of the volumes that a pod's claims are bound to.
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

// keeps tells whether a pod's own node would take it back if it asked for this.
func (g *ground) keeps(pod *corev1.Pod, asks *corev1.PodSpec) bool {
	own := g.node(pod.Spec.NodeName)
	return asks == nil || own != nil && g.bar(own, pod, asks) == ""
}

// place returns where the pod could run if it asked for this; nil if it is not known what it would ask for.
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

// bar says what would keep a node from taking the pod if it asked for this; empty: nothing. Reasons that pass come last:
// such a node fits otherwise.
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

// keepsPodsAway tells whether a taint does. A mere preference does not, and taints that repeat that a node is cordoned or
// not ready do not count.
func keepsPodsAway(taint *corev1.Taint) bool {
	return taint.Effect != corev1.TaintEffectPreferNoSchedule &&
		!slices.Contains([]string{corev1.TaintNodeUnschedulable, corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable}, taint.Key)
}

// outOfReach says why a node does not reach the pod's volumes; empty: it does. The pod's own node always does.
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

// keepsApart tells whether the pod may not run where another one of its namespace does.
func (g *ground) keepsApart(node *corev1.Node, pod *corev1.Pod, asks *corev1.PodSpec) bool {
	return slices.ContainsFunc(requiredAntiAffinity(asks),
		func(term corev1.PodAffinityTerm) bool {
			others, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
			completed := len(term.MatchLabelKeys)+len(term.MismatchLabelKeys) > 0 // by the API server, for each pod: it is not known how
			if err != nil || completed || len(term.Namespaces) > 0 && !slices.Contains(term.Namespaces, pod.Namespace) {
				return false
			}
			return slices.ContainsFunc(g.pods, func(other *corev1.Pod) bool {
				return other.Name != pod.Name && others.Matches(labels.Set(other.Labels)) && g.runsBeside(other, node, term.TopologyKey)
			})
		})
}

// runsBeside tells whether a pod runs on the node, or on one with the same value of a label.
func (g *ground) runsBeside(pod *corev1.Pod, node *corev1.Node, label string) bool {
	ended := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	own := g.node(pod.Spec.NodeName)
	return !ended && own != nil && node.Labels[label] != "" && node.Labels[label] == own.Labels[label]
}
