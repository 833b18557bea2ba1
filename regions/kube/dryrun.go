package kube

import (
	"context"
	"errors"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// dryRunResult is how a dry run ended; after is nil if it made no object.
type dryRunResult struct {
	after      *unstructured.Unstructured
	conflicts  []regions.FieldConflict
	shared     []string
	clientSide string
	rejected   string
	unmade     bool // its namespace does not exist yet
}

// dryRun applies an object as a manager, without effect: first without force and, if other managers conflict, with force as
// well, to tell real conflicts from those over ownership alone.
func (o objects) dryRun(ctx context.Context, t target, object, live *unstructured.Unstructured, manager string) (dryRunResult, error) {
	opts := metav1.ApplyOptions{FieldManager: manager, DryRun: []string{metav1.DryRunAll}}
	after, err := o.patch(ctx, t, object, opts)
	conflicts := fieldConflicts(err)
	if len(conflicts) == 0 || live == nil {
		return judge(t.ref, after, err)
	}
	opts.Force = true
	forced, err := o.patch(ctx, t, object, opts)
	result, err := judge(t.ref, forced, err)
	if result.after == nil {
		result.conflicts = conflicts
		return result, err
	}
	result.conflicts, result.shared = sortConflicts(conflicts, live, forced)
	return result, err
}

// judge turns the refusal of a dry run into a result. An error means that there was no answer.
func judge(ref regions.ObjectRef, after *unstructured.Unstructured, err error) (dryRunResult, error) {
	switch {
	case err == nil:
		return dryRunResult{after: after}, nil
	case missingNamespace(err):
		return dryRunResult{clientSide: "namespace " + ref.Namespace + " does not exist yet", unmade: true}, nil
	case lacksRight(err):
		return dryRunResult{clientSide: "no permission for a dry run: " + answer(err)}, nil
	case strings.Contains(err.Error(), "does not support dry run"):
		return dryRunResult{clientSide: "cannot run a server-side dry run, because an admission webhook does not support dry runs: " +
			answer(err)}, nil
	case refused(err):
		return dryRunResult{rejected: answer(err)}, nil
	}
	return dryRunResult{}, err
}

// missingNamespace recognises the 404 for an object whose namespace does not exist.
func missingNamespace(err error) bool {
	var status apierrors.APIStatus
	return apierrors.IsNotFound(err) && errors.As(err, &status) &&
		status.Status().Details != nil && status.Status().Details.Kind == "namespaces"
}

// refused recognises the answers by which the API server, or an admission webhook, says that the object cannot be like
// this: 422 invalid or immutable, 400 malformed or denied, 403 denied, 409 and 404 for something that is in the way or
// missing, 500 for a field that no schema declares.
func refused(err error) bool {
	switch statusCode(err) {
	case http.StatusUnprocessableEntity, http.StatusBadRequest, http.StatusForbidden,
		http.StatusConflict, http.StatusNotFound:
		return true
	case http.StatusInternalServerError:
		return strings.Contains(err.Error(), "failed to create typed patch object")
	}
	return false
}

// answer returns the API server's own sentence, without the long values in it.
func answer(err error) string {
	if hidden, ok := errors.AsType[*redacted](err); ok {
		return withoutValues(hidden.text)
	}
	var status apierrors.APIStatus
	if errors.As(err, &status) {
		return withoutValues(status.Status().Message)
	}
	return err.Error()
}
