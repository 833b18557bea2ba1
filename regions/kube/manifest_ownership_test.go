package kube

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

func TestApplyTakesOverEqualValuesOnly(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	service := func(port int) map[string]any {
		return map[string]any{
			"apiVersion": "v1", "kind": "Service", "metadata": map[string]any{"name": "s", "namespace": namespace},
			"spec": map[string]any{
				"selector": map[string]any{"app": "db"},
				"ports":    []any{map[string]any{"port": 80, "targetPort": port, "protocol": "TCP"}},
			},
		}
	}
	resolved, err := c.resolveObject(t.Context(), service(1), "")
	if err != nil {
		t.Fatal(err)
	}
	opts := ApplyOptions{Manager: ManagerQuorate, TakeOver: true}
	applyAsManager(t, c, service(1), "kubectl", false)
	if _, err := c.Apply(t.Context(), service(1), opts); err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, service(2), "kubectl", true) // between the plan and the apply
	_, err = c.Apply(t.Context(), service(1), opts)
	conflict, conflicts := errors.AsType[*FieldConflictError](err)
	if !conflicts || len(conflict.Fields) == 0 || conflict.Fields[0].Manager != "kubectl" {
		t.Errorf("%v, want a Conflict with kubectl", err)
	}
	live, err := c.getLiveObject(t.Context(), resolved)
	if err != nil {
		t.Fatal(err)
	}
	if text := fmt.Sprint(live.Object["spec"]); !strings.Contains(text, "targetPort:2") {
		t.Errorf("kubectl's value was overwritten: %s", text)
	}
}

// An atomic field (fieldRef) that an importer wrote with its defaults conflicts although its value is the same.
func TestApplyForcesOwnershipOnlyConflicts(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	deployment := map[string]any{
		"apiVersion": "apps/v1", "kind": "Deployment", "metadata": map[string]any{"name": "d", "namespace": namespace},
		"spec": map[string]any{
			"replicas": 0, "selector": map[string]any{"matchLabels": map[string]any{"app": "d"}},
			"template": map[string]any{
				"metadata": map[string]any{"labels": map[string]any{"app": "d"}},
				"spec": map[string]any{"containers": []any{map[string]any{
					"name": "d", "image": "example.com/d:v1",
					"env": []any{map[string]any{
						"name":      "POD",
						"valueFrom": map[string]any{"fieldRef": map[string]any{"fieldPath": "metadata.name"}},
					}},
				}}},
			},
		},
	}
	resolved, err := c.resolveObject(t.Context(), deployment, "")
	if err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, deployment, "first", false)
	live, err := c.getLiveObject(t.Context(), resolved)
	if err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, withoutServerFields(live).Object, "importer", true)
	if _, conflicts := errors.AsType[*FieldConflictError](errorOnly(c.Apply(t.Context(), deployment,
		ApplyOptions{Manager: ManagerQuorate}))); !conflicts {
		t.Error("no conflict: the test is vacuous")
	}
	if _, err := c.Apply(t.Context(), deployment, ApplyOptions{Manager: ManagerQuorate, TakeOver: true}); err != nil {
		t.Error(err)
	}
}

// If the object changes after the dry run, the forced apply must fail.
func TestTakeOverFailsOnStaleResourceVersion(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	resolved, err := c.resolveObject(t.Context(), newConfigMapManifest(namespace, "cm", map[string]any{"a": "1"}), "")
	if err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, resolved.object.Object, "kubectl", false)
	observed, err := c.getLiveObject(t.Context(), resolved)
	if err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, newConfigMapManifest(namespace, "cm", map[string]any{"a": "2"}), "kubectl", false)
	if _, err := c.applyAndTakeOwnership(t.Context(), resolved, observed, ApplyOptions{
		Manager:  ManagerQuorate,
		TakeOver: true,
	}); !errors.Is(err, ErrObjectChanged) {
		t.Errorf("%v, want ErrChanged", err)
	}
	if _, err := c.applyAndTakeOwnership(t.Context(), resolved, nil, ApplyOptions{
		Manager:  ManagerQuorate,
		TakeOver: true,
	}); !errors.Is(err, ErrObjectChanged) {
		t.Errorf("assumed absent: %v, want ErrChanged", err)
	}
}

