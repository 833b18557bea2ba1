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
	after            *unstructured.Unstructured
	conflicts        []regions.FieldConflict
	coOwners         []string
	skipReason       string
	rejected         string
	namespaceMissing bool
}

// dryRunApply dry-runs an apply. On conflicts it repeats the dry run with force, to distinguish value conflicts from ownership conflicts.
func (o objectClient) dryRunApply(ctx context.Context, t resolvedObject, object, live *unstructured.Unstructured,
	manager string,
) (dryRunResult, error) {
	opts := metav1.ApplyOptions{FieldManager: manager, DryRun: []string{metav1.DryRunAll}}
	after, err := o.serverSideApply(ctx, t, object, opts)
	conflicts := parseFieldConflicts(err)
	if len(conflicts) == 0 || live == nil {
		return classifyDryRun(t.ref, after, err)
	}
	opts.Force = true
	forced, err := o.serverSideApply(ctx, t, object, opts)
	result, err := classifyDryRun(t.ref, forced, err)
	if result.after == nil {
		result.conflicts = conflicts
		return result, err
	}
	result.conflicts, result.coOwners = splitValueAndOwnershipConflicts(conflicts, live, forced)
	return result, err
}

// classifyDryRun converts a rejected dry run to a result. It returns an error only if the API server gave no verdict.
func classifyDryRun(ref regions.ObjectRef, after *unstructured.Unstructured, err error) (dryRunResult, error) {
	switch {
	case err == nil:
		return dryRunResult{after: after}, nil
	case isNamespaceNotFound(err):
		return dryRunResult{skipReason: "namespace " + ref.Namespace + " does not exist yet", namespaceMissing: true}, nil
	case isRBACDenial(err):
		return dryRunResult{skipReason: "no permission for a dry run: " + apiErrorMessage(err)}, nil
	case strings.Contains(err.Error(), "does not support dry run"):
		return dryRunResult{skipReason: "cannot run a server-side dry run, because an admission webhook does not support dry runs: " +
			apiErrorMessage(err)}, nil
	case isObjectRejected(err):
		return dryRunResult{rejected: apiErrorMessage(err)}, nil
	}
	return dryRunResult{}, err
}

func isNamespaceNotFound(err error) bool {
	var status apierrors.APIStatus
	return apierrors.IsNotFound(err) && errors.As(err, &status) &&
		status.Status().Details != nil && status.Status().Details.Kind == "namespaces"
}

// isObjectRejected reports whether the API server or an admission webhook rejected the object: 422 (invalid or immutable), 400 (malformed
// or denied), 403 (denied), 409, 404, or 500 for a field that is not in the schema.
func isObjectRejected(err error) bool {
	switch httpStatusCode(err) {
	case http.StatusUnprocessableEntity, http.StatusBadRequest, http.StatusForbidden,
		http.StatusConflict, http.StatusNotFound:
		return true
	case http.StatusInternalServerError:
		return strings.Contains(err.Error(), "failed to create typed patch object")
	}
	return false
}

// apiErrorMessage returns the API server's message, with long values elided.
func apiErrorMessage(err error) string {
	if hidden, ok := errors.AsType[*redactedError](err); ok {
		return elideLongValues(hidden.text)
	}
	var status apierrors.APIStatus
	if errors.As(err, &status) {
		return elideLongValues(status.Status().Message)
	}
	return err.Error()
}
