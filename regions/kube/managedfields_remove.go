package kube

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"

	"quorate.dev/quorate/regions"
)

// RemoveFieldManagers removes the managers' entries from an object's managedFields, as client-go's csaupgrade does (KEP-555). Field
// values and subresource entries (status, scale) are unchanged. It is idempotent, and returns ErrObjectChanged after repeated conflicts.
func (w objectWriter) RemoveFieldManagers(ctx context.Context, ref regions.ObjectRef, managers []string) error {
	if len(managers) == 0 {
		return nil
	}
	t, err := w.resolveRef(ctx, ref)
	if err != nil {
		return err
	}
	return w.retryOnLatestVersion(ctx, t, func(live *unstructured.Unstructured) error {
		if live == nil {
			return w.notFoundError(t.ref)
		}
		return w.removeManagerEntries(ctx, t, live, managers)
	})
}

func (w objectWriter) removeManagerEntries(ctx context.Context, t resolvedObject, live *unstructured.Unstructured, names []string) error {
	kept := slices.DeleteFunc(live.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return isEntryOfManagers(e, names) })
	if len(kept) == len(live.GetManagedFields()) {
		return nil
	}
	_, err := w.replaceManagedFields(ctx, t, live, kept)
	return err
}

// replaceManagedFields replaces managedFields if the object is unchanged since it was read. After a lost response, the retry fails with
// ErrObjectChanged and a new read shows the result.
func (w objectWriter) replaceManagedFields(
	ctx context.Context, t resolvedObject, live *unstructured.Unstructured, managed []metav1.ManagedFieldsEntry,
) (*unstructured.Unstructured, error) {
	patch, err := json.Marshal([]map[string]any{
		{"op": "replace", "path": "/metadata/managedFields", "value": managed},
		{"op": "replace", "path": "/metadata/resourceVersion", "value": live.GetResourceVersion()},
	})
	if err != nil {
		return nil, err
	}
	var after *unstructured.Unstructured
	err = w.doWithRetry(ctx, "take field ownership of "+t.ref.String(), func(ctx context.Context) (err error) {
		after, err = t.client.Patch(ctx, t.ref.Name, types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: ManagerQuorate})
		return err
	})
	return after, w.classifyConflict(t.ref, err)
}

// isEntryOfManagers ignores subresource entries.
func isEntryOfManagers(e metav1.ManagedFieldsEntry, managers []string) bool {
	return e.Subresource == "" && slices.Contains(managers, e.Manager)
}

// withPreviousManagers adds to shared those of the given managers that own any field of the live object, and sorts the result.
func withPreviousManagers(shared []string, live *unstructured.Unstructured, managers []string) []string {
	out := slices.Clone(shared)
	if live != nil {
		for _, e := range live.GetManagedFields() {
			if isEntryOfManagers(e, managers) {
				out = append(out, e.Manager)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (w objectWriter) notFoundError(ref regions.ObjectRef) error {
	return fmt.Errorf("cluster %s: %s does not exist", w.name, ref)
}
