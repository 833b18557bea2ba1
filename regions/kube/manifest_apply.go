package kube

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// ApplyOptions selects the field manager of an apply, and which fields it takes from other managers.
type ApplyOptions struct {
	Manager string
	// TakeOver makes Manager the owner of fields that other managers own with the same value. One-time writers lose their ownership;
	// managers that apply continuously keep it. A field owned with a different value is still a Conflict.
	TakeOver bool
	// Force lists the managers whose fields are taken regardless of their values.
	Force []string
}

// Applied is the result of a server-side apply.
type Applied struct {
	ResourceVersion string
	Changed         bool // false if neither the object nor its field ownership changed

	after *unstructured.Unstructured
}

// objectWriter applies and deletes single objects, and takes field ownership from other managers.
type objectWriter struct{ objectClient }

// Apply server-side applies an object that is not a StatefulSet. It is idempotent. Fields that other managers own cause a Conflict; with
// TakeOver, only those that have a different value in the version being overwritten.
func (w objectWriter) Apply(ctx context.Context, object map[string]any, opts ApplyOptions) (Applied, error) {
	t, err := w.resolveObject(ctx, object, "")
	if err != nil {
		return Applied{}, err
	}
	if isStatefulSet(t.object) {
		return Applied{}, fmt.Errorf("cluster %s: internal error: cannot apply %s, because a StatefulSet must be applied with "+
			"InstallStatefulSet or ApplyStatefulSet. Report this bug in quorate", w.name, t.ref)
	}
	var applied Applied
	err = w.retryOnLatestVersion(ctx, t, func(live *unstructured.Unstructured) error {
		if opts.TakeOver || len(opts.Force) > 0 {
			applied, err = w.applyAndTakeOwnership(ctx, t, live, opts)
		} else {
			applied, err = w.applyAndDetectChange(ctx, t, fieldsToApply(t.object, live), live,
				metav1.ApplyOptions{FieldManager: opts.Manager})
		}
		return err
	})
	return applied, err
}

// applyAndTakeOwnership applies over the given live version, and then removes co-owners from the applied fields. If it is interrupted in
// between, Compare reports the fields as shared and a retry completes the takeover.
func (w objectWriter) applyAndTakeOwnership(ctx context.Context, t resolvedObject, live *unstructured.Unstructured,
	opts ApplyOptions,
) (Applied, error) {
	applied, err := w.applyAtResourceVersion(ctx, t, live, opts)
	if err != nil {
		return applied, err
	}
	return w.removeCoOwners(ctx, t, applied, opts)
}

// applyAtResourceVersion applies with the resourceVersion of live as a precondition. It forces the apply only if a forced dry run shows
// that opts permits every conflict.
func (w objectWriter) applyAtResourceVersion(ctx context.Context, t resolvedObject, live *unstructured.Unstructured,
	opts ApplyOptions,
) (Applied, error) {
	manager := opts.Manager
	unversioned := fieldsToApply(t.object, live)
	object := unversioned.DeepCopy()
	if live != nil {
		object.SetResourceVersion(live.GetResourceVersion())
	}
	applied, err := w.applyAndDetectChange(ctx, t, object, live, metav1.ApplyOptions{FieldManager: manager})
	conflict, conflicts := errors.AsType[*FieldConflictError](err)
	switch {
	case !conflicts:
		return applied, err
	case live == nil: // the object was created concurrently
		return Applied{}, &ObjectChangedError{Cluster: w.name, Object: t.ref, Err: err}
	}
	result, dryRunErr := w.dryRunApply(ctx, t, unversioned, live, manager)
	remaining := slices.DeleteFunc(slices.Clone(result.conflicts), func(f regions.FieldConflict) bool {
		return slices.Contains(opts.Force, f.Manager)
	})
	shared := slices.DeleteFunc(slices.Clone(result.coOwners), func(m string) bool {
		return opts.TakeOver || slices.Contains(opts.Force,
			m)
	})
	switch {
	case dryRunErr != nil:
		return Applied{}, errors.Join(err, dryRunErr)
	case result.after == nil:
		return Applied{}, fmt.Errorf("%w; forcing the conflicts would also fail: %s", err, result.rejected+result.skipReason)
	case len(remaining) > 0:
		conflict.Fields = remaining
		return Applied{}, err
	case len(shared) > 0:
		return Applied{}, err
	}
	return w.applyAndDetectChange(ctx, t, object, live, metav1.ApplyOptions{FieldManager: manager, Force: true})
}

func (w objectWriter) applyAndDetectChange(ctx context.Context, t resolvedObject, object, live *unstructured.Unstructured,
	opts metav1.ApplyOptions,
) (Applied, error) {
	after, err := w.serverSideApply(ctx, t, object, opts)
	if err != nil {
		return Applied{}, w.classifyConflict(t.ref, err)
	}
	return Applied{ResourceVersion: after.GetResourceVersion(), Changed: hasObjectChanged(live, after), after: after}, nil
}

// hasObjectChanged reports whether an apply changed the content or the field ownership. The resourceVersion is not a reliable sign,
// because a no-op apply can reorder managedFields.
func hasObjectChanged(before, after *unstructured.Unstructured) bool {
	if before == nil {
		return true
	}
	return !reflect.DeepEqual(withoutServerFields(before).Object, withoutServerFields(after).Object) ||
		!reflect.DeepEqual(fieldOwnership(before), fieldOwnership(after))
}

// EnsureNamespace creates the namespace or applies its labels and annotations, except those that other managers have set to a different
// value. An up-to-date namespace is not written, so no write permission is needed. A terminating namespace is an error.
func (w objectWriter) EnsureNamespace(ctx context.Context, wanted map[string]any) (Applied, error) {
	t, err := w.resolveObject(ctx, wanted, "")
	if err != nil {
		return Applied{}, err
	}
	if t.ref.Kind != "Namespace" {
		return Applied{}, fmt.Errorf("cluster %s: internal error: %s is not a Namespace. Report this bug in quorate", w.name, t.ref)
	}
	live, err := w.getLiveObject(ctx, t)
	object := fieldsToApply(t.object, live)
	switch {
	case err != nil:
		return Applied{}, err
	case live == nil:
	case live.GetDeletionTimestamp() != nil:
		return Applied{}, fmt.Errorf("cluster %s: %s is being deleted. Wait for the deletion to finish, then re-run the command",
			w.name, t.ref)
	case isSubset(object.GetLabels(), live.GetLabels()) && isSubset(object.GetAnnotations(), live.GetAnnotations()):
		return Applied{ResourceVersion: live.GetResourceVersion()}, nil
	}
	return w.applyAndDetectChange(ctx, t, object, live, metav1.ApplyOptions{FieldManager: ManagerQuorate})
}

func isSubset(part, all map[string]string) bool {
	for key, want := range part {
		if have, ok := all[key]; !ok || have != want {
			return false
		}
	}
	return true
}
