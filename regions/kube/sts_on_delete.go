package kube

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// managerRepair owns updateStrategy.type while it is OnDelete for a repair, so that a later run can tell that from a user's choice.
const managerRepair = "quorate-repair"

// SwitchToOnDelete sets updateStrategy OnDelete under a resourceVersion precondition, and returns the new resourceVersion. SetRollout
// reverts it. It is a merge patch, because an apply cannot remove the fields of rollingUpdate that are defaults or have other managers.
func (s statefulSetWriter) SwitchToOnDelete(ctx context.Context, ns, name, resourceVersion string) (string, error) {
	t, err := s.resolveObject(ctx, map[string]any{
		"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": name, "namespace": ns},
	}, "")
	if err != nil {
		return "", err
	}
	patch := fmt.Appendf(nil, `{"metadata":{"resourceVersion":%q},"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}`,
		resourceVersion)
	var after *unstructured.Unstructured
	err = s.doWithRetry(ctx, "switch "+t.ref.String()+" to OnDelete", func(ctx context.Context) (err error) {
		after, err = t.client.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: managerRepair})
		return err
	})
	if err != nil {
		return "", s.classifyConflict(t.ref, err)
	}
	return after.GetResourceVersion(), nil
}

// isOnDeleteForRepair reports whether a run has switched a StatefulSet to OnDelete, and has not reverted that yet.
func isOnDeleteForRepair(strategy string, managed []metav1.ManagedFieldsEntry) bool {
	return strategy == string(appsv1.OnDeleteStatefulSetStrategyType) &&
		slices.Contains(fieldOwners(managed, fieldpath.MakePathOrDie("spec", "updateStrategy", "type")), managerRepair)
}

// withLiveRepairStrategy leaves the update strategy out of a dry run while a repair owns it. A run reverts it before any apply.
func withLiveRepairStrategy(object, live *unstructured.Unstructured) *unstructured.Unstructured {
	strategy, _, _ := unstructured.NestedString(live.Object, "spec", "updateStrategy", "type")
	if !isOnDeleteForRepair(strategy, live.GetManagedFields()) {
		return object
	}
	out := object.DeepCopy()
	unstructured.RemoveNestedField(out.Object, "spec", "updateStrategy")
	return out
}
