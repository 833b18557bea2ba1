package kube

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// admitPodWithLabels responds to a pod dry run like an API server that copies these labels from the node.
func admitPodWithLabels(t *testing.T, labels map[string]string) http.HandlerFunc {
	t.Helper()
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || r.URL.Query().Get("dryRun") != "All" {
			t.Errorf("%s %s would store something", r.Method, r.URL)
		}
		if !strings.HasPrefix(r.URL.Path, "/api/v1/namespaces/bank/pods") {
			t.Errorf("it is asked of %s", r.URL.Path)
		}
		pod := newZoneCheckPod("n2")
		pod.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}
		pod.Labels = labels
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusCreated)
		_ = json.NewEncoder(w).Encode(pod)
	}
}

func newNodeInZone(name, zone string) corev1.Node {
	node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	if zone != "" {
		node.Labels = map[string]string{corev1.LabelTopologyZone: zone}
	}
	return node
}

// newReplicaPod omits the zone label if zone is empty.
func newReplicaPod(pool, zone string) *corev1.Pod {
	yes := true
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Name: pool + "-0", Labels: map[string]string{},
		OwnerReferences: []metav1.OwnerReference{{
			Kind: "StatefulSet", Name: pool, Controller: &yes, APIVersion: appsv1.SchemeGroupVersion.String(),
		}},
	}}
	if zone != "" {
		pod.Labels[corev1.LabelTopologyZone] = zone
	}
	return pod
}

func TestDetectZoneLabelCopy(t *testing.T) {
	t.Parallel()
	rejectAllRequests := func(t *testing.T) http.HandlerFunc {
		return func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s is asked", r.URL) }
	}
	nodes := []corev1.Node{newNodeInZone("n1", ""), newNodeInZone("n2", "a")}
	var output strings.Builder
	for _, tc := range []struct {
		name         string
		handler      func(*testing.T) http.HandlerFunc
		pods         []*corev1.Pod
		nodes        []corev1.Node
		nodesVersion string
		want         regions.ZoneLabelCopy
	}{
		{"a replica shows it", rejectAllRequests, []*corev1.Pod{newReplicaPod("bank", "a")}, nodes, "7", regions.ZoneCopied},
		{
			"another's does not",
			func(t *testing.T) http.HandlerFunc { return admitPodWithLabels(t, nil) },
			[]*corev1.Pod{newReplicaPod("vault", "a")},
			nodes, "7", regions.ZoneNotCopied,
		},
		{
			"an old replica does not",
			func(t *testing.T) http.HandlerFunc {
				return admitPodWithLabels(t, map[string]string{corev1.LabelTopologyZone: "a"})
			},
			[]*corev1.Pod{newReplicaPod("bank", "")},
			nodes, "7", regions.ZoneCopied,
		},
		{"a dry run without it", func(t *testing.T) http.HandlerFunc {
			return admitPodWithLabels(t, map[string]string{"app": "x"})
		}, nil, nodes, "7", regions.ZoneNotCopied},
		{
			"another zone's",
			func(t *testing.T) http.HandlerFunc {
				return admitPodWithLabels(t, map[string]string{corev1.LabelTopologyZone: "b"})
			}, nil, nodes, "7", regions.ZoneNotCopied,
		},
		{
			"no right",
			func(*testing.T) http.HandlerFunc {
				return apiStatusHandler(403, metav1.StatusReasonForbidden,
					`pods is forbidden: User "x" cannot create resource "pods" in API group ""`)
			}, nil, nodes, "7", "",
		},
		{
			"a webhook with side effects",
			func(*testing.T) http.HandlerFunc {
				return apiStatusHandler(400, metav1.StatusReasonBadRequest, `admission webhook "w" does not support dry run`)
			}, nil, nodes, "7", "",
		},
		{"no labelled node", rejectAllRequests, nil, nodes[:1], "7", ""},
		{"no nodes seen", rejectAllRequests, nil, nil, "", ""},
	} {
		c := openClusterAt(t, startTestServer(t, tc.handler(t)), Options{})
		got, unknown := c.detectZoneLabelCopy(t.Context(), Scope{Namespace: "bank", Pools: []string{"bank"}},
			clusterInfo{namespaceExists: true, nodes: tc.nodes, nodesResourceVersion: tc.nodesVersion}, workloadObjects{pods: tc.pods})
		if got != tc.want || (unknown == "") != (got != "") {
			t.Errorf("%s: it is %q, unknown for %q; want %q", tc.name, got, unknown, tc.want)
		}
		if unknown != "" {
			fmt.Fprintf(&output, "%s: %s\n", tc.name, unknown)
		}
	}
	golden.Assert(t, output.String(), "zone-copy-unknown.golden")
}

// The dry run also works in a namespace with the restricted Pod Security level, and creates no pod.
func TestDetectZoneLabelCopyOnRealAPIServer(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	restricted := map[string]any{
		"apiVersion": "v1", "kind": "Namespace",
		"metadata": map[string]any{"name": namespace, "labels": map[string]any{"pod-security.kubernetes.io/enforce": "restricted"}},
	}
	if _, err := c.Apply(t.Context(), restricted, ApplyOptions{Manager: ManagerQuorate}); err != nil {
		t.Fatal(err)
	}
	var state regions.ClusterState
	scope := newTestScope(namespace)
	scope.AskZoneCopy = true
	eventually(t, "the namespace admits pods", func() bool { // the default ServiceAccount is created asynchronously
		var err error
		state, err = c.Observe(t.Context(), scope)
		return err == nil && state.ZoneCopyUnknown == ""
	})
	if state.ZoneCopy != regions.ZoneCopied || len(state.Pods) != 0 {
		t.Errorf("zones are %q (%s), %d pods", state.ZoneCopy, state.ZoneCopyUnknown, len(state.Pods))
	}
	scope.Namespace = namespace + "-absent"
	if state, err := c.Observe(t.Context(), scope); err != nil || state.ZoneCopy != regions.ZoneCopied {
		t.Errorf("before the namespace exists zones are %q (%s), %v", state.ZoneCopy, state.ZoneCopyUnknown, err)
	}
}
