package kube

import (
	"errors"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clienttesting "k8s.io/client-go/testing"

	"quorate.dev/quorate/regions"
)

// schedulingFixture is a serving replica on node a1 with a PV in zone a, and a peer on node b1.
type schedulingFixture struct {
	nodes          map[string]*corev1.Node // a1 and a2 in zone a, b1 and b2 in zone b
	pod            *corev1.Pod
	peer           *corev1.Pod
	statefulSet    *appsv1.StatefulSet
	revisions      []*appsv1.ControllerRevision
	volume         *corev1.PersistentVolume
	scope          Scope
	pvsForbidden   bool
	nodesForbidden bool
}

func nodeSelectorIn(key string, values ...string) *corev1.NodeSelector {
	return &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{
		{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values},
	}}}}
}

func newSchedulingFixture() *schedulingFixture {
	s := &schedulingFixture{nodes: map[string]*corev1.Node{}, scope: Scope{Pools: []string{"bank"}}}
	for _, name := range []string{"a1", "a2", "b1", "b2"} {
		s.nodes[name] = &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{
				Name: name, Labels: map[string]string{corev1.LabelTopologyZone: name[:1], corev1.LabelHostname: name},
			},
			Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
		}
	}
	pod := func(name, node string) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Name: name, Namespace: "n", Labels: map[string]string{"app": "db"},
				OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Name: "bank", Controller: new(true)}},
			},
			Spec: corev1.PodSpec{NodeName: node, Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + name},
			}}}},
			Status: corev1.PodStatus{
				Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
			},
		}
	}
	s.pod, s.peer = pod("bank-0", "a1"), pod("bank-1", "b1")
	s.statefulSet = &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "bank", Namespace: "n"}}
	s.volume = &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "disk"}, Spec: corev1.PersistentVolumeSpec{
		NodeAffinity: &corev1.VolumeNodeAffinity{Required: nodeSelectorIn(corev1.LabelTopologyZone, "a")},
	}}
	return s
}

