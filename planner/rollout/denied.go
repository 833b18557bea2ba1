package rollout

import (
	"errors"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// ErrDenied matches (errors.Is) a write that an API server rejected because of RBAC, an admission policy or a ResourceQuota. Retrying
// does not help.
var ErrDenied = errors.New("the API server denied the request")

// advised is an error with its own advice on what to do next (StoppedError.Next).
type advised struct {
	error
	next string
}

func (a advised) Unwrap() error { return a.error }

// ifDenied adds a hint to the error of a denied write, unless it already has one.
func ifDenied(err error, next string) error {
	if _, has := errors.AsType[advised](err); has || !errors.Is(err, ErrDenied) {
		return err
	}
	return advised{err, next}
}

// ifRejected adds a hint to the error of a write whose object the API server rejected. The plan's dry run missed this because it was not
// permitted, or the cluster has changed since.
func ifRejected(err error) error {
	if hint := planner.RejectionHint(err.Error()); hint != "" {
		return advised{err, regions.OneLine(hint) + "; then re-run the command"}
	}
	if planner.RejectsImmutableField(err.Error()) {
		return advised{err, "revert the change to the immutable field in the topology or in your own manifests; then re-run the command"}
	}
	return err
}
