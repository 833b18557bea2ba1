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

// coOwned returns a ConfigMap in which quorate owns key a. The other manager owns keys a and b, and an annotation.
func coOwned(manager string, operation metav1.ManagedFieldsOperationType, subresource string) *unstructured.Unstructured {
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
func TestWhoGivesUp(t *testing.T) {
	t.Parallel()
	apply, update := metav1.ManagedFieldsOperationApply, metav1.ManagedFieldsOperationUpdate
	for _, test := range []struct {
		manager     string
		operation   metav1.ManagedFieldsOperationType
		subresource string
		givesUp     bool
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
		object := coOwned(test.manager, test.operation, test.subresource)
		managed := object.GetManagedFields()
		path := fieldpath.MakePathOrDie("data", "a")
		if got := slices.Contains(sharedWith(object), test.manager); got != test.givesUp ||
			sharedAt(managed, test.manager, path) != test.givesUp {
			t.Errorf("%v: gives up %t", test, got)
		}
		left, found := unshared(managed, givesUp, nobodys)
		if found != test.givesUp {
			t.Errorf("%v: found %t", test, found)
		}
		object.SetManagedFields(left)
		for field, want := range map[string]bool{"a": !test.givesUp, "b": true} {
			if got := slices.Contains(owners(left, fieldpath.MakePathOrDie("data", field)), test.manager); got != want {
				t.Errorf("%v: it owns %s: %t", test, field, got)
			}
		}
		if len(sharedWith(object)) > 0 {
			t.Errorf("%v: still shared", test)
		}
	}
}

// An entry that becomes empty is removed.
func TestDefaultsGoToo(t *testing.T) {
	t.Parallel()
	managed := coOwned("velero-server", metav1.ManagedFieldsOperationUpdate, "").GetManagedFields()
	left, _ := unshared(managed, givesUp, func(path fieldpath.Path) bool { return path.String() == ".data.b" })
	if len(left) != 2 || len(owners(left, fieldpath.MakePathOrDie("data"))) > 0 ||
		!slices.Equal(owners(left, fieldpath.MakePathOrDie("metadata", "annotations", "note")), []string{"velero-server"}) {
		t.Errorf("%v", left)
	}
	if left, _ = unshared(managed, givesUp, func(fieldpath.Path) bool {
		return true
	}); len(left) != 1 || left[0].Manager != ManagerQuorate {
		t.Errorf("%v", left)
	}
}

func TestNotSharedWithoutUs(t *testing.T) {
	t.Parallel()
	managed := coOwned("kubectl-client-side-apply", metav1.ManagedFieldsOperationUpdate, "").GetManagedFields()
	if sharedAt(managed, "kubectl-client-side-apply", fieldpath.MakePathOrDie("data", "b")) {
		t.Error("an object that quorate never applied counts as shared")
	}
}

func wholeSet(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	whole := decode(t, liveSet)
	whole.SetManagedFields(nil)
	return whole
}

// appliedSet returns the fields that quorate applies of liveStatefulSetJSON.
func appliedSet(t *testing.T, image, resources string) *unstructured.Unstructured {
	t.Helper()
	return decode(t, fmt.Sprintf(`{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"db","namespace":"n"},"spec":{"serviceName":"db","selector":{"matchLabels":{"app":"db"}},
 "template":{"metadata":{"labels":{"app":"db"}},"spec":{"nodeSelector":{"disk":"fast"},"containers":[{"name":"db","image":%q,"resources":%s,"env":[{"name":"OURS","value":"1"}]}]}}}}`, image, resources))
}

// The next version has no conflicts, even on fields that were defaulted.
func TestNothingInTheWayOfTheNextVersion(t *testing.T) {
	t.Parallel()
	const before, after = `{"requests":{"cpu":"1","memory":"1Gi"}}`, `{"requests":{"cpu":"2","memory":"1Gi"},"limits":{"cpu":"2"}}`
	set := madeBy(t, "velero-server", wholeSet(t))
	if conflicts := set.apply(ManagerQuorate, appliedSet(t, "db:v1", before), false); len(conflicts) > 0 {
		t.Fatal(conflicts)
	}
	if conflicts := set.apply(ManagerQuorate, appliedSet(t, "db:v2", after), false); len(conflicts) == 0 {
		t.Fatal("no conflict: the test is vacuous")
	}
	if shared := sharedWith(set.seen()); !slices.Equal(shared, []string{"velero-server"}) {
		t.Fatalf("shared with %v", shared)
	}
	fresh := wholeSet(t) // without THEIRS, which is not a default
	containers := fresh.Object["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)["containers"].([]any)
	containers[0].(map[string]any)["env"] = []any{map[string]any{"name": "OURS", "value": "1"}}
	left, _ := unshared(set.seen().GetManagedFields(), givesUp, func(path fieldpath.Path) bool {
		return sameAt(path, set.seen().Object, fresh.Object)
	})
	set.manage(left)
	next := appliedSet(t, "db:v2", after)
	next.Object["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)["terminationGracePeriodSeconds"] = int64(300)
	if conflicts := set.apply(ManagerQuorate, next, false); len(conflicts) > 0 {
		t.Errorf("conflicts: %v", conflicts)
	}
	if text := fmt.Sprint(set.seen().Object); !strings.Contains(text, "THEIRS") || !strings.Contains(text, "db:v2") {
		t.Errorf("fields of other managers were removed, or new fields are missing: %s", text)
	}
}

// A field co-owned with a one-time writer is not a value conflict, but a field that it changed is.
func TestConflictsOverValues(t *testing.T) {
	t.Parallel()
	const resources = `{"requests":{"cpu":"1"}}`
	image := func(set *managedObject, image string) *unstructured.Unstructured {
		object := set.seen()
		containers := object.Object["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)["containers"].([]any)
		containers[0].(map[string]any)["image"] = image
		return object
	}
	for name, test := range map[string]struct {
		write  func(*managedObject)
		valued int
	}{
		"kubectl applied the same": {func(set *managedObject) { set.apply("kubectl", appliedSet(t, "db:v1", resources), false) }, 0},
		"Argo CD applied the same": {func(set *managedObject) {
			set.apply("argocd-controller", appliedSet(t, "db:v1", resources), false)
		}, 1},
		"kubectl set another image": {func(set *managedObject) { set.update("kubectl-set", image(set, "db:v9")) }, 1},
		"kubectl applied another":   {func(set *managedObject) { set.apply("kubectl", appliedSet(t, "db:v9", resources), true) }, 1},
		"changed and reverted": {func(set *managedObject) {
			set.update("hand", image(set, "db:v9"))
			set.update("hand", image(set, "db:v1"))
		}, 1},
		"restored by a backup tool": {func(set *managedObject) { *set = *madeBy(t, "velero-server", wholeSet(t)) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			set := madeBy(t, "nobody", appliedSet(t, "db:v0", resources))
			set.manage([]metav1.ManagedFieldsEntry{})
			set.apply(ManagerQuorate, appliedSet(t, "db:v1", resources), true)
			test.write(set)
			before := set.seen()
			conflicts := set.apply(ManagerQuorate, appliedSet(t, "db:v2", resources), false)
			if len(conflicts) == 0 {
				t.Fatal("no conflicting manager: the test is vacuous")
			}
			set.apply(ManagerQuorate, appliedSet(t, "db:v2", resources), true)
			if valued, shared := sortConflicts(conflicts, before, set.seen()); len(valued) != test.valued || len(shared) != 1-test.valued {
				t.Errorf("conflicts %v, shared %v", valued, shared)
			}
		})
	}
}

// A read-only plan also reports the managers that a takeover would remove.
func TestSharedByReadingAlone(t *testing.T) {
	t.Parallel()
	applied := appliedSet(t, "db:v1", `{"requests":{"cpu":"1","memory":"1Gi"}}`)
	live := madeBy(t, "kubectl-client-side-apply", wholeSet(t)).seen()
	if shared := sharedWith(merged(applied, live)); !slices.Equal(shared, []string{"kubectl-client-side-apply"}) {
		t.Errorf("shared with %v", shared)
	}
	live = madeBy(t, "argocd-controller", wholeSet(t)).seen()
	if shared := sharedWith(merged(applied, live)); len(shared) > 0 {
		t.Errorf("shared with %v", shared)
	}
}
