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

func ownedPod(kind, name, uid string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Name: "db-1", Labels: map[string]string{"app": "db", appsv1.StatefulSetPodNameLabel: "db-1"},
	}}
	if kind != "" {
		controller := true
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: name, UID: types.UID(uid), Controller: &controller}}
	}
	return pod
}

func TestBelongs(t *testing.T) {
	t.Parallel()
	now := metav1.Now()
	set := func(uid string, finalizers ...string) *appsv1.StatefulSet {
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
	renamed, outdated := ownedPod("", "", ""), ownedPod("", "", "")
	renamed.Labels["app"], outdated.Labels["old"] = "other", "yes"
	cases := map[string]struct {
		pod   *corev1.Pod
		sets  []*appsv1.StatefulSet
		loose bool
		ends  bool
		owner string
		lacks []string
	}{
		"StatefulSet exists":                {pod: ownedPod("StatefulSet", "db", "1"), sets: []*appsv1.StatefulSet{set("1")}},
		"StatefulSet deleted with its pods": {pod: ownedPod("StatefulSet", "db", "1"), ends: true},
		"another StatefulSet has the owner's name": {
			pod: ownedPod("StatefulSet", "db", "1"), sets: []*appsv1.StatefulSet{set("2")}, ends: true,
		},
		"StatefulSet is terminating with its pods": {
			pod: ownedPod("StatefulSet", "db", "1"), sets: []*appsv1.StatefulSet{set("1", "foregroundDeletion")}, ends: true,
		},
		"StatefulSet is terminating, orphaning its pods": {
			pod: ownedPod("StatefulSet", "db", "1"), sets: []*appsv1.StatefulSet{set("1", "orphan")}, loose: true,
		},
		"pod is orphaned":            {pod: ownedPod("", "", ""), loose: true},
		"pod is about to be adopted": {pod: ownedPod("", "", ""), sets: []*appsv1.StatefulSet{set("2")}},
		"it lost a label": {
			pod: renamed, sets: []*appsv1.StatefulSet{set("1")}, loose: true, lacks: []string{"app=db"},
		},
		"it has a label that it should not have": {
			pod: outdated, sets: []*appsv1.StatefulSet{set("1")}, loose: true, lacks: []string{"!old"},
		},
		"pod has another owner": {
			pod: ownedPod("Job", "copy", "9"), sets: []*appsv1.StatefulSet{set("1")}, loose: true, owner: "Job/copy",
		},
	}
	for name, tc := range cases {
		loose, ends := belongs(tc.pod, "db", tc.sets)
		if (loose != nil) != tc.loose || ends != tc.ends {
			t.Errorf("%s: loose %v, ends %v", name, loose != nil, ends)
		}
		if loose != nil && (loose.Owner != tc.owner || !slices.Equal(loose.Lacks, tc.lacks)) {
			t.Errorf("%s: owner %q, lacks %q", name, loose.Owner, loose.Lacks)
		}
	}
}

// A matching name is not enough: an ownerless pod is only a replica if a StatefulSet created it.
func TestFormerReplica(t *testing.T) {
	t.Parallel()
	claimed := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "big-db-12"}}
	claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-big-db-12"}
	claimed.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
	id, ok := replicaOf(claimed, []string{"db", "big-db"})
	assert.Assert(t, ok)
	assert.Equal(t, id, regions.ReplicaID{Pool: "big-db", Ordinal: 12})
	for _, name := range []string{"db-1", "db-01", "db", "other-1", "db-x"} {
		_, ok := replicaOf(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}}, []string{"db"})
		assert.Assert(t, !ok, name)
	}
}
