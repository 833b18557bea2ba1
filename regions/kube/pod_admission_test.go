package kube

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// attachControllerRevision returns the ControllerRevision of a pod template, and labels the pod as created from it.
func attachControllerRevision(t *testing.T, pod *corev1.Pod, template corev1.PodSpec) *appsv1.ControllerRevision {
	t.Helper()
	raw, err := json.Marshal(map[string]any{"spec": map[string]any{"template": map[string]any{"$patch": "replace", "spec": template}}})
	assert.NilError(t, err)
	revision := &appsv1.ControllerRevision{ObjectMeta: metav1.ObjectMeta{Name: "bank-1234"}}
	revision.Data.Raw, pod.Labels[appsv1.ControllerRevisionHashLabelKey] = raw, revision.Name
	return revision
}

func podSpecWithNodeAffinity(selectors ...*corev1.NodeSelector) corev1.PodSpec {
	var all corev1.NodeSelectorTerm
	for _, s := range selectors {
		all.MatchExpressions = append(all.MatchExpressions, s.NodeSelectorTerms[0].MatchExpressions...)
	}
	return corev1.PodSpec{Affinity: &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{all}},
	}}}
}

// An updated pod is expected to get the same scheduling constraints at admission as the running one.
func TestUpdatedPodKeepsAdmissionChanges(t *testing.T) {
	t.Parallel()
	tolerating := corev1.PodSpec{Tolerations: []corev1.Toleration{{Key: "spot", Operator: corev1.TolerationOpExists}}}
	taintZone := func(s *schedulingFixture) {
		s.nodes["a1"].Spec.Taints = []corev1.Taint{{Key: "spot", Effect: corev1.TaintEffectNoSchedule}}
		s.nodes["a2"].Spec.Taints = s.nodes["a1"].Spec.Taints
	}
	cordonOwn := func(s *schedulingFixture) { cordonNodes(s, "a1") }
	inOld, inNew := corev1.PodSpec{NodeSelector: nodePoolSelector("old")}, corev1.PodSpec{NodeSelector: nodePoolSelector("new")}
	oldPool, newPool, zone := nodeSelectorIn("pool", "old"), nodeSelectorIn("pool", "new"), nodeSelectorIn(corev1.LabelTopologyZone, "a")
	antiAffinity := corev1.PodSpec{Affinity: &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
			TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}},
		}},
	}}}
	for name, test := range map[string]struct {
		nodes                    func(*schedulingFixture)
		original, admitted, next corev1.PodSpec
		node                     string // empty if the updated pod is unschedulable
	}{
		"injected toleration":                  {nodes: taintZone, admitted: tolerating, node: "a1"},
		"toleration removed from the template": {nodes: taintZone, original: tolerating, admitted: tolerating},
		"injected node selector":               {nodes: cordonOwn, admitted: inOld},
		"node selector removed":                {nodes: cordonOwn, original: inOld, admitted: inOld, node: "a2"},
		"injected node selector overridden":    {nodes: cordonOwn, admitted: inOld, next: inNew, node: "a2"},
		"injected node affinity":               {nodes: cordonOwn, admitted: podSpecWithNodeAffinity(oldPool)},
		"injected affinity and a new one": {
			nodes: cordonOwn, admitted: podSpecWithNodeAffinity(oldPool),
			next: podSpecWithNodeAffinity(zone),
		},
		"affinity changed beside an injected one": {
			nodes: cordonOwn, original: podSpecWithNodeAffinity(oldPool), admitted: podSpecWithNodeAffinity(oldPool, zone),
			next: podSpecWithNodeAffinity(newPool), node: "a2",
		},
		"node affinity removed": {
			nodes: cordonOwn, original: podSpecWithNodeAffinity(oldPool),
			admitted: podSpecWithNodeAffinity(oldPool), node: "a2",
		},
		"injected anti-affinity": {nodes: func(s *schedulingFixture) { cordonOwn(s); s.peer.Spec.NodeName = "a2" }, admitted: antiAffinity},
	} {
		s := newSchedulingFixture()
		s.nodes["a1"].Labels["pool"], s.nodes["a2"].Labels["pool"] = "old", "new"
		test.nodes(s)
		test.admitted.NodeName, test.admitted.Volumes = s.pod.Spec.NodeName, s.pod.Spec.Volumes
		s.pod.Spec, s.statefulSet.Spec.Template.Spec = test.admitted, test.next
		s.revisions = append(s.revisions, attachControllerRevision(t, s.pod, test.original))
		_, pod, _ := s.observeReplica(t)
		assert.Check(t, pod.ReturnUpdated.Node == test.node, "%s: %s", name, pod.ReturnUpdated)
	}
}

func TestAdmittedPodSpecs(t *testing.T) {
	t.Parallel()
	mutate := func(pod corev1.Pod) corev1.Pod {
		pod.Spec.Tolerations, pod.Spec.NodeSelector = []corev1.Toleration{{Key: "spot"}}, nodePoolSelector("db")
		return pod
	}
	replica := mutate(*newSchedulingFixture().pod)
	replica.Name, replica.OwnerReferences[0].Name = newTestScope("n").Pools[0]+"-0", newTestScope("n").Pools[0]
	revision := attachControllerRevision(t, &replica, corev1.PodSpec{})
	for name, test := range map[string]struct {
		forbidden, noNamespace bool
		pods                   []corev1.Pod
		tolerations, selectors int
	}{
		"dry run":                       {tolerations: 1, selectors: 1},
		"namespace does not exist":      {noNamespace: true, tolerations: 1},
		"dry run forbidden":             {forbidden: true, pods: []corev1.Pod{replica}, tolerations: 1, selectors: 1},
		"dry run forbidden and no pods": {forbidden: true},
	} {
		c := openClusterAt(t, startTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var body any = map[string]any{}
			w.Header().Set("Content-Type", "application/json")
			switch {
			case r.Method == http.MethodPost && test.forbidden:
				apiStatusHandler(http.StatusForbidden, metav1.StatusReasonForbidden, "cannot create pods")(w, r)
				return
			case r.Method == http.MethodPost && test.noNamespace && strings.Contains(r.URL.Path, "/namespaces/n/"):
				w.WriteHeader(http.StatusNotFound)
				body = metav1.Status{
					TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}, Status: metav1.StatusFailure, Code: http.StatusNotFound,
					Reason: metav1.StatusReasonNotFound, Details: &metav1.StatusDetails{Kind: "namespaces", Name: "n"},
				}
			case r.Method == http.MethodPost:
				assert.Check(t, r.URL.Query().Get("dryRun") == "All")
				body = mutate(decodeRequestPod(t, r))
			case strings.HasSuffix(r.URL.Path, "/pods"):
				body = corev1.PodList{Items: test.pods}
			case strings.HasSuffix(r.URL.Path, "/controllerrevisions"):
				body = appsv1.ControllerRevisionList{Items: []appsv1.ControllerRevision{*revision}}
			}
			assert.Check(t, json.NewEncoder(w).Encode(body))
		})), Options{})
		spec := c.AdmittedPodSpecs(t.Context(), newTestScope("n"), []map[string]any{newStatefulSetManifest("n",
			3)})[newTestScope("n").Pools[0]]
		assert.Check(t, len(spec.Tolerations) == test.tolerations && len(spec.NodeSelector) == test.selectors, "%s: %v, %v", name,
			spec.Tolerations, spec.NodeSelector)
	}
}
