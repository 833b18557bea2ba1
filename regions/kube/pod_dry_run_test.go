package kube

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// Only Pod Security and SCC violations count as rejections.
func TestDryRunWorkloadPods(t *testing.T) {
	t.Parallel()
	const violates = `violates PodSecurity "restricted:latest": runAsNonRoot != true`
	missing := func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusNotFound)
		_ = json.NewEncoder(w).Encode(metav1.Status{
			TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}, Status: metav1.StatusFailure, Code: http.StatusNotFound,
			Reason:  metav1.StatusReasonNotFound,
			Message: `namespaces "n" not found`, Details: &metav1.StatusDetails{Kind: "namespaces", Name: "n"},
		})
	}
	rejectWith := func(message string) func(corev1.Pod) string { return func(corev1.Pod) string { return message } }
	for _, test := range []struct {
		name             string
		rejection        func(corev1.Pod) string // empty to admit the pod
		noNamespace      bool
		level            string // Pod Security level of namespace default
		refused, unknown string
	}{
		{name: "taken", rejection: rejectWith("")},
		{name: "Pod Security", rejection: rejectWith(violates), refused: violates},
		{
			name: "OpenShift", rejection: rejectWith("unable to validate against any security context constraint: [x]"),
			refused: "unable to validate against any security context constraint: [x]",
		},
		{name: "a quota", rejection: rejectWith("exceeded quota: q, requested: pods=1, used: pods=3, limited: pods=3")},
		{name: "a webhook", rejection: rejectWith("denied"), unknown: "denied"},
		{name: "ServiceAccount not created yet", rejection: func(pod corev1.Pod) string {
			if pod.Spec.ServiceAccountName != "" {
				return `error looking up service account n/db: serviceaccount "db" not found`
			}
			return violates
		}, refused: violates},
		{
			name: "no namespace yet, in a cluster with a level of its own", rejection: rejectWith(violates), noNamespace: true,
			refused: violates,
		},
		{
			name: "no namespace yet, and another's level", rejection: rejectWith(violates), noNamespace: true, level: "baseline",
			unknown: "its own Pod Security level",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := openClusterAt(t, startTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet {
					w.Header().Set("Content-Type", "application/json")
					_ = json.NewEncoder(w).Encode(corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
						Name:   "default",
						Labels: map[string]string{podSecurityEnforceLabel: test.level},
					}})
					return
				}
				if r.URL.Query().Get("dryRun") != "All" {
					t.Errorf("%s %s would store something", r.Method, r.URL)
				}
				if test.noNamespace && strings.Contains(r.URL.Path, "/namespaces/n/") {
					missing(w)
					return
				}
				pod := decodeRequestPod(t, r)
				if reason := test.rejection(pod); reason != "" {
					apiStatusHandler(http.StatusForbidden, metav1.StatusReasonForbidden, `pods "quorate-dry-run-" is forbidden: `+
						reason)(w, r)
					return
				}
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(http.StatusCreated)
				_ = json.NewEncoder(w).Encode(pod)
			})), Options{})
			sts := newStatefulSetManifest("n", 3)
			sts["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)["serviceAccountName"] = "db"
			trials, err := c.DryRunWorkloadPods(t.Context(), newTestScope("n"), []map[string]any{newConfigMapManifest("n", "c", nil), sts})
			if err != nil || len(trials) != 1 {
				t.Fatalf("%v, %v", trials, err)
			}
			if got := trials[0]; got.Ref.Kind != "StatefulSet" || got.Refused != test.refused ||
				(got.Unknown == "") != (test.unknown == "") || !strings.Contains(got.Unknown, test.unknown) {
				t.Errorf("%+v; want refused %q, unknown %q", got, test.refused, test.unknown)
			}
		})
	}
}

// decodeRequestPod decodes the protobuf body of a request.
func decodeRequestPod(t *testing.T, r *http.Request) corev1.Pod {
	t.Helper()
	var pod corev1.Pod
	var envelope runtime.Unknown
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = envelope.Unmarshal(bytes.TrimPrefix(body, []byte("k8s\x00")))
	}
	if err == nil {
		err = pod.Unmarshal(envelope.Raw)
	}
	if err != nil {
		t.Error(err)
	}
	return pod
}

func TestRestrictedNamespaceRejectsPodsButNotStatefulSet(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	label := []byte(`{"metadata":{"labels":{"` + podSecurityEnforceLabel + `":"restricted"}}}`)
	if _, err := c.clientset.CoreV1().Namespaces().Patch(t.Context(), namespace, "application/merge-patch+json", label,
		metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	states, err := c.Compare(t.Context(), newTestScope(namespace), []map[string]any{newStatefulSetManifest(namespace, 3)})
	if err != nil {
		t.Fatal(err)
	}
	if s := states[0]; s.Rejected != "" || !strings.HasPrefix(s.PodsRefused, `violates PodSecurity "restricted:latest"`) {
		t.Errorf("rejected %q, pods refused %q", s.Rejected, s.PodsRefused)
	}
}

// A no-op apply must not cause a pod dry run.
func TestWouldCreatePods(t *testing.T) {
	t.Parallel()
	settled := func() *unstructured.Unstructured {
		sts, err := toUnstructured(newStatefulSetManifest("n", 3))
		if err != nil {
			t.Fatal(err)
		}
		sts.Object["status"] = map[string]any{"readyReplicas": int64(3), "updatedReplicas": int64(3)}
		return sts
	}
	changed := func(value any, path ...string) *unstructured.Unstructured {
		sts := settled()
		if err := unstructured.SetNestedField(sts.Object, value, path...); err != nil {
			t.Fatal(err)
		}
		return sts
	}
	for name, test := range map[string]struct {
		wanted, live, after *unstructured.Unstructured
		want                bool
	}{
		"nothing changes":             {settled(), settled(), settled(), false},
		"a label of the set":          {settled(), settled(), changed("b", "metadata", "labels", "a"), false},
		"a label of the pods":         {settled(), settled(), changed("b", "spec", "template", "metadata", "labels", "a"), true},
		"more replicas":               {changed(int64(4), "spec", "replicas"), settled(), settled(), true},
		"a replica is missing":        {settled(), changed(int64(2), "status", "readyReplicas"), settled(), true},
		"a replica will be recreated": {settled(), changed(int64(2), "status", "updatedReplicas"), settled(), true},
		"no dry run":                  {settled(), settled(), nil, true},
	} {
		if got := wouldCreatePods(test.wanted, test.live, test.after); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// CockroachDB's upstream manifests also list the volumeClaimTemplate's volume in the pod spec.
func TestVolumeClaimTemplateReplacesVolumeOfSameName(t *testing.T) {
	t.Parallel()
	named := func(name string) map[string]any { return map[string]any{"name": name} }
	sts := resolvedObject{object: &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{
		"volumeClaimTemplates": []any{map[string]any{"metadata": named("datadir")}},
		"template": map[string]any{"spec": map[string]any{
			"containers": []any{named("db")}, "volumes": []any{named("datadir"), named("certs")},
		}},
	}}}}
	sts.ref.Kind = "StatefulSet"
	if got := podFromWorkload(sts).Spec.Volumes; len(got) != 2 || got[0].Name != "certs" || got[1].EmptyDir == nil {
		t.Errorf("%+v; want certs, and an empty datadir", got)
	}
}
