// Package failure defines the error kinds that determine the exit code: [InvalidInputError], [UnsafePlanError] and
// [UnreachableClustersError]. [WithHint] attaches a next step to an error.
package failure

// InvalidInputError reports invalid usage, an invalid topology or an invalid base.
type InvalidInputError struct{ err error }

// Error implements error.
func (e InvalidInputError) Error() string { return e.err.Error() }

// Unwrap returns the cause.
func (e InvalidInputError) Unwrap() error { return e.err }

// UnsafePlanError reports a refused plan. The view has already printed the reasons.
type UnsafePlanError struct{ err error }

// Error implements error.
func (e UnsafePlanError) Error() string { return e.err.Error() }

// UnreachableClustersError reports unreachable clusters. The view has already named them.
type UnreachableClustersError struct{ err error }

// Error implements error.
func (e UnreachableClustersError) Error() string { return e.err.Error() }

// HintedError carries a next step that replaces the default hint for its kind of error.
type HintedError struct {
	err  error
	Hint string // an imperative, without a full stop
}

// Error implements error.
func (e HintedError) Error() string { return e.err.Error() }

// Unwrap returns the cause.
func (e HintedError) Unwrap() error { return e.err }

// InvalidInput marks an error as caused by invalid usage, an invalid topology or an invalid base.
func InvalidInput(err error) error { return InvalidInputError{err} }

// UnsafePlan marks an error as a refused plan or an unmet precondition for running it.
func UnsafePlan(err error) error { return UnsafePlanError{err} }

// UnreachableClusters marks an error as caused by unreachable clusters.
func UnreachableClusters(err error) error { return UnreachableClustersError{err} }

// WithHint attaches a next step to an error. hint is an imperative without a full stop.
func WithHint(err error, hint string) error { return HintedError{err, hint} }