func TestDeleteChecksOwnershipAndResourceVersion(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	ref := regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: namespace, Name: "cm"}
	resolved, err := c.resolveObject(t.Context(), newConfigMapManifest(namespace, "cm", map[string]any{"a": "1"}), "")
	if err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, resolved.object.Object, "kubectl", false)
	err = c.Delete(t.Context(), ref)
	foreign, ok := errors.AsType[*NotManagedError](err)
	if !ok || !slices.Equal(foreign.Managers, []string{"kubectl"}) || !strings.Contains(err.Error(), "kubectl") {
		t.Errorf("%v, want NotOurs", err)
	}
	if live, err := c.getLiveObject(t.Context(), resolved); err != nil || live == nil {
		t.Fatalf("an object managed only by kubectl was deleted, %v", err)
	}
	if _, err := c.Apply(t.Context(), resolved.object.Object, ApplyOptions{Manager: ManagerQuorate}); err != nil {
		t.Fatal(err)
	}
	observed, err := c.getLiveObject(t.Context(), resolved)
	if err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, newConfigMapManifest(namespace, "cm", map[string]any{"a": "1", "b": "2"}), "kubectl", false)
	if err := c.deleteIfUnchanged(t.Context(), resolved, observed); !errors.Is(err, ErrObjectChanged) {
		t.Errorf("a modified object: %v, want ErrChanged", err)
	}
	for range 2 { // deleting is idempotent
		if err := c.Delete(t.Context(), ref); err != nil {
			t.Error(err)
		}
	}
	if live, err := c.getLiveObject(t.Context(), resolved); err != nil || live != nil {
		t.Errorf("still there: %v, %v", live, err)
	}
}

func TestDeleteWithRemovedKindOrAPIVersion(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	for _, version := range []string{"gone.example.com/v1", "v1"} {
		ref := regions.ObjectRef{APIVersion: version, Kind: "Widget", Namespace: namespace, Name: "w"}
		if err := c.Delete(t.Context(), ref); err != nil {
			t.Errorf("%s: a kind that is not known has no objects: %v", version, err)
		}
	}
	budget := map[string]any{
		"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": map[string]any{"name": "p", "namespace": namespace},
		"spec": map[string]any{"maxUnavailable": 1, "selector": map[string]any{"matchLabels": map[string]any{"app": "db"}}},
	}
	if _, err := c.Apply(t.Context(), budget, ApplyOptions{Manager: ManagerQuorate}); err != nil {
		t.Fatal(err)
	}
	// Kubernetes 1.25 removed the API version in which the object was recorded.
	ref := regions.ObjectRef{APIVersion: "policy/v1beta1", Kind: "PodDisruptionBudget", Namespace: namespace, Name: "p"}
	if err := c.Delete(t.Context(), ref); err != nil {
		t.Fatal(err)
	}
	resolved, err := c.resolveObject(t.Context(), budget, "")
	if err != nil {
		t.Fatal(err)
	}
	if live, err := c.getLiveObject(t.Context(), resolved); err != nil || live != nil {
		t.Errorf("still there: %v, %v", live, err)
	}
}

// Discovery skips a group whose API server is down, but its objects may still exist.
func TestDeleteFailsWhenAggregatedAPIIsDown(t *testing.T) {
	t.Parallel()
	mux := newConfigMapDiscoveryMux()
	mux.HandleFunc("/apis/metrics.example.com/v1", apiStatusHandler(503, metav1.StatusReasonServiceUnavailable,
		"the server is currently unable to handle the request"))
	c := openClusterAt(t, startTestServer(t, mux), Options{})
	err := c.Delete(t.Context(), regions.ObjectRef{APIVersion: "metrics.example.com/v1", Kind: "Widget", Namespace: "n", Name: "w"})
	if errorCategory(err) != "unreachable" || httpStatusCode(err) != http.StatusServiceUnavailable {
		t.Errorf("%v", err)
	}
}

