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

// ApplyOptions say as which field manager to apply, and which fields to take from other managers.
type ApplyOptions struct {
	Manager string
	// TakeOver makes Manager the owner of fields that others own at exactly the value applied. Those who wrote them once no
	// longer own them; those who apply them again and again stay owners. A field that another manager owns at a different
	// value is still a Conflict.
	TakeOver bool
	// Force are managers whose fields are taken, whatever their values.
	Force []string
}

// Applied is the outcome of an apply.
type Applied struct {
	ResourceVersion string
	Changed         bool // false: the object was already so, and its fields' managers too

	after *unstructured.Unstructured
}

// writer changes single objects as a whole: it applies and deletes them, and takes fields from other managers.
type writer struct{ objects }

// Apply applies one object that is not a StatefulSet (server-side apply). Fields that other managers own are a Conflict;
// with TakeOver, only those that they own at another value, judged by exactly the state that is written over. Repeating it
// is harmless.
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

// takeOver applies over exactly the state given, and then ends what others own of it. If it is cut off in between, the
// fields are shared, as a comparison shows, and repeating it ends that.
func (w writer) takeOver(ctx context.Context, t target, live *unstructured.Unstructured, opts ApplyOptions) (Applied, error) {
	applied, err := w.applyOver(ctx, t, live, opts)
	if err != nil {
		return applied, err
	}
	return w.endSharing(ctx, t, applied, opts)
}

// applyOver applies over exactly the state given. It does so without force, unless a forced dry run shows that nothing is
// in the way but ownership that may be taken, and values of managers that may be forced.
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
	case live == nil: // somebody made it meanwhile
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

// apply applies an object, and compares the result with what was live before.
func (w writer) apply(ctx context.Context, t target, object, live *unstructured.Unstructured, opts metav1.ApplyOptions) (Applied, error) {
	after, err := w.patch(ctx, t, object, opts)
	if err != nil {
		return Applied{}, w.conflict(t.ref, err)
	}
	return Applied{ResourceVersion: after.GetResourceVersion(), Changed: changed(live, after), after: after}, nil
}

// changed tells whether an apply did anything. A new resourceVersion alone does not mean that: an
// apply that changes nothing may still put managedFields, which are ordered by time, in another order.
func changed(before, after *unstructured.Unstructured) bool {
	if before == nil {
		return true
	}
	return !reflect.DeepEqual(stripped(before).Object, stripped(after).Object) ||
		!reflect.DeepEqual(ownership(before), ownership(after))
}

// EnsureNamespace makes the namespace exist with the labels and annotations given, except those that others have set to
// another value. If it has them already, it is left alone, so that no right to write namespaces is needed. A namespace that
// is being deleted is an error.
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

// within tells whether every entry of part is in all.
func within(part, all map[string]string) bool {
	for key, want := range part {
		if have, ok := all[key]; !ok || have != want {
			return false
		}
	}
	return true
}
