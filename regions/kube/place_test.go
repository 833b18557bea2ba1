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

// site is a serving replica on node a1 with a PV in zone a, and a peer on node b1.
type site struct {
	nodes     map[string]*corev1.Node // a1 and a2 in zone a, b1 and b2 in zone b
	pod       *corev1.Pod
	beside    *corev1.Pod
	set       *appsv1.StatefulSet
	revisions []*appsv1.ControllerRevision
	volume    *corev1.PersistentVolume
	scope     Scope
	forbidden bool
	unlisted  bool
}

func onLabel(key string, values ...string) *corev1.NodeSelector {
	return &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{
		{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values},
	}}}}
}

func newSite() *site {
	s := &site{nodes: map[string]*corev1.Node{}, scope: Scope{Pools: []string{"bank"}}}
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
	s.pod, s.beside = pod("bank-0", "a1"), pod("bank-1", "b1")
	s.set = &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "bank", Namespace: "n"}}
	s.volume = &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "disk"}, Spec: corev1.PersistentVolumeSpec{
		NodeAffinity: &corev1.VolumeNodeAffinity{Required: onLabel(corev1.LabelTopologyZone, "a")},
	}}
	return s
}

// look returns the cluster's state, the replica's state and the number of PV reads.
func (s *site) look(t *testing.T) (regions.ClusterState, regions.PodState, int) {
	t.Helper()
	c, clientset := fakeCluster(s.volume)
	if s.forbidden {
		clientset.PrependReactor("get", "persistentvolumes", func(clienttesting.Action) (bool, runtime.Object, error) {
			return true, nil, apierrors.NewForbidden(schema.GroupResource{Resource: "persistentvolumes"}, "disk", errors.New("no"))
		})
	}
	f := facts{nodesSeen: "7"}
	for _, node := range s.nodes {
		f.nodes = append(f.nodes, *node)
	}
	if s.unlisted {
		f = facts{}
	}
	l := listing{
		seen: map[string]string{}, pods: []*corev1.Pod{s.pod, s.beside}, sets: []*appsv1.StatefulSet{s.set}, revisions: s.revisions,
		claims: []*corev1.PersistentVolumeClaim{
			{ObjectMeta: metav1.ObjectMeta{Name: "data-bank-0"}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"}},
		},
	}
	state := assemble("use1", s.scope, f, l)
	if err := c.returns(t.Context(), s.scope, f, l, &state); err != nil {
		t.Fatal(err)
	}
	return state, state.Pods[0], len(clientset.Actions())
}

func cordon(s *site, names ...string) {
	for _, name := range names {
		s.nodes[name].Spec.Unschedulable = true
		s.nodes[name].Spec.Taints = append(s.nodes[name].Spec.Taints, corev1.Taint{
			Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule,
		})
	}
}

func toPool(pool string) map[string]string { return map[string]string{"pool": pool} }

// Each case expects a node, or the reasons why none fits, for both the current and the updated template.
func TestReturns(t *testing.T) {
	t.Parallel()
	dedicated := corev1.Taint{Key: "dedicated", Value: "x", Effect: corev1.TaintEffectNoSchedule}
	const elsewhere = "; volume node affinity conflict: b1, b2"
	for name, test := range map[string]struct {
		edit          func(*site)
		same, updated string
		volumes       int // expected PV reads
	}{
		"all is well":          {func(*site) {}, "a1", "a1", 0},
		"others are cordoned":  {func(s *site) { cordon(s, "a2", "b1", "b2") }, "a1", "a1", 0},
		"its node is cordoned": {func(s *site) { cordon(s, "a1") }, "a2", "a2", 1},
		"its zone is cordoned": {func(s *site) {
			cordon(s, "a1", "a2")
		}, "cordoned: a1, a2" + elsewhere, "cordoned: a1, a2" + elsewhere, 1},
		"network volume": {func(s *site) { cordon(s, "a1", "a2"); s.volume.Spec.NodeAffinity = nil }, "b1", "b1", 1},
		"local volume": {func(s *site) {
			cordon(s, "a1")
			s.volume.Spec.NodeAffinity.Required = onLabel(corev1.LabelHostname, "a1")
		}, "cordoned: a1; volume node affinity conflict: a2, b1, b2", "cordoned: a1; volume node affinity conflict: a2, b1, b2", 1},
		"a mere preference": {func(s *site) {
			s.nodes["a1"].Spec.Taints = []corev1.Taint{{Key: "x", Effect: corev1.TaintEffectPreferNoSchedule}}
		}, "a1", "a1", 0},
		"the other node is not ready": {func(s *site) {
			cordon(s, "a1")
			s.nodes["a2"].Status.Conditions = nil
		}, "cordoned: a1; not ready: a2" + elsewhere, "cordoned: a1; not ready: a2" + elsewhere, 1},
		"its node is being deleted": {func(s *site) {
			s.nodes["a1"].DeletionTimestamp = &metav1.Time{}
			cordon(s, "a2")
		}, "being deleted: a1; cordoned: a2" + elsewhere, "being deleted: a1; cordoned: a2" + elsewhere, 1},
		"its node is gone": {func(s *site) { delete(s.nodes, "a1") }, "a2", "a2", 1},
		"it tolerates a cordon": {func(s *site) {
			cordon(s, "a1", "a2")
			s.pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
		}, "a1", "cordoned: a1, a2" + elsewhere, 1},
		"a taint that the newest template tolerates": {func(s *site) {
			s.nodes["a1"].Spec.Taints = []corev1.Taint{dedicated}
			cordon(s, "a2")
			s.set.Spec.Template.Spec.Tolerations = []corev1.Toleration{{Key: "dedicated", Operator: corev1.TolerationOpExists}}
		}, "cordoned: a2; untolerated taint (dedicated=x:NoSchedule): a1" + elsewhere, "a1", 1},
		"the newest template selects other nodes": {func(s *site) {
			s.nodes["a2"].Labels["pool"] = "new"
			s.set.Spec.Template.Spec.NodeSelector = toPool("new")
		}, "a1", "a2", 1},
		"the newest template matches no node": {func(s *site) {
			s.nodes["b2"].Labels["pool"] = "new"
			s.set.Spec.Template.Spec.NodeSelector = toPool("new")
		}, "a1", "not matching the pod's node selector or affinity: a1, a2" + elsewhere, 1},
		"the pending template selects other nodes": {func(s *site) {
			cordon(s, "a1")
			s.nodes["a2"].Labels["pool"] = "new"
			s.set.Spec.Template.Spec.NodeSelector = toPool("old")
			s.scope.Wanted = func() []map[string]any {
				return []map[string]any{{"kind": "StatefulSet", "metadata": map[string]any{"name": "bank"}, "spec": map[string]any{
					"replicas": 3, "template": map[string]any{"spec": map[string]any{"nodeSelector": map[string]any{"pool": "new"}}},
				}}}
			}
		}, "a2", "a2", 1},
		"another replica has the only other node": {func(s *site) {
			cordon(s, "a1")
			s.beside.Spec.NodeName = "a2"
			s.set.Spec.Template.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
				RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
					TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}},
				}},
			}}
		}, "a2", "cordoned: a1; pod anti-affinity conflict: a2" + elsewhere, 1},
		"volumes may not be read": {
			func(s *site) { cordon(s, "a1", "a2"); s.forbidden = true },
			"cordoned: a1, a2; outside the assumed availability zone of the pod's volume: b1, b2",
			"cordoned: a1, a2; outside the assumed availability zone of the pod's volume: b1, b2", 1,
		},
	} {
		s := newSite()
		test.edit(s)
		state, pod, read := s.look(t)
		if pod.Return.String() != test.same || pod.ReturnUpdated.String() != test.updated || read != test.volumes {
			t.Errorf("%s: it returns to %q, updated to %q, after %d volumes were read; want %q, %q, %d", name, pod.Return,
				pod.ReturnUpdated, read, test.same, test.updated, test.volumes)
		}
		if slices.Contains(state.NotLooked, regions.NotLookedVolumes) != s.forbidden {
			t.Errorf("%s: not checked: %q", name, state.NotLooked)
		}
	}
}

// Schedulability is unknown if listing nodes is forbidden or the replica is not serving.
func TestUnknownReturns(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*site){
		"nodes may not be listed": func(s *site) { s.unlisted = true },
		"it does not serve":       func(s *site) { s.pod.Status.Conditions = nil; cordon(s, "a1") },
	} {
		s := newSite()
		edit(s)
		if _, pod, read := s.look(t); pod.Return != nil || pod.ReturnUpdated != nil || read > 0 {
			t.Errorf("%s: %v, %v, %d volumes were read", name, pod.Return, pod.ReturnUpdated, read)
		}
	}
}
