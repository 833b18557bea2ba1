package kube

import (
	"slices"
	"testing"

	"gotest.tools/v3/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
)

func newPodWithOwner(kind, name, uid string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Name: "db-1", Labels: map[string]string{"app": "db", appsv1.StatefulSetPodNameLabel: "db-1"},
	}}
	if kind != "" {
		controller := true
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: name, UID: types.UID(uid), Controller: &controller}}
	}
	return pod
}

func TestClassifyPodOwnership(t *testing.T) {
	t.Parallel()
	now := metav1.Now()
	sts := func(uid string, finalizers ...string) *appsv1.StatefulSet {
		s := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "db", UID: types.UID(uid), Finalizers: finalizers}}
		s.Spec.Selector = &metav1.LabelSelector{
			MatchLabels:      map[string]string{"app": "db"},
			MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "old", Operator: metav1.LabelSelectorOpDoesNotExist}},
		}
		if len(finalizers) > 0 {
			s.DeletionTimestamp = &now
		}
		return s
	}
	renamed, outdated := newPodWithOwner("", "", ""), newPodWithOwner("", "", "")
	renamed.Labels["app"], outdated.Labels["old"] = "other", "yes"
	cases := map[string]struct {
		pod           *corev1.Pod
		statefulSets  []*appsv1.StatefulSet
		orphaned      bool
		willBeDeleted bool
		owner         string
		unmatched     []string
	}{
		"StatefulSet exists": {
			pod:          newPodWithOwner("StatefulSet", "db", "1"),
			statefulSets: []*appsv1.StatefulSet{sts("1")},
		},
		"StatefulSet deleted with its pods": {pod: newPodWithOwner("StatefulSet", "db", "1"), willBeDeleted: true},
		"another StatefulSet has the owner's name": {
			pod: newPodWithOwner("StatefulSet", "db", "1"), statefulSets: []*appsv1.StatefulSet{sts("2")}, willBeDeleted: true,
		},
		"StatefulSet is terminating with its pods": {
			pod: newPodWithOwner("StatefulSet", "db", "1"), statefulSets: []*appsv1.StatefulSet{sts("1", "foregroundDeletion")},
			willBeDeleted: true,
		},
		"StatefulSet is terminating, orphaning its pods": {
			pod: newPodWithOwner("StatefulSet", "db", "1"), statefulSets: []*appsv1.StatefulSet{sts("1", "orphan")}, orphaned: true,
		},
		"pod is orphaned":            {pod: newPodWithOwner("", "", ""), orphaned: true},
		"pod is about to be adopted": {pod: newPodWithOwner("", "", ""), statefulSets: []*appsv1.StatefulSet{sts("2")}},
		"it lost a label": {
			pod: renamed, statefulSets: []*appsv1.StatefulSet{sts("1")}, orphaned: true, unmatched: []string{"app=db"},
		},
		"it has a label that it should not have": {
			pod: outdated, statefulSets: []*appsv1.StatefulSet{sts("1")}, orphaned: true, unmatched: []string{"!old"},
		},
		"pod has another owner": {
			pod: newPodWithOwner("Job", "copy", "9"), statefulSets: []*appsv1.StatefulSet{sts("1")}, orphaned: true, owner: "Job/copy",
		},
	}
	for name, tc := range cases {
		orphaned, willBeDeleted := classifyPodOwnership(tc.pod, "db", tc.statefulSets)
		if (orphaned != nil) != tc.orphaned || willBeDeleted != tc.willBeDeleted {
			t.Errorf("%s: loose %v, ends %v", name, orphaned != nil, willBeDeleted)
		}
		if orphaned != nil && (orphaned.Owner != tc.owner || !slices.Equal(orphaned.Lacks, tc.unmatched)) {
			t.Errorf("%s: owner %q, lacks %q", name, orphaned.Owner, orphaned.Lacks)
		}
	}
}

// A matching name is not enough: an ownerless pod is only a replica if a StatefulSet created it.
func TestOrphanedPodReplicaID(t *testing.T) {
	t.Parallel()
	claimed := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "big-db-12"}}
	pvc := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-big-db-12"}
	claimed.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: pvc}}}
	id, ok := podReplicaID(claimed, []string{"db", "big-db"})
	assert.Assert(t, ok)
	assert.Equal(t, id, regions.ReplicaID{Pool: "big-db", Ordinal: 12})
	for _, name := range []string{"db-1", "db-01", "db", "other-1", "db-x"} {
		_, ok := podReplicaID(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}}, []string{"db"})
		assert.Assert(t, !ok, name)
	}
}
