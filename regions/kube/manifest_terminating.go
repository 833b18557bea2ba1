package kube

import (
	"context"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/regions"
)

// Terminating reports whether an object has a deletionTimestamp and still exists, and returns its finalizers. An object that may not be
// read does not count: quorate reads every object before it deletes it.
func (r objectRemover) Terminating(ctx context.Context, ref regions.ObjectRef) (terminating bool, finalizers []string, err error) {
	t, known, err := r.resolveInAnyVersion(ctx, ref)
	if err != nil || !known {
		return false, nil, err
	}
	live, err := r.getLiveObject(ctx, t)
	if apierrors.IsForbidden(err) {
		return false, nil, nil
	}
	if err != nil || live == nil || live.GetDeletionTimestamp() == nil {
		return false, nil, err
	}
	return true, live.GetFinalizers(), nil
}

// IsDenied reports whether an API server rejected a request because of RBAC, an admission policy or a ResourceQuota. A
// ValidatingAdmissionPolicy responds with 422 by default, and a webhook with 400.
func IsDenied(err error) bool {
	switch httpStatusCode(err) {
	case http.StatusForbidden, http.StatusUnprocessableEntity, http.StatusBadRequest:
		return true
	}
	return false
}
