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
func TestTryPods(t *testing.T) {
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
	refuses := func(message string) func(corev1.Pod) string { return func(corev1.Pod) string { return message } }
	for _, test := range []struct {
		name             string
		says             func(corev1.Pod) string // empty to admit the pod
		noNamespace      bool
		level            string // Pod Security level of namespace default
		refused, unknown string
	}{
		{name: "taken", says: refuses("")},
		{name: "Pod Security", says: refuses(violates), refused: violates},
		{
			name: "OpenShift", says: refuses("unable to validate against any security context constraint: [x]"),
			refused: "unable to validate against any security context constraint: [x]",
		},
		{name: "a quota", says: refuses("exceeded quota: q, requested: pods=1, used: pods=3, limited: pods=3")},
		{name: "a webhook", says: refuses("denied"), unknown: "denied"},
		{name: "ServiceAccount not created yet", says: func(pod corev1.Pod) string {
			if pod.Spec.ServiceAccountName != "" {
				return `error looking up service account n/db: serviceaccount "db" not found`
			}
			return violates
		}, refused: violates},
		{name: "no namespace yet, in a cluster with a level of its own", says: refuses(violates), noNamespace: true, refused: violates},
		{
			name: "no namespace yet, and another's level", says: refuses(violates), noNamespace: true, level: "baseline",
			unknown: "its own Pod Security level",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := openAt(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet {
					w.Header().Set("Content-Type", "application/json")
					_ = json.NewEncoder(w).Encode(corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
						Name:   "default",
						Labels: map[string]string{enforcedLevel: test.level},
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
				pod := sentPod(t, r)
				if why := test.says(pod); why != "" {
					status(http.StatusForbidden, metav1.StatusReasonForbidden, `pods "quorate-dry-run-" is forbidden: `+why)(w, r)
					return
				}
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(http.StatusCreated)
				_ = json.NewEncoder(w).Encode(pod)
			})), Options{})
			set := database("n", 3)
			set["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)["serviceAccountName"] = "db"
			trials, err := c.TryPods(t.Context(), dbScope("n"), []map[string]any{configMap("n", "c", nil), set})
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

// sentPod decodes the protobuf body of a request.
func sentPod(t *testing.T, r *http.Request) corev1.Pod {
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

func TestRestrictedNamespaceRefusesPodsAlone(t *testing.T) {
	t.Parallel()
	c, namespace := sandboxCluster(t)
	label := []byte(`{"metadata":{"labels":{"` + enforcedLevel + `":"restricted"}}}`)
	if _, err := c.clientset.CoreV1().Namespaces().Patch(t.Context(), namespace, "application/merge-patch+json", label,
		metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	states, err := c.Compare(t.Context(), dbScope(namespace), []map[string]any{database(namespace, 3)})
	if err != nil {
		t.Fatal(err)
	}
	if s := states[0]; s.Rejected != "" || !strings.HasPrefix(s.PodsRefused, `violates PodSecurity "restricted:latest"`) {
		t.Errorf("rejected %q, pods refused %q", s.Rejected, s.PodsRefused)
	}
}

// A no-op apply must not cause a pod dry run.
func TestPodsAreTriedWhereSomeAreMade(t *testing.T) {
	t.Parallel()
	settled := func() *unstructured.Unstructured {
		set, err := canonical(database("n", 3))
		if err != nil {
			t.Fatal(err)
		}
		set.Object["status"] = map[string]any{"readyReplicas": int64(3), "updatedReplicas": int64(3)}
		return set
	}
	changed := func(value any, path ...string) *unstructured.Unstructured {
		set := settled()
		if err := unstructured.SetNestedField(set.Object, value, path...); err != nil {
			t.Fatal(err)
		}
		return set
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
		if got := makesPods(test.wanted, test.live, test.after); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// CockroachDB's upstream manifests also list the volumeClaimTemplate's volume in the pod spec.
func TestAClaimTemplateReplacesTheVolumeOfItsName(t *testing.T) {
	t.Parallel()
	named := func(name string) map[string]any { return map[string]any{"name": name} }
	set := target{object: &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{
		"volumeClaimTemplates": []any{map[string]any{"metadata": named("datadir")}},
		"template": map[string]any{"spec": map[string]any{
			"containers": []any{named("db")}, "volumes": []any{named("datadir"), named("certs")},
		}},
	}}}}
	set.ref.Kind = "StatefulSet"
	if got := podOf(set).Spec.Volumes; len(got) != 2 || got[0].Name != "certs" || got[1].EmptyDir == nil {
		t.Errorf("%+v; want certs, and an empty datadir", got)
	}
}