// observeReplica returns the cluster's state, the replica's state and the number of PV reads.
func (s *schedulingFixture) observeReplica(t *testing.T) (regions.ClusterState, regions.PodState, int) {
	t.Helper()
	c, clientset := newFakeCluster(s.volume)
	if s.pvsForbidden {
		clientset.PrependReactor("get", "persistentvolumes", func(clienttesting.Action) (bool, runtime.Object, error) {
			return true, nil, apierrors.NewForbidden(schema.GroupResource{Resource: "persistentvolumes"}, "disk", errors.New("no"))
		})
	}
	f := clusterInfo{nodesResourceVersion: "7"}
	for _, node := range s.nodes {
		f.nodes = append(f.nodes, *node)
	}
	if s.nodesForbidden {
		f = clusterInfo{}
	}
	l := workloadObjects{
		resourceVersions: map[string]string{}, pods: []*corev1.Pod{s.pod, s.peer}, statefulSets: []*appsv1.StatefulSet{s.statefulSet},
		revisions: s.revisions,
		pvcs: []*corev1.PersistentVolumeClaim{
			{ObjectMeta: metav1.ObjectMeta{Name: "data-bank-0"}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"}},
		},
	}
	state := buildClusterState("use1", s.scope, f, l)
	if err := c.addSchedulability(t.Context(), s.scope, f, l, &state); err != nil {
		t.Fatal(err)
	}
	return state, state.Pods[0], len(clientset.Actions())
}

func cordonNodes(s *schedulingFixture, names ...string) {
	for _, name := range names {
		s.nodes[name].Spec.Unschedulable = true
		s.nodes[name].Spec.Taints = append(s.nodes[name].Spec.Taints, corev1.Taint{
			Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule,
		})
	}
}

func nodePoolSelector(pool string) map[string]string { return map[string]string{"pool": pool} }

// Each case expects a node, or the reasons why none fits, for both the current and the updated template.
func TestReplicaSchedulability(t *testing.T) {
	t.Parallel()
	dedicated := corev1.Taint{Key: "dedicated", Value: "x", Effect: corev1.TaintEffectNoSchedule}
	const otherZone = "; volume node affinity conflict: b1, b2"
	for name, test := range map[string]struct {
		edit          func(*schedulingFixture)
		same, updated string
		volumes       int // expected PV reads
	}{
		"all is well":          {func(*schedulingFixture) {}, "a1", "a1", 0},
		"others are cordoned":  {func(s *schedulingFixture) { cordonNodes(s, "a2", "b1", "b2") }, "a1", "a1", 0},
		"its node is cordoned": {func(s *schedulingFixture) { cordonNodes(s, "a1") }, "a2", "a2", 1},
		"its zone is cordoned": {func(s *schedulingFixture) {
			cordonNodes(s, "a1", "a2")
		}, "cordoned: a1, a2" + otherZone, "cordoned: a1, a2" + otherZone, 1},
		"network volume": {func(s *schedulingFixture) { cordonNodes(s, "a1", "a2"); s.volume.Spec.NodeAffinity = nil }, "b1", "b1", 1},
		"local volume": {func(s *schedulingFixture) {
			cordonNodes(s, "a1")
			s.volume.Spec.NodeAffinity.Required = nodeSelectorIn(corev1.LabelHostname, "a1")
		}, "cordoned: a1; volume node affinity conflict: a2, b1, b2", "cordoned: a1; volume node affinity conflict: a2, b1, b2", 1},
		"a mere preference": {func(s *schedulingFixture) {
			s.nodes["a1"].Spec.Taints = []corev1.Taint{{Key: "x", Effect: corev1.TaintEffectPreferNoSchedule}}
		}, "a1", "a1", 0},
		"the other node is not ready": {func(s *schedulingFixture) {
			cordonNodes(s, "a1")
			s.nodes["a2"].Status.Conditions = nil
		}, "cordoned: a1; not ready: a2" + otherZone, "cordoned: a1; not ready: a2" + otherZone, 1},
		"its node is being deleted": {func(s *schedulingFixture) {
			s.nodes["a1"].DeletionTimestamp = &metav1.Time{}
			cordonNodes(s, "a2")
		}, "being deleted: a1; cordoned: a2" + otherZone, "being deleted: a1; cordoned: a2" + otherZone, 1},
		"its node is gone": {func(s *schedulingFixture) { delete(s.nodes, "a1") }, "a2", "a2", 1},
		"it tolerates a cordon": {func(s *schedulingFixture) {
			cordonNodes(s, "a1", "a2")
			s.pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
		}, "a1", "cordoned: a1, a2" + otherZone, 1},
		"a taint that the newest template tolerates": {func(s *schedulingFixture) {
			s.nodes["a1"].Spec.Taints = []corev1.Taint{dedicated}
			cordonNodes(s, "a2")
			s.statefulSet.Spec.Template.Spec.Tolerations = []corev1.Toleration{{Key: "dedicated", Operator: corev1.TolerationOpExists}}
		}, "cordoned: a2; untolerated taint (dedicated=x:NoSchedule): a1" + otherZone, "a1", 1},
		"the newest template selects other nodes": {func(s *schedulingFixture) {
			s.nodes["a2"].Labels["pool"] = "new"
			s.statefulSet.Spec.Template.Spec.NodeSelector = nodePoolSelector("new")
		}, "a1", "a2", 1},
		"the newest template matches no node": {func(s *schedulingFixture) {
			s.nodes["b2"].Labels["pool"] = "new"
			s.statefulSet.Spec.Template.Spec.NodeSelector = nodePoolSelector("new")
		}, "a1", "not matching the pod's node selector or affinity: a1, a2" + otherZone, 1},
		"the pending template selects other nodes": {func(s *schedulingFixture) {
			cordonNodes(s, "a1")
			s.nodes["a2"].Labels["pool"] = "new"
			s.statefulSet.Spec.Template.Spec.NodeSelector = nodePoolSelector("old")
			s.scope.Desired = func() []map[string]any {
				return []map[string]any{{"kind": "StatefulSet", "metadata": map[string]any{"name": "bank"}, "spec": map[string]any{
					"replicas": 3, "template": map[string]any{"spec": map[string]any{"nodeSelector": map[string]any{"pool": "new"}}},
				}}}
			}
		}, "a2", "a2", 1},
		"another replica has the only other node": {func(s *schedulingFixture) {
			cordonNodes(s, "a1")
			s.peer.Spec.NodeName = "a2"
			s.statefulSet.Spec.Template.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
				RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
					TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}},
				}},
			}}
		}, "a2", "cordoned: a1; pod anti-affinity conflict: a2" + otherZone, 1},
		"volumes may not be read": {
			func(s *schedulingFixture) { cordonNodes(s, "a1", "a2"); s.pvsForbidden = true },
			"cordoned: a1, a2; outside the assumed availability zone of the pod's volume: b1, b2",
			"cordoned: a1, a2; outside the assumed availability zone of the pod's volume: b1, b2", 1,
		},
	} {
		s := newSchedulingFixture()
		test.edit(s)
		state, pod, pvReads := s.observeReplica(t)
		if pod.Return.String() != test.same || pod.ReturnUpdated.String() != test.updated || pvReads != test.volumes {
			t.Errorf("%s: it returns to %q, updated to %q, after %d volumes were read; want %q, %q, %d", name, pod.Return,
				pod.ReturnUpdated, pvReads, test.same, test.updated, test.volumes)
		}
		if slices.Contains(state.Forbidden, regions.UnreadPVAffinity) != s.pvsForbidden {
			t.Errorf("%s: not checked: %q", name, state.Forbidden)
		}
	}
}

// Schedulability is unknown if listing nodes is forbidden or the replica is not serving.
func TestSchedulabilityUnknown(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*schedulingFixture){
		"nodes may not be listed": func(s *schedulingFixture) { s.nodesForbidden = true },
		"it does not serve":       func(s *schedulingFixture) { s.pod.Status.Conditions = nil; cordonNodes(s, "a1") },
	} {
		s := newSchedulingFixture()
		edit(s)
		if _, pod, pvReads := s.observeReplica(t); pod.Return != nil || pod.ReturnUpdated != nil || pvReads > 0 {
			t.Errorf("%s: %v, %v, %d volumes were read", name, pod.Return, pod.ReturnUpdated, pvReads)
		}
	}
}
