package kube

import (
	"context"
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// endSharing removes the fields that quorate just applied from the managedFields entries that opts selects. Otherwise the next change to
// each field would conflict with its co-owner. Fields that quorate does not apply keep their owners, unless they are defaults.
func (w writer) endSharing(ctx context.Context, t target, applied Applied, opts ApplyOptions) (Applied, error) {
	chosen := func(e metav1.ManagedFieldsEntry) bool {
		named := slices.Contains(opts.Force, e.Manager) && e.Subresource == "" && !isOurs(e) && !comesBack(e.Manager)
		return named || opts.TakeOver && givesUp(e)
	}
	managed := applied.after.GetManagedFields()
	if _, shared := unshared(managed, chosen, nobodys); !shared {
		return applied, nil
	}
	fresh, err := w.filledIn(ctx, t)
	if err != nil {
		return applied, err
	}
	left, _ := unshared(managed, chosen, func(path fieldpath.Path) bool { return sameAt(path, applied.after.Object, fresh) })
	after, err := w.putManagers(ctx, t, applied.after, left)
	if err != nil {
		return applied, err
	}
	return Applied{ResourceVersion: after.GetResourceVersion(), Changed: true, after: after}, nil
}

// nobodys is the isDefault predicate to use when the defaults are unknown.
func nobodys(fieldpath.Path) bool { return false }

// filledIn dry-runs the creation of the object, to learn which fields Kubernetes and webhooks default. The creator of the live object
// owns those fields without having specified them. It returns nil if the dry run is rejected, for example for a Service whose cluster IP
// is already allocated.
func (w writer) filledIn(ctx context.Context, t target) (map[string]any, error) {
	object := t.object.DeepCopy()
	object.SetName("")
	object.SetGenerateName("quorate-")
	ctx, _ = collecting(ctx) // the plan already showed these warnings
	var made *unstructured.Unstructured
	err := w.repeated(ctx, "dry-run create "+t.ref.String(), func(ctx context.Context) (err error) {
		made, err = t.client.Create(ctx, object, metav1.CreateOptions{FieldManager: ManagerQuorate, DryRun: []string{metav1.DryRunAll}})
		return redact(object, err)
	})
	if _, silent := errors.AsType[*Unreachable](err); silent {
		return nil, err
	}
	if err != nil {
		return nil, nil
	}
	return made.Object, nil
}
