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

// Relieve ends the ownership of these managers in an object: their entries are taken out of its managed fields, as
// client-go's csaupgrade does when an object changes hands (KEP-555). Fields keep their values; those that nobody else owns
// are owned by nobody from then on. What a manager wrote through a subresource (status, scale) is left alone. Repeating it
// is harmless. The error is ErrChanged if somebody wrote the object meanwhile, again and again.
func (w writer) Relieve(ctx context.Context, ref regions.ObjectRef, managers []string) error {
	if len(managers) == 0 {
		return nil
	}
	t, err := w.locate(ctx, ref)
	if err != nil {
		return err
	}
	return w.onLatest(ctx, t, func(live *unstructured.Unstructured) error {
		if live == nil {
			return w.absent(t.ref)
		}
		return w.relieve(ctx, t, live, managers)
	})
}

func (w writer) relieve(ctx context.Context, t target, live *unstructured.Unstructured, managers []string) error {
	kept := slices.DeleteFunc(live.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return isOwnedBy(e, managers) })
	if len(kept) == len(live.GetManagedFields()) {
		return nil
	}
	_, err := w.putManagers(ctx, t, live, kept)
	return err
}

// putManagers writes who manages the fields of an object, if that is still as it was seen. No field changes. If the answer
// was lost, repeating the request finds the object changed, and looking at it again shows that it is done.
func (w writer) putManagers(
	ctx context.Context, t target, live *unstructured.Unstructured, managed []metav1.ManagedFieldsEntry,
) (*unstructured.Unstructured, error) {
	patch, err := json.Marshal([]map[string]any{
		{"op": "replace", "path": "/metadata/managedFields", "value": managed},
		{"op": "replace", "path": "/metadata/resourceVersion", "value": live.GetResourceVersion()},
	})
	if err != nil {
		return nil, err
	}
	var after *unstructured.Unstructured
	err = w.repeated(ctx, "take field ownership of "+t.ref.String(), func(ctx context.Context) (err error) {
		after, err = t.client.Patch(ctx, t.ref.Name, types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: ManagerQuorate})
		return err
	})
	return after, w.conflict(t.ref, err)
}

// isOwnedBy tells whether an entry belongs to one of the managers, and not to a subresource.
func isOwnedBy(e metav1.ManagedFieldsEntry, managers []string) bool {
	return e.Subresource == "" && slices.Contains(managers, e.Manager)
}

// withFormerOwners adds, to the managers that share fields with us, those of the managers given that own anything of a live
// object. They are sorted.
func withFormerOwners(shared []string, live *unstructured.Unstructured, managers []string) []string {
	out := slices.Clone(shared)
	if live != nil {
		for _, e := range live.GetManagedFields() {
			if isOwnedBy(e, managers) {
				out = append(out, e.Manager)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (w writer) absent(ref regions.ObjectRef) error {
	return fmt.Errorf("cluster %s: %s does not exist", w.name, ref)
}
