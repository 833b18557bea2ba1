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

// writer applies and deletes single objects, and takes field ownership from other managers.
type writer struct{ objects }

// Apply server-side applies an object that is not a StatefulSet. It is idempotent. Fields that other managers own cause a Conflict; with
// TakeOver, only those that have a different value in the version being overwritten.
func (w writer) Apply(ctx context.Context, object map[string]any, opts ApplyOptions) (Applied, error) {
	t, err := w.target(ctx, object, "")
	if err != nil {
		return Applied{}, err
	}
	if isStatefulSet(t.object) {
		return Applied{}, fmt.Errorf("cluster %s: internal error: cannot apply %s, because a StatefulSet must be applied with "+
			"InstallStatefulSet or ApplyStatefulSet. Report this bug in quorate", w.name, t.ref)
	}
	var applied Applied
	err = w.onLatest(ctx, t, func(live *unstructured.Unstructured) error {
		if opts.TakeOver || len(opts.Force) > 0 {
			applied, err = w.takeOver(ctx, t, live, opts)
		} else {
			applied, err = w.apply(ctx, t, ours(t.object, live), live, metav1.ApplyOptions{FieldManager: opts.Manager})
		}
		return err
	})
	return applied, err
}

// takeOver applies over the given live version, and then removes co-owners from the applied fields. If it is interrupted in between,
// Compare reports the fields as shared and a retry completes the takeover.
func (w writer) takeOver(ctx context.Context, t target, live *unstructured.Unstructured, opts ApplyOptions) (Applied, error) {
	applied, err := w.applyOver(ctx, t, live, opts)
	if err != nil {
		return applied, err
	}
	return w.endSharing(ctx, t, applied, opts)
}

// applyOver applies with the resourceVersion of live as a precondition. It forces the apply only if a forced dry run shows that opts
// permits every conflict.
func (w writer) applyOver(ctx context.Context, t target, live *unstructured.Unstructured, opts ApplyOptions) (Applied, error) {
	manager := opts.Manager
	unbound := ours(t.object, live)
	object := unbound.DeepCopy()
	if live != nil {
		object.SetResourceVersion(live.GetResourceVersion())
	}
	applied, err := w.apply(ctx, t, object, live, metav1.ApplyOptions{FieldManager: manager})
	conflict, conflicts := errors.AsType[*Conflict](err)
	switch {
	case !conflicts:
		return applied, err
	case live == nil: // the object was created concurrently
		return Applied{}, &Changed{Cluster: w.name, Object: t.ref, Err: err}
	}
	result, tryErr := w.dryRun(ctx, t, unbound, live, manager)
	left := slices.DeleteFunc(slices.Clone(result.conflicts), func(f regions.FieldConflict) bool {
		return slices.Contains(opts.Force, f.Manager)
	})
	shared := slices.DeleteFunc(slices.Clone(result.shared), func(m string) bool { return opts.TakeOver || slices.Contains(opts.Force, m) })
	switch {
	case tryErr != nil:
		return Applied{}, errors.Join(err, tryErr)
	case result.after == nil:
		return Applied{}, fmt.Errorf("%w; forcing the conflicts would also fail: %s", err, result.rejected+result.clientSide)
	case len(left) > 0:
		conflict.Fields = left
		return Applied{}, err
	case len(shared) > 0:
		return Applied{}, err
	}
	return w.apply(ctx, t, object, live, metav1.ApplyOptions{FieldManager: manager, Force: true})
}

func (w writer) apply(ctx context.Context, t target, object, live *unstructured.Unstructured, opts metav1.ApplyOptions) (Applied, error) {
	after, err := w.patch(ctx, t, object, opts)
	if err != nil {
		return Applied{}, w.conflict(t.ref, err)
	}
	return Applied{ResourceVersion: after.GetResourceVersion(), Changed: changed(live, after), after: after}, nil
}

// changed reports whether an apply changed the content or the field ownership. The resourceVersion is not a reliable sign, because a
// no-op apply can reorder managedFields.
func changed(before, after *unstructured.Unstructured) bool {
	if before == nil {
		return true
	}
	return !reflect.DeepEqual(stripped(before).Object, stripped(after).Object) ||
		!reflect.DeepEqual(ownership(before), ownership(after))
}

// EnsureNamespace creates the namespace or applies its labels and annotations, except those that other managers have set to a different
// value. An up-to-date namespace is not written, so no write permission is needed. A terminating namespace is an error.
func (w writer) EnsureNamespace(ctx context.Context, wanted map[string]any) (Applied, error) {
	t, err := w.target(ctx, wanted, "")
	if err != nil {
		return Applied{}, err
	}
	if t.ref.Kind != "Namespace" {
		return Applied{}, fmt.Errorf("cluster %s: internal error: %s is not a Namespace. Report this bug in quorate", w.name, t.ref)
	}
	live, err := w.get(ctx, t)
	object := ours(t.object, live)
	switch {
	case err != nil:
		return Applied{}, err
	case live == nil:
	case live.GetDeletionTimestamp() != nil:
		return Applied{}, fmt.Errorf("cluster %s: %s is being deleted. Wait for the deletion to finish, then re-run the command",
			w.name, t.ref)
	case within(object.GetLabels(), live.GetLabels()) && within(object.GetAnnotations(), live.GetAnnotations()):
		return Applied{ResourceVersion: live.GetResourceVersion()}, nil
	}
	return w.apply(ctx, t, object, live, metav1.ApplyOptions{FieldManager: ManagerQuorate})
}

func within(part, all map[string]string) bool {
	for key, want := range part {
		if have, ok := all[key]; !ok || have != want {
			return false
		}
	}
	return true
}
