package kube

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// newCoOwnedConfigMap returns a ConfigMap in which quorate owns key a. The other manager owns keys a and b, and an annotation.
func newCoOwnedConfigMap(manager string, operation metav1.ManagedFieldsOperationType, subresource string) *unstructured.Unstructured {
	entry := func(manager string, operation metav1.ManagedFieldsOperationType, subresource, fields string) metav1.ManagedFieldsEntry {
		raw := &metav1.FieldsV1{}
		raw.SetRawString(fields)
		return metav1.ManagedFieldsEntry{
			Manager: manager, Operation: operation, APIVersion: "v1", Subresource: subresource, FieldsType: "FieldsV1", FieldsV1: raw,
		}
	}
	object := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "cm", "annotations": map[string]any{"note": "x"}},
		"data": map[string]any{"a": "1", "b": "2"},
	}}
	object.SetManagedFields([]metav1.ManagedFieldsEntry{
		entry(ManagerQuorate, metav1.ManagedFieldsOperationApply, "", `{"f:data":{"f:a":{}}}`),
		entry(manager, operation, subresource, `{"f:data":{".":{},"f:a":{},"f:b":{}},"f:metadata":{"f:annotations":{".":{},"f:note":{}}}}`),
	})
	return object
}

// A one-time writer loses only the fields that quorate applies. Continuous and deliberate owners lose nothing.
func TestOnlyOneOffManagersLoseCoOwnership(t *testing.T) {
	t.Parallel()
	apply, update := metav1.ManagedFieldsOperationApply, metav1.ManagedFieldsOperationUpdate
	for _, test := range []struct {
		manager        string
		operation      metav1.ManagedFieldsOperationType
		subresource    string
		losesOwnership bool
	}{
		{"kubectl-client-side-apply", update, "", true},
		{"kubectl", apply, "", true},
		{"kubectl-set", update, "", true},
		{"velero-server", update, "", true},
		{"before-first-apply", update, "", true},
		{"helm", apply, "", true},
		{"kube-controller-manager", update, "status", false},
		{"argocd-controller", update, "", false},
		{"argocd-controller", apply, "", false},
		{"kustomize-controller", apply, "", false},
		{"the-platform-team", apply, "", false},
		{"quorate-rollout", apply, "", false},
	} {
		object := newCoOwnedConfigMap(test.manager, test.operation, test.subresource)
		managed := object.GetManagedFields()
		path := fieldpath.MakePathOrDie("data", "a")
		if got := slices.Contains(removableCoOwners(object), test.manager); got != test.losesOwnership ||
			isCoOwnedWithOneOffManager(managed, test.manager, path) != test.losesOwnership {
			t.Errorf("%v: gives up %t", test, got)
		}
		remaining, found := withoutCoOwnership(managed, isOneOffManager, noDefaultedFields)
		if found != test.losesOwnership {
			t.Errorf("%v: found %t", test, found)
		}
		object.SetManagedFields(remaining)
		for field, want := range map[string]bool{"a": !test.losesOwnership, "b": true} {
			if got := slices.Contains(fieldOwners(remaining, fieldpath.MakePathOrDie("data", field)), test.manager); got != want {
				t.Errorf("%v: it owns %s: %t", test, field, got)
			}
		}
		if len(removableCoOwners(object)) > 0 {
			t.Errorf("%v: still shared", test)
		}
	}
}

// An entry that becomes empty is removed.
func TestTakeOverRemovesDefaultedFields(t *testing.T) {
	t.Parallel()
	managed := newCoOwnedConfigMap("velero-server", metav1.ManagedFieldsOperationUpdate, "").GetManagedFields()
	remaining, _ := withoutCoOwnership(managed, isOneOffManager, func(path fieldpath.Path) bool { return path.String() == ".data.b" })
	if len(remaining) != 2 || len(fieldOwners(remaining, fieldpath.MakePathOrDie("data"))) > 0 ||
		!slices.Equal(fieldOwners(remaining, fieldpath.MakePathOrDie("metadata", "annotations", "note")), []string{"velero-server"}) {
		t.Errorf("%v", remaining)
	}
	if remaining, _ = withoutCoOwnership(managed, isOneOffManager, func(fieldpath.Path) bool {
		return true
	}); len(remaining) != 1 || remaining[0].Manager != ManagerQuorate {
		t.Errorf("%v", remaining)
	}
}

func TestFieldNotAppliedByQuorateIsNotCoOwned(t *testing.T) {
	t.Parallel()
	managed := newCoOwnedConfigMap("kubectl-client-side-apply", metav1.ManagedFieldsOperationUpdate, "").GetManagedFields()
	if isCoOwnedWithOneOffManager(managed, "kubectl-client-side-apply", fieldpath.MakePathOrDie("data", "b")) {
		t.Error("an object that quorate never applied counts as shared")
	}
}

func newDefaultedStatefulSet(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	object := mustDecodeObject(t, liveStatefulSetJSON)
	object.SetManagedFields(nil)
	return object
}

// newDesiredStatefulSet returns the fields that quorate applies of liveStatefulSetJSON.
func newDesiredStatefulSet(t *testing.T, image, resources string) *unstructured.Unstructured {
	t.Helper()
	return mustDecodeObject(t,
		fmt.Sprintf(`{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"db","namespace":"n"},"spec":{"serviceName":"db","selector":{"matchLabels":{"app":"db"}},
 "template":{"metadata":{"labels":{"app":"db"}},"spec":{"nodeSelector":{"disk":"fast"},"containers":[{"name":"db","image":%q,"resources":%s,"env":[{"name":"OURS","value":"1"}]}]}}}}`, image, resources))
}

