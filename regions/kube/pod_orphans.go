package kube

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/regions"
)

// podReplicaID identifies a pod's replica by its owning StatefulSet and its pod-index label (Kubernetes 1.28) or name suffix. A pod without
// such an owner is identified by its name, if a StatefulSet created it.
func podReplicaID(pod *corev1.Pod, pools []string) (regions.ReplicaID, bool) {
	owner := metav1.GetControllerOf(pod)
	if owner == nil || owner.Kind != "StatefulSet" {
		return orphanedPodReplicaID(pod, pools)
	}
	if !slices.Contains(pools, owner.Name) {
		return regions.ReplicaID{}, false
	}
	index, labelled := pod.Labels[appsv1.PodIndexLabel]
	if !labelled {
		index = strings.TrimPrefix(pod.Name, owner.Name+"-")
	}
	ordinal, err := strconv.Atoi(index)
	if err != nil || ordinal < 0 {
		return regions.ReplicaID{}, false
	}
	return regions.ReplicaID{Pool: owner.Name, Ordinal: ordinal}, true
}

// orphanedPodReplicaID returns the replica that a pod was created as. Any pod can have a matching name, so it must also have the
// StatefulSet pod-name label or mount a PVC of that replica.
func orphanedPodReplicaID(pod *corev1.Pod, pools []string) (regions.ReplicaID, bool) {
	dash := strings.LastIndexByte(pod.Name, '-')
	if dash < 0 || !slices.Contains(pools, pod.Name[:dash]) {
		return regions.ReplicaID{}, false
	}
	ordinal, err := strconv.Atoi(pod.Name[dash+1:])
	if err != nil || strconv.Itoa(ordinal) != pod.Name[dash+1:] {
		return regions.ReplicaID{}, false
	}
	mounts := slices.ContainsFunc(podPVCNames(pod), func(pvc string) bool { return strings.HasSuffix(pvc, "-"+pod.Name) })
	return regions.ReplicaID{Pool: pod.Name[:dash], Ordinal: ordinal}, mounts || pod.Labels[appsv1.StatefulSetPodNameLabel] == pod.Name
}

// podPVCNames returns the sorted names of the PVCs that a pod mounts.
func podPVCNames(pod *corev1.Pod) []string {
	var out []string
	for _, volume := range pod.Spec.Volumes {
		if volume.PersistentVolumeClaim != nil {
			out = append(out, volume.PersistentVolumeClaim.ClaimName)
		}
	}
	slices.Sort(out)
	return out
}

// classifyPodOwnership reports whether a replica's pod is orphaned, or will be garbage-collected because its StatefulSet is gone or is
// being deleted with cascading.
func classifyPodOwnership(pod *corev1.Pod, pool string, sets []*appsv1.StatefulSet) (orphaned *regions.OrphanedPod, willBeDeleted bool) {
	owner := metav1.GetControllerOf(pod)
	switch {
	case owner == nil:
	case owner.Kind != "StatefulSet":
		return newOrphanedPod(pod, owner.Kind+"/"+owner.Name, nil), false
	default:
		i := slices.IndexFunc(sets, func(sts *appsv1.StatefulSet) bool { return sts.UID == owner.UID })
		switch {
		case i < 0:
			return nil, true
		case sets[i].DeletionTimestamp == nil:
			return nil, false
		case !slices.Contains(sets[i].Finalizers, metav1.FinalizerOrphanDependents):
			return nil, true
		}
	}
	i := slices.IndexFunc(sets, func(sts *appsv1.StatefulSet) bool { return sts.Name == pool && sts.DeletionTimestamp == nil })
	if i < 0 {
		return newOrphanedPod(pod, "", nil), false
	}
	unmatched := unmatchedSelectorTerms(pod, sets[i].Spec.Selector)
	if len(unmatched) == 0 {
		return nil, false // the StatefulSet is about to adopt the pod
	}
	return newOrphanedPod(pod, "", unmatched), false
}

func newOrphanedPod(pod *corev1.Pod, owner string, unmatched []string) *regions.OrphanedPod {
	return &regions.OrphanedPod{Owner: owner, Lacks: unmatched, Labels: pod.Labels, PVCs: podPVCNames(pod)}
}

// unmatchedSelectorTerms returns the sorted requirements of a selector that the pod's labels do not meet.
func unmatchedSelectorTerms(pod *corev1.Pod, selector *metav1.LabelSelector) []string {
	if selector == nil {
		return nil
	}
	var out []string
	for key, value := range selector.MatchLabels {
		if have, found := pod.Labels[key]; !found || have != value {
			out = append(out, key+"="+value)
		}
	}
	for _, expression := range selector.MatchExpressions {
		single := &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{expression}}
		if wanted, err := metav1.LabelSelectorAsSelector(single); err != nil || !wanted.Matches(labels.Set(pod.Labels)) {
			out = append(out, metav1.FormatLabelSelector(single))
		}
	}
	slices.Sort(out)
	return out
}

// splitTerminatingStatefulSets returns the pools' active StatefulSets, and the names of the terminating ones.
func splitTerminatingStatefulSets(statefulSets []*appsv1.StatefulSet, pools []string) (active []*appsv1.StatefulSet, terminating []string) {
	for _, sts := range statefulSets {
		switch {
		case !slices.Contains(pools, sts.Name):
		case sts.DeletionTimestamp != nil:
			terminating = append(terminating, sts.Name)
		default:
			active = append(active, sts)
		}
	}
	slices.Sort(terminating)
	return active, terminating
}

// orphanedRevisions returns the pools' ControllerRevisions that have no owner, oldest first. They are matched by the StatefulSet's name
// prefix.
func orphanedRevisions(all []*appsv1.ControllerRevision, pools []string) []regions.Revision {
	var out []regions.Revision
	for _, revision := range all {
		dash := strings.LastIndexByte(revision.Name, '-')
		if dash > 0 && slices.Contains(pools, revision.Name[:dash]) && metav1.GetControllerOf(revision) == nil &&
			revision.DeletionTimestamp == nil {
			out = append(out, toRevisionState(revision))
		}
	}
	sortRevisions(out)
	return out
}

func toRevisionState(revision *appsv1.ControllerRevision) regions.Revision {
	return regions.Revision{Name: revision.Name, Number: revision.Revision, Template: parseRevisionTemplate(revision.Data.Raw)}
}

func sortRevisions(revisions []regions.Revision) {
	slices.SortFunc(revisions, func(a, b regions.Revision) int {
		return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.Name, b.Name))
	})
}
