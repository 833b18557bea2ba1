package rollout

import (
	"errors"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// ErrDenied matches (errors.Is) a write that an API server rejected because of RBAC, an admission policy or a ResourceQuota. Retrying
// does not help.
var ErrDenied = errors.New("the API server denied the request")

// hintedError is an error with its own advice on what to do next (StoppedError.Next).
type hintedError struct {
	error
	hint string
}

func (a hintedError) Unwrap() error { return a.error }

// withHintIfDenied adds a hint to the error of a denied write, unless it already has one.
func withHintIfDenied(err error, hint string) error {
	if _, has := errors.AsType[hintedError](err); has || !errors.Is(err, ErrDenied) {
		return err
	}
	return hintedError{err, hint}
}

// withRejectionHint adds a hint to the error of a write whose object the API server rejected. The plan's dry run missed this because it
// was not permitted, or the cluster has changed since.
func withRejectionHint(err error) error {
	if hint := planner.RejectionHint(err.Error()); hint != "" {
		return hintedError{err, texts.SafeLine(hint) + "; then re-run the command"}
	}
	if planner.RejectsImmutableField(err.Error()) {
		return hintedError{err, "revert the change to the immutable field in the topology or in your own manifests; then re-run the " +
			"command"}
	}
	return err
}