// The next version has no conflicts, even on fields that were defaulted.
func TestNoConflictsAfterTakeOver(t *testing.T) {
	t.Parallel()
	const before, after = `{"requests":{"cpu":"1","memory":"1Gi"}}`, `{"requests":{"cpu":"2","memory":"1Gi"},"limits":{"cpu":"2"}}`
	sts := newManagedObject(t, "velero-server", newDefaultedStatefulSet(t))
	if conflicts := sts.applyAs(ManagerQuorate, newDesiredStatefulSet(t, "db:v1", before), false); len(conflicts) > 0 {
		t.Fatal(conflicts)
	}
	if conflicts := sts.applyAs(ManagerQuorate, newDesiredStatefulSet(t, "db:v2", after), false); len(conflicts) == 0 {
		t.Fatal("no conflict: the test is vacuous")
	}
	if shared := removableCoOwners(sts.toUnstructured()); !slices.Equal(shared, []string{"velero-server"}) {
		t.Fatalf("shared with %v", shared)
	}
	defaulted := newDefaultedStatefulSet(t) // without THEIRS, which is not a default
	containers := defaulted.Object["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)["containers"].([]any)
	containers[0].(map[string]any)["env"] = []any{map[string]any{"name": "OURS", "value": "1"}}
	remaining, _ := withoutCoOwnership(sts.toUnstructured().GetManagedFields(), isOneOffManager, func(path fieldpath.Path) bool {
		return isEqualAtPath(path, sts.toUnstructured().Object, defaulted.Object)
	})
	sts.setManagedFields(remaining)
	next := newDesiredStatefulSet(t, "db:v2", after)
	next.Object["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)["terminationGracePeriodSeconds"] = int64(300)
	if conflicts := sts.applyAs(ManagerQuorate, next, false); len(conflicts) > 0 {
		t.Errorf("conflicts: %v", conflicts)
	}
	if text := fmt.Sprint(sts.toUnstructured().Object); !strings.Contains(text, "THEIRS") || !strings.Contains(text, "db:v2") {
		t.Errorf("fields of other managers were removed, or new fields are missing: %s", text)
	}
}

// A field co-owned with a one-time writer is not a value conflict, but a field that it changed is.
func TestValueConflictsByManager(t *testing.T) {
	t.Parallel()
	const resources = `{"requests":{"cpu":"1"}}`
	image := func(sts *managedObject, image string) *unstructured.Unstructured {
		object := sts.toUnstructured()
		containers := object.Object["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)["containers"].([]any)
		containers[0].(map[string]any)["image"] = image
		return object
	}
	for name, test := range map[string]struct {
		write          func(*managedObject)
		valueConflicts int
	}{
		"kubectl applied the same": {func(sts *managedObject) {
			sts.applyAs("kubectl", newDesiredStatefulSet(t, "db:v1", resources),
				false)
		}, 0},
		"Argo CD applied the same": {func(sts *managedObject) {
			sts.applyAs("argocd-controller", newDesiredStatefulSet(t, "db:v1", resources), false)
		}, 1},
		"kubectl set another image": {func(sts *managedObject) { sts.updateAs("kubectl-set", image(sts, "db:v9")) }, 1},
		"kubectl applied another": {func(sts *managedObject) {
			sts.applyAs("kubectl", newDesiredStatefulSet(t, "db:v9", resources),
				true)
		}, 1},
		"changed and reverted": {func(sts *managedObject) {
			sts.updateAs("hand", image(sts, "db:v9"))
			sts.updateAs("hand", image(sts, "db:v1"))
		}, 1},
		"restored by a backup tool": {func(sts *managedObject) {
			*sts = *newManagedObject(t, "velero-server",
				newDefaultedStatefulSet(t))
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			sts := newManagedObject(t, "nobody", newDesiredStatefulSet(t, "db:v0", resources))
			sts.setManagedFields([]metav1.ManagedFieldsEntry{})
			sts.applyAs(ManagerQuorate, newDesiredStatefulSet(t, "db:v1", resources), true)
			test.write(sts)
			before := sts.toUnstructured()
			conflicts := sts.applyAs(ManagerQuorate, newDesiredStatefulSet(t, "db:v2", resources), false)
			if len(conflicts) == 0 {
				t.Fatal("no conflicting manager: the test is vacuous")
			}
			sts.applyAs(ManagerQuorate, newDesiredStatefulSet(t, "db:v2", resources), true)
			if valueConflicts, shared := splitValueAndOwnershipConflicts(conflicts, before,
				sts.toUnstructured()); len(valueConflicts) != test.valueConflicts || len(shared) != 1-test.valueConflicts {
				t.Errorf("conflicts %v, shared %v", valueConflicts, shared)
			}
		})
	}
}

// A read-only plan also reports the managers that a takeover would remove.
func TestClientSideMergeFindsCoOwners(t *testing.T) {
	t.Parallel()
	applied := newDesiredStatefulSet(t, "db:v1", `{"requests":{"cpu":"1","memory":"1Gi"}}`)
	live := newManagedObject(t, "kubectl-client-side-apply", newDefaultedStatefulSet(t)).toUnstructured()
	if shared := removableCoOwners(mergeClientSide(applied, live)); !slices.Equal(shared, []string{"kubectl-client-side-apply"}) {
		t.Errorf("shared with %v", shared)
	}
	live = newManagedObject(t, "argocd-controller", newDefaultedStatefulSet(t)).toUnstructured()
	if shared := removableCoOwners(mergeClientSide(applied, live)); len(shared) > 0 {
		t.Errorf("shared with %v", shared)
	}
}
