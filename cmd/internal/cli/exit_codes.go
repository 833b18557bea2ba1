package cli

import (
	"context"
	"errors"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/gitsync"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Exit codes. Existing values must never change.
const (
	ExitOK             = 0
	ExitError          = 1
	ExitChangesPending = 2  // changes pending, only with --detailed-exitcode
	ExitInvalid        = 10 // invalid input
	ExitLocked         = 11 // another run holds the lock
	ExitUnsafe         = 12 // refused as unsafe
	ExitDrillFailed    = 13 // a drill did not pass
	ExitAborted        = 14 // stopped or aborted by a signal
	ExitRevertFailed   = 15 // an injected failure could not be removed
	ExitStalePlan      = 16 // the inputs of a saved plan have changed
	ExitUnreachable    = 17 // a cluster is unreachable, or steps were deferred
	ExitClientFailed   = 18 // the database client failed, or its result is unknown
	ExitGoalNotMet     = 19 // status found an outage or, with --check, that the survival goal is not met or unknown
	ExitSyncTimeout    = 20 // Argo CD or Flux did not sync in time
)

// changesPendingError is not a failure and is never printed. It only selects the exit code for --detailed-exitcode.
type changesPendingError struct{}

func (changesPendingError) Error() string { return "changes are pending" }

// exitCode returns the documented code for an error.
func exitCode(err error) int {
	var (
		pending             changesPendingError
		invalid             failure.InvalidInputError
		problems            regions.Problems
		unsafe              failure.UnsafePlanError
		stale               stalePlanError
		unreachableClusters failure.UnreachableClustersError
		unreachable         *kube.Unreachable
		locked              *kube.LeaseHeldError
		lost                *kube.LeaseLost
	)
	switch {
	case err == nil:
		return ExitOK
	case hasErrorType[survivalCheckError](err), hasErrorType[outageError](err):
		return ExitGoalNotMet
	case hasErrorType[clientError](err):
		return ExitClientFailed
	case hasErrorType[drillFailedError](err), errors.Is(err, rollout.ErrNotRecovered):
		return ExitDrillFailed
	case hasErrorType[revertIncompleteError](err):
		return ExitRevertFailed
	case errors.As(err, &pending):
		return ExitChangesPending
	case errors.As(err, &invalid), errors.As(err, &problems):
		return ExitInvalid
	case errors.As(err, &locked), errors.As(err, &lost):
		return ExitLocked
	case errors.As(err, &unsafe):
		return ExitUnsafe
	case errors.As(err, &stale):
		return ExitStalePlan
	case checkExitCode(err) != ExitError:
		return checkExitCode(err)
	case hasErrorType[*gitsync.TimeoutError](err):
		return ExitSyncTimeout
	case errors.Is(err, rollout.ErrStopped), errors.Is(err, session.ErrInterrupted), errors.Is(err, errNotApproved),
		errors.Is(err, context.Canceled):
		return ExitAborted
	case errors.As(err, &unreachableClusters), errors.As(err, &unreachable), errors.Is(err, rollout.ErrNoLockQuorum):
		return ExitUnreachable
	}
	return ExitError
}

// checkExitCode returns the code for a run that a repeated safety check stopped, or else ExitError.
func checkExitCode(err error) int {
	switch check, isCheck := errors.AsType[*rollout.CheckError](err); {
	case isCheck && len(check.Refusals) == 0:
		return ExitUnreachable // like any other deferred step
	case isCheck && check.Unchanged:
		return ExitUnsafe
	}
	return ExitError
}
