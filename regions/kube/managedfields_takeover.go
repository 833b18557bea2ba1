package kube

import (
	"context"
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// removeCoOwners removes the fields that quorate just applied from the managedFields entries that opts selects. Otherwise the next change
// to each field would conflict with its co-owner. Fields that quorate does not apply keep their owners, unless they are defaults.
func (w objectWriter) removeCoOwners(ctx context.Context, t resolvedObject, applied Applied, opts ApplyOptions) (Applied, error) {
	chosen := func(e metav1.ManagedFieldsEntry) bool {
		named := slices.Contains(opts.Force, e.Manager) && e.Subresource == "" && !isQuorateApplyEntry(e) && !isGitOpsManager(e.Manager)
		return named || opts.TakeOver && isOneOffManager(e)
	}
	managed := applied.after.GetManagedFields()
	if _, shared := withoutCoOwnership(managed, chosen, noDefaultedFields); !shared {
		return applied, nil
	}
	defaulted, err := w.dryRunServerDefaults(ctx, t)
	if err != nil {
		return applied, err
	}
	remaining, _ := withoutCoOwnership(managed, chosen, func(path fieldpath.Path) bool {
		return isEqualAtPath(path,
			applied.after.Object, defaulted)
	})
	after, err := w.replaceManagedFields(ctx, t, applied.after, remaining)
	if err != nil {
		return applied, err
	}
	return Applied{ResourceVersion: after.GetResourceVersion(), Changed: true, after: after}, nil
}

// noDefaultedFields is the isDefault predicate to use when the defaults are unknown.
func noDefaultedFields(fieldpath.Path) bool { return false }

// dryRunServerDefaults dry-runs the creation of the object, to learn which fields Kubernetes and webhooks default. The creator of the
// live object owns those fields without having specified them. It returns nil if the dry run is rejected, for example for a Service whose
// cluster IP is already allocated.
func (w objectWriter) dryRunServerDefaults(ctx context.Context, t resolvedObject) (map[string]any, error) {
	object := t.object.DeepCopy()
	object.SetName("")
	object.SetGenerateName("quorate-")
	ctx, _ = withWarningCollector(ctx) // the plan already showed these warnings
	var created *unstructured.Unstructured
	err := w.doWithRetry(ctx, "dry-run create "+t.ref.String(), func(ctx context.Context) (err error) {
		created, err = t.client.Create(ctx, object, metav1.CreateOptions{FieldManager: ManagerQuorate, DryRun: []string{metav1.DryRunAll}})
		return redactSecretValues(object, err)
	})
	if _, unreachable := errors.AsType[*Unreachable](err); unreachable {
		return nil, err
	}
	if err != nil {
		return nil, nil
	}
	return created.Object, nil
}
