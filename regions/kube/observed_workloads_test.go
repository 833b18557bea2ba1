package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"
)

// Pods or revisions are listed before the garbage collector orphans them, and StatefulSets after it has finished.
func TestListWorkloadsRetriesDuringOrphanDeletion(t *testing.T) {
	t.Parallel()
	orphaned := metav1.ObjectMeta{Namespace: "db", Name: "db-1", Labels: map[string]string{appsv1.StatefulSetPodNameLabel: "db-1"}}
	owned := *orphaned.DeepCopy()
	owned.OwnerReferences = []metav1.OwnerReference{
		{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db", UID: "1", Controller: new(true)},
	}
	for resource, stale := range map[string]runtime.Object{
		"pods":                &corev1.PodList{Items: []corev1.Pod{{ObjectMeta: owned}}},
		"controllerrevisions": &appsv1.ControllerRevisionList{Items: []appsv1.ControllerRevision{{ObjectMeta: owned}}},
	} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			c, clientset := newFakeCluster(&corev1.Pod{ObjectMeta: orphaned}, &appsv1.ControllerRevision{ObjectMeta: orphaned})
			lists := 0
			clientset.PrependReactor("list", resource, func(clienttesting.Action) (bool, runtime.Object, error) {
				lists++
				return lists == 1, stale, nil
			})
			l, err := workloadReader{c.connection}.listWorkloads(t.Context(), "db")
			assert.NilError(t, err)
			state := buildClusterState("use1", Scope{Pools: []string{"db"}}, clusterInfo{}, l)
			assert.Equal(t, len(state.OrphanedPods("db")), 1)
			assert.Equal(t, len(state.OrphanedRevisions), 1)
		})
	}
}
