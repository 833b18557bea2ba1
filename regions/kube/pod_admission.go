package kube

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// Admission controllers add scheduling constraints to pods, not to pod templates: PodTolerationRestriction, PodNodeSelector,
// RuntimeClass, and mutating webhooks and policies such as GKE's. Nodes must therefore be compared with the admitted pod.

// AdmittedPodSpecs returns, by name, the pod template of each StatefulSet among the objects, with the tolerations, node selector and
// affinity that its pods get at admission. It uses a server-side dry run or, if that is denied, an existing pod. A StatefulSet is
// omitted if neither is available.
func (c objectComparer) AdmittedPodSpecs(ctx context.Context, scope Scope, objects []map[string]any) map[string]corev1.PodSpec {
	out := map[string]corev1.PodSpec{}
	for _, object := range objects {
		if !regions.IsKind(object, "StatefulSet") {
			continue
		}
		t, err := c.resolveObject(ctx, object, scope.Namespace)
		if err != nil {
			continue // Compare reports this error
		}
		if spec := c.admittedPodSpec(ctx, t); spec != nil {
			out[t.ref.Name] = *spec
		}
	}
	return out
}

func (c objectComparer) admittedPodSpec(ctx context.Context, t resolvedObject) *corev1.PodSpec {
	pod := podFromWorkload(t)
	if pod == nil {
		return nil
	}
	admitted, err := c.dryRunPod(ctx, t.ref.Namespace, pod)
	if err == nil {
		return withAdmissionChanges(&pod.Spec, &pod.Spec, &admitted.Spec)
	}
	if isNamespaceNotFound(err) {
		if admitted, err = c.dryRunPod(ctx, metav1.NamespaceDefault, pod); err != nil {
			return nil
		}
		// Only the tolerations are copied: a node selector may be specific to namespace default, and would cause false failures.
		pod.Spec.Tolerations = admitted.Spec.Tolerations
		return &pod.Spec
	}
	l, err := workloadReader{c.connection}.listWorkloads(ctx, t.ref.Namespace)
	if err != nil {
		return nil // Observe reports this error
	}
	templates := l.revisionPodSpecs()
	for _, existing := range l.pods {
		original := templates[existing.Labels[appsv1.ControllerRevisionHashLabelKey]]
		if _, isReplica := podReplicaID(existing, []string{t.ref.Name}); isReplica && original != nil {
			return withAdmissionChanges(&pod.Spec, original, &existing.Spec)
		}
	}
	return nil
}

// revisionPodSpecs returns the pod templates of the ControllerRevisions that pods were created from, by the name of the revision.
func (l workloadObjects) revisionPodSpecs() map[string]*corev1.PodSpec {
	out := map[string]*corev1.PodSpec{}
	for _, revision := range l.revisions {
		var sts appsv1.StatefulSet
		inUse := func(pod *corev1.Pod) bool { return pod.Labels[appsv1.ControllerRevisionHashLabelKey] == revision.Name }
		if slices.ContainsFunc(l.pods, inUse) && json.Unmarshal(revision.Data.Raw, &sts) == nil {
			out[revision.Name] = &sts.Spec.Template.Spec
		}
	}
	return out
}

// withAdmissionChanges predicts the scheduling constraints of a pod created from next, given that a pod created from original was
// admitted as admitted. Constraints that next removes from original stay removed. If original is unknown, it returns next.
func withAdmissionChanges(next, original, admitted *corev1.PodSpec) *corev1.PodSpec {
	if next == nil || original == nil {
		return next
	}
	out := *next
	out.Tolerations = slices.Concat(next.Tolerations, addedItems(original.Tolerations, admitted.Tolerations))
	out.NodeSelector = map[string]string{}
	maps.Copy(out.NodeSelector, next.NodeSelector)
	for key, value := range admitted.NodeSelector {
		before, inOriginal := original.NodeSelector[key]
		if after, inNext := next.NodeSelector[key]; inNext == inOriginal && after == before {
			out.NodeSelector[key] = value
		}
	}
	out.Affinity = &corev1.Affinity{
		NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: mergeNodeAffinity(
			requiredNodeAffinity(next), requiredNodeAffinity(original), requiredNodeAffinity(admitted))},
		PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: slices.Concat(
			requiredAntiAffinity(next), addedItems(requiredAntiAffinity(original), requiredAntiAffinity(admitted)))},
	}
	return &out
}

// mergeNodeAffinity adds the requirements that admission added to original to every term of next. Terms are ORed, and the
// requirements of a term are ANDed.
func mergeNodeAffinity(next, original, admitted *corev1.NodeSelector) *corev1.NodeSelector {
	switch {
	case equality.Semantic.DeepEqual(next, original):
		return admitted
	case admitted == nil:
		return next
	}
	var before corev1.NodeSelectorTerm
	for _, term := range nodeSelectorTerms(original) {
		before.MatchExpressions = append(before.MatchExpressions, term.MatchExpressions...)
		before.MatchFields = append(before.MatchFields, term.MatchFields...)
	}
	out := &corev1.NodeSelector{}
	for _, term := range admitted.NodeSelectorTerms {
		expressions, fields := addedItems(before.MatchExpressions, term.MatchExpressions), addedItems(before.MatchFields, term.MatchFields)
		if len(expressions)+len(fields) == 0 {
			return next // admission left this alternative unrestricted
		}
		for _, own := range nodeSelectorTerms(next) {
			out.NodeSelectorTerms = append(out.NodeSelectorTerms, corev1.NodeSelectorTerm{
				MatchExpressions: slices.Concat(own.MatchExpressions, expressions), MatchFields: slices.Concat(own.MatchFields, fields),
			})
		}
	}
	return out
}

// nodeSelectorTerms returns the terms of a node affinity, or a single term without requirements if there is no affinity.
func nodeSelectorTerms(affinity *corev1.NodeSelector) []corev1.NodeSelectorTerm {
	if affinity == nil {
		return []corev1.NodeSelectorTerm{{}}
	}
	return affinity.NodeSelectorTerms
}

func requiredNodeAffinity(spec *corev1.PodSpec) *corev1.NodeSelector {
	if spec.Affinity == nil || spec.Affinity.NodeAffinity == nil {
		return nil
	}
	return spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
}

func requiredAntiAffinity(spec *corev1.PodSpec) []corev1.PodAffinityTerm {
	if spec.Affinity == nil || spec.Affinity.PodAntiAffinity == nil {
		return nil
	}
	return spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
}

// addedItems returns the items of after that before does not contain.
func addedItems[T any](before, after []T) []T {
	return slices.DeleteFunc(slices.Clone(after), func(item T) bool {
		return slices.ContainsFunc(before, func(other T) bool { return equality.Semantic.DeepEqual(item, other) })
	})
}
