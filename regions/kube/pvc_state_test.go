package kube

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestClusterStateMarksTerminatingObjects(t *testing.T) {
	t.Parallel()
	now := metav1.NewTime(time.Unix(1, 0))
	object := func(name string, deleted *metav1.Time) metav1.ObjectMeta {
		return metav1.ObjectMeta{Name: name, DeletionTimestamp: deleted}
	}
	volume := corev1.PersistentVolumeClaimSpec{VolumeName: "pv"}
	state := buildClusterState("use1", Scope{Namespace: "bank", Pools: []string{"bank"}},
		clusterInfo{namespaceExists: true, namespaceTerminating: true, nodes: []corev1.Node{
			{ObjectMeta: object("a", nil)},
			{ObjectMeta: object("b", &now)},
		}},
		workloadObjects{resourceVersions: map[string]string{}, pvcs: []*corev1.PersistentVolumeClaim{
			{ObjectMeta: object("data-bank-0", nil), Spec: volume}, {ObjectMeta: object("data-bank-1", &now), Spec: volume},
		}})
	if !state.NamespaceExists || !state.NamespaceTerminating {
		t.Errorf("the namespace is not reported as terminating: %+v", state)
	}
	if len(state.PVCs) != 2 || state.PVCs[0].Terminating || !state.PVCs[1].Terminating || state.PVCs[1].Volume != "pv" {
		t.Errorf("PVCs are %+v", state.PVCs)
	}
	if len(state.Nodes) != 2 || state.Nodes[0].Leaving || !state.Nodes[1].Leaving || state.Nodes[1].IsSchedulable() {
		t.Errorf("nodes are %+v", state.Nodes)
	}
}
