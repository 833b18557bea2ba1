// Package safety has the decisions about a deployment that are made outside a plan: whether it meets its survival goal now
// ([CheckSurvival]), which member a snapshot is taken from ([NewBackupCandidates]), and whether a failed run is rolled back
// ([AfterFailedRun]).
//
// The package is pure. Its callers collect the evidence, and format the results.
package safety

// Error is a decision against an action, with the way forward.
type Error struct {
	Err  error
	Hint string // an imperative, without a full stop
	// Unsafe is set if the action is possible, but refused as unsafe.
	Unsafe bool
}

func (e *Error) Error() string { return e.Err.Error() }

func (e *Error) Unwrap() error { return e.Err }
