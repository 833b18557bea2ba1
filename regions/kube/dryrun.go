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

// dryRunResult is the outcome of a dry run. after is nil if the dry run returned no object.
type dryRunResult struct {
	after      *unstructured.Unstructured
	conflicts  []regions.FieldConflict
	shared     []string
	clientSide string
	rejected   string
	unmade     bool
}

// dryRun dry-runs an apply. On conflicts it repeats the dry run with force, to distinguish value conflicts from ownership conflicts.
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

// judge converts a rejected dry run to a result. It returns an error only if the API server gave no verdict.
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

func missingNamespace(err error) bool {
	var status apierrors.APIStatus
	return apierrors.IsNotFound(err) && errors.As(err, &status) &&
		status.Status().Details != nil && status.Status().Details.Kind == "namespaces"
}

// refused reports whether the API server or an admission webhook rejected the object: 422 (invalid or immutable), 400 (malformed or
// denied), 403 (denied), 409, 404, or 500 for a field that is not in the schema.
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

// answer returns the API server's message, with long values elided.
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