// The API server reports a field that is not in the schema with a 500.
func TestSchemaRejectionIsNotUnreachable(t *testing.T) {
	t.Parallel()
	var patches atomic.Int32
	mux := newConfigMapDiscoveryMux()
	mux.HandleFunc("/api/v1/namespaces/n/configmaps/cm", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			apiStatusHandler(404, metav1.StatusReasonNotFound, "not found")(w, r)
			return
		}
		patches.Add(1)
		apiStatusHandler(500, metav1.StatusReasonInternalError, "failed to create typed patch object (n/cm; /v1, Kind=ConfigMap): "+
			".dataa: field "+
			"not declared in schema")(w, r)
	})
	c := openClusterAt(t, startTestServer(t, mux), Options{})
	if s := mustCompareObject(t, c, "n", newConfigMapManifest("n", "cm", nil)); !strings.Contains(s.Rejected, "not declared") ||
		patches.Load() != 1 {
		t.Errorf("%d patches: %+v", patches.Load(), s)
	}
}

func TestLeaseWithoutDurationIsHeld(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /apis/coordination.k8s.io/v1/namespaces/n/leases/l", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w,
			`{"kind":"Lease","apiVersion":"coordination.k8s.io/v1","metadata":{"name":"l","namespace":"n","resourceVersion":"3"},"spec":{"holderIdentity":"other"}}`)
	})
	c := openClusterAt(t, startTestServer(t, mux), Options{})
	now := time.Unix(5000, 0)
	request := LeaseRequest{Holder: "h", Duration: 30 * time.Second}
	_, err := c.AcquireLease(t.Context(), "n", "l", request, func() time.Time { return now })
	held, ok := errors.AsType[*LeaseHeldError](err)
	if !ok || !held.Expires.Equal(now.Add(request.Duration)) {
		t.Errorf("%v, want Held for the request's own duration", err)
	}
}

func TestLeaseWithoutDurationExpires(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	other := "other"
	_, err := c.clientset.CoordinationV1().Leases(namespace).Create(t.Context(), &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: "l"}, Spec: coordinationv1.LeaseSpec{HolderIdentity: &other},
	}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	clock := time.Now()
	now := func() time.Time { return clock }
	request := LeaseRequest{Holder: "h", Duration: 30 * time.Second}
	if _, held := errors.AsType[*LeaseHeldError](errorOnly(c.AcquireLease(t.Context(), namespace, "l", request, now))); !held {
		t.Error("the Lease was acquired immediately")
	}
	clock = clock.Add(request.Duration)
	if state, err := c.AcquireLease(t.Context(), namespace, "l", request, now); err != nil || state.Holder != "h" {
		t.Errorf("%+v, %v", state, err)
	}
}

func TestDeleteRefusesObjectOfAnotherDeployment(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	object := newConfigMapManifest(namespace, "cm", map[string]any{"a": "1"})
	metadata, _ := object["metadata"].(map[string]any)
	metadata["labels"] = map[string]any{managedByLabel: ManagerQuorate, instanceLabel: "shop"}
	if _, err := c.Apply(t.Context(), object, ApplyOptions{Manager: ManagerQuorate}); err != nil {
		t.Fatal(err)
	}
	ref := regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: namespace, Name: "cm"}
	if _, foreign := errors.AsType[*NotManagedError](c.DeleteForDeployment(t.Context(), ref, "bank")); !foreign {
		t.Error("it is deleted for another deployment")
	}
	if err := c.DeleteForDeployment(t.Context(), ref, "shop"); err != nil {
		t.Error(err)
	}
}

func TestDeleteIgnoresArgoCDTrackingLabel(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	for label, wantForeign := range map[string]bool{"bank-use1": false, "shop": true} {
		deployment := map[bool]string{false: "bank", true: "shop"}[wantForeign]
		object := newConfigMapManifest(namespace, deployment, map[string]any{"a": "1"})
		for _, write := range [][2]string{{ManagerQuorate, deployment}, {"argocd-controller", label}} {
			object["metadata"].(map[string]any)["labels"] = map[string]any{managedByLabel: ManagerQuorate, instanceLabel: write[1]}
			if _, err := c.Apply(t.Context(), object, ApplyOptions{Manager: write[0], Force: []string{ManagerQuorate}}); err != nil {
				t.Fatal(err)
			}
		}
		ref := regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: namespace, Name: deployment}
		err := c.DeleteForDeployment(t.Context(), ref, "bank")
		if _, foreign := errors.AsType[*NotManagedError](err); foreign != wantForeign || !foreign && err != nil {
			t.Errorf("label %s: %v", label, err)
		}
	}
}
