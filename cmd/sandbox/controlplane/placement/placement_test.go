package placement

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

func newNode(name, zone string, taints ...corev1.Taint) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelTopologyZone: zone, corev1.LabelHostname: name}},
		Spec:       corev1.NodeSpec{Taints: taints},
	}
}

// newReplicaPod returns a database pod with per-node anti-affinity, scheduled on nodeName.
func newReplicaPod(nodeName string) *corev1.Pod {
	database := map[string]string{"app": "database"}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "bank", Labels: database,
			OwnerReferences: []metav1.OwnerReference{{UID: types.UID("the-set"), Controller: new(true)}},
		},
		Spec: corev1.PodSpec{NodeName: nodeName, Affinity: &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
				TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: database},
			}},
		}}},
	}
}

func newPVInZone(zone string) *corev1.PersistentVolume {
	return &corev1.PersistentVolume{
		Spec: corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
			NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{
				{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{zone}},
			}}},
		}}},
	}
}

func TestSelectNode(t *testing.T) {
	unreachable := corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoSchedule}
	nodes := []*corev1.Node{newNode("a1", "a"), newNode("a2", "a"), newNode("b1", "b"), newNode("b2", "b"), newNode("c1", "c", unreachable)}
	selective := newReplicaPod("")
	selective.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "b2"}
	for name, test := range map[string]struct {
		running []*corev1.Pod
		pod     *corev1.Pod
		volumes []*corev1.PersistentVolume
		want    string // empty if the pod is unschedulable
		wantErr string
	}{
		"the first":                            {pod: newReplicaPod(""), want: "a1"},
		"the empty zone, ignoring a lost zone": {running: []*corev1.Pod{newReplicaPod("a1")}, pod: newReplicaPod(""), want: "b1"},
		"a dedicated node": {
			running: []*corev1.Pod{newReplicaPod("a1"), newReplicaPod("b1")},
			pod:     newReplicaPod(""), want: "a2",
		},
		"the location of its volume": {
			running: []*corev1.Pod{newReplicaPod("b1")}, pod: newReplicaPod(""), volumes: []*corev1.PersistentVolume{newPVInZone("b")},
			want: "b2",
		},
		"the requested location": {pod: selective, want: "b2"},
		"its volume's zone is lost": {
			pod: newReplicaPod(""), volumes: []*corev1.PersistentVolume{newPVInZone("c")}, wantErr: "PersistentVolume",
		},
		"every node has a replica": {
			running: []*corev1.Pod{newReplicaPod("a1"), newReplicaPod("a2"), newReplicaPod("b1"), newReplicaPod("b2")},
			pod:     newReplicaPod(""), wantErr: "anti-affinity",
		},
		"unrelated pods are ignored": {
			running: []*corev1.Pod{{Spec: corev1.PodSpec{NodeName: "b1"}}}, pod: newReplicaPod(""), want: "a1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := Cluster{Nodes: nodes, Pods: test.running}.SelectNode(test.pod, test.volumes)
			if got != test.want || (err == nil) != (test.want != "") {
				t.Errorf("got %q and %v, want %q", got, err, test.want)
			}
			if err != nil && !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("%v does not name the %s", err, test.wantErr)
			}
		})
	}
}
