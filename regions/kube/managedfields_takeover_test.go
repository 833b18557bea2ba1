package kube

import (
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// createAsManager creates an object as kubectl, Helm or a restore tool does: the manager owns every field, including defaults.
func createAsManager(t *testing.T, c *Cluster, object map[string]any, manager string) {
	t.Helper()
	resolved, err := c.resolveObject(t.Context(), object, "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := resolved.client.Create(t.Context(), resolved.object, metav1.CreateOptions{FieldManager: manager}); err != nil {
		t.Fatal(err)
	}
}

// newUpgradedStatefulSet returns a test StatefulSet with a new image that also overrides defaulted fields.
func newUpgradedStatefulSet(namespace string) map[string]any {
	object := setImage(newStatefulSetManifest(namespace, 0), "example.com/db:v2")
	template := object["spec"].(map[string]any)["template"].(map[string]any)
	template["spec"].(map[string]any)["dnsPolicy"] = "Default"
	container := template["spec"].(map[string]any)["containers"].([]any)[0].(map[string]any)
	container["imagePullPolicy"] = "Always"
	container["resources"] = map[string]any{"requests": map[string]any{"cpu": "1"}}
	return object
}

// After the takeover, the next version has no conflicts. Fields that quorate does not apply keep their owner.
func TestTakeOverMakesQuorateSoleOwnerOfStatefulSet(t *testing.T) {
	t.Parallel()
	for _, manager := range []string{"kubectl-client-side-apply", "velero-server", "kubectl"} {
		t.Run(manager, func(t *testing.T) {
			t.Parallel()
			c, namespace := newSandboxNamespace(t)
			foreign := newStatefulSetManifest(namespace, 0)
			foreign["metadata"].(map[string]any)["annotations"] = map[string]any{"team": "payments"}
			if manager == "kubectl" {
				applyAsManager(t, c, foreign, manager, false)
			} else {
				createAsManager(t, c, foreign, manager)
			}
			if s := mustCompareObject(t, c, namespace, newStatefulSetManifest(namespace, 0)); !slices.Equal(s.Shared, []string{manager}) ||
				len(s.Conflicts) > 0 {
				t.Fatalf("before: shared %v, conflicts %v", s.Shared, s.Conflicts)
			}
			if _, err := c.SetRollout(t.Context(), namespace, "db", RolloutFields{}, ""); err != nil {
				t.Fatal(err)
			}
			if _, err := c.ApplyStatefulSet(t.Context(), newStatefulSetManifest(namespace, 0)); err != nil {
				t.Fatal(err)
			}
			if s := mustCompareObject(t, c, namespace, newStatefulSetManifest(namespace, 0)); len(s.Shared) > 0 {
				t.Errorf("after: shared with %v", s.Shared)
			}
			if s := mustCompareObject(t, c, namespace, newUpgradedStatefulSet(namespace)); len(s.Conflicts)+len(s.Shared) > 0 {
				t.Errorf("the next version: conflicts %v, shared %v", s.Conflicts, s.Shared)
			}
			sts, err := c.clientset.AppsV1().StatefulSets(namespace).Get(t.Context(), "db", metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if kept := fieldOwners(sts.ManagedFields, fieldpath.MakePathOrDie("metadata", "annotations", "team")); !slices.Equal(kept,
				[]string{manager}) {
				t.Errorf("its own annotation is managed by %v", kept)
			}
			if replicas := fieldOwners(sts.ManagedFields, replicasPath()); !slices.Equal(replicas, []string{ManagerRollout}) {
				t.Errorf("replicas are managed by %v", replicas)
			}
		})
	}
}

// A takeover that was interrupted after the apply is completed by the next one.
func TestTakeOverOfEveryKind(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	for _, object := range manifestsOfCommonKinds(namespace) {
		resolved, err := c.resolveObject(t.Context(), object, "")
		if err != nil {
			t.Fatal(err)
		}
		createAsManager(t, c, object, "kubectl-client-side-apply")
		// simulate a crash before removeCoOwners
		err = c.retryOnLatestVersion(t.Context(), resolved, func(live *unstructured.Unstructured) error {
			_, err := c.applyAtResourceVersion(t.Context(), resolved, live, ApplyOptions{Manager: ManagerQuorate, TakeOver: true})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		if s := mustCompareObject(t, c, namespace, object); !slices.Equal(s.Shared, []string{"kubectl-client-side-apply"}) {
			t.Errorf("%s: after the interruption, shared with %v", resolved.ref, s.Shared)
		}
		for i, want := range []bool{true, false} {
			applied, err := c.Apply(t.Context(), object, ApplyOptions{Manager: ManagerQuorate, TakeOver: true})
			if err != nil || applied.Changed != want {
				t.Errorf("%s: apply %d: changed %t, %v", resolved.ref, i, applied.Changed, err)
			}
		}
		live, err := c.getLiveObject(t.Context(), resolved)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(fieldManagerNames(live), "kubectl-client-side-apply") {
			t.Errorf("%s is also managed by kubectl: %v", resolved.ref, fieldOwnership(live))
		}
	}
}

func manifestsOfCommonKinds(namespace string) []map[string]any {
	object := func(version, kind string, more map[string]any) map[string]any {
		more["apiVersion"], more["kind"] = version, kind
		more["metadata"] = map[string]any{"name": "db", "namespace": namespace, "labels": map[string]any{"app": "db"}}
		return more
	}
	selector := map[string]any{"matchLabels": map[string]any{"app": "db"}}
	deployed := newPodSpecManifest()
	delete(deployed["containers"].([]any)[0].(map[string]any), "volumeMounts")
	return []map[string]any{
		object("v1", "ConfigMap", map[string]any{"data": map[string]any{"a": "1"}}),
		object("v1", "Secret", map[string]any{"stringData": map[string]any{"a": "1"}}),
		object("v1", "ServiceAccount", map[string]any{}),
		object("v1", "Service", map[string]any{"spec": map[string]any{
			"clusterIP": "None", "selector": map[string]any{"app": "db"}, "ports": []any{map[string]any{"name": "sql", "port": 26257}},
		}}),
		object("policy/v1", "PodDisruptionBudget", map[string]any{"spec": map[string]any{"maxUnavailable": 1, "selector": selector}}),
		object("rbac.authorization.k8s.io/v1", "Role", map[string]any{"rules": []any{
			map[string]any{"apiGroups": []any{""}, "resources": []any{"pods"}, "verbs": []any{"get"}},
		}}),
		object("apps/v1", "Deployment", map[string]any{"spec": map[string]any{
			"replicas": 0, "selector": selector, "template": map[string]any{
				"metadata": map[string]any{"labels": map[string]any{"app": "db"}}, "spec": deployed,
			},
		}}),
	}
}

// Argo CD and Flux revert the values that they own, so a change conflicts with them even after a takeover.
func TestTakeOverKeepsGitOpsOwnership(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 0), 0); err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, newStatefulSetManifest(namespace, 0), "argocd-controller", true)
	for range 2 {
		if _, err := c.ApplyStatefulSet(t.Context(), newStatefulSetManifest(namespace, 0)); err != nil {
			t.Fatal(err)
		}
		if s := mustCompareObject(t, c, namespace, newStatefulSetManifest(namespace, 0)); len(s.Shared)+len(s.Conflicts) > 0 {
			t.Errorf("at the same value there is something to do: shared %v, conflicts %v", s.Shared, s.Conflicts)
		}
	}
	s := mustCompareObject(t, c, namespace, setImage(newStatefulSetManifest(namespace, 0), "example.com/db:v2"))
	if len(s.Conflicts) != 1 || s.Conflicts[0].Manager != "argocd-controller" {
		t.Errorf("the next version: conflicts %v", s.Conflicts)
	}
}

// A forced manager loses all of the overlay's fields, so the next change needs no flag.
func TestForcedManagerDoesNotConflictAgain(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	data := func(a, b any) map[string]any {
		return newConfigMapManifest(namespace, "cm", map[string]any{"a": a, "b": b})
	}
	applyAsManager(t, c, data("theirs", "1"), "the-platform-team", false)
	if _, err := c.Apply(t.Context(), data("ours", "1"), ApplyOptions{
		Manager: ManagerQuorate,
		Force:   []string{"the-platform-team"},
	}); err != nil {
		t.Fatal(err)
	}
	if s := mustCompareObject(t, c, namespace, data("ours", "2")); len(s.Conflicts) > 0 {
		t.Errorf("the next change: %v", s.Conflicts)
	}
}

// Fields that kubectl co-owns with the same value do not conflict.
func TestUpgradeAfterIdenticalKubectlApply(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	if err := c.InstallStatefulSet(t.Context(), newStatefulSetManifest(namespace, 0), 0); err != nil {
		t.Fatal(err)
	}
	applyAsManager(t, c, newStatefulSetManifest(namespace, 0), "kubectl", true)
	if s := mustCompareObject(t, c, namespace, newUpgradedStatefulSet(namespace)); len(s.Conflicts) > 0 {
		t.Fatalf("conflicts %v", s.Conflicts)
	}
	if _, err := c.ApplyStatefulSet(t.Context(), newUpgradedStatefulSet(namespace)); err != nil {
		t.Fatal(err)
	}
	if s := mustCompareObject(t, c, namespace, newStatefulSetManifest(namespace, 0)); len(s.Conflicts)+len(s.Shared) > 0 ||
		fmt.Sprint(s.Live) == fmt.Sprint(s.After) {
		t.Errorf("and back: conflicts %v, shared %v", s.Conflicts, s.Shared)
	}
}
