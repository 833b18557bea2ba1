// Package failure defines the error kinds that determine the exit code: [InvalidInputError], [UnsafePlanError] and
// [UnreachableClustersError]. [WithHint] attaches a next step to an error.
package failure

// InvalidInput reports invalid usage, an invalid topology or an invalid base.
type InvalidInput struct{ err error }

// Error implements error.
func (e InvalidInput) Error() string { return e.err.Error() }

// Unwrap returns the cause.
func (e InvalidInput) Unwrap() error { return e.err }

// UnsafePlan reports a refused plan. The view has already printed the reasons.
type UnsafePlan struct{ err error }

// Error implements error.
func (e UnsafePlan) Error() string { return e.err.Error() }

// UnreachableClusters reports unreachable clusters. The view has already named them.
type UnreachableClusters struct{ err error }

// Error implements error.
func (e UnreachableClusters) Error() string { return e.err.Error() }

// Advised carries a next step that replaces the default hint for its kind of error.
type Advised struct {
	err  error
	Next string // an imperative, without a full stop
}

// Error implements error.
func (e Advised) Error() string { return e.err.Error() }

// Unwrap returns the cause.
func (e Advised) Unwrap() error { return e.err }

// Invalid marks an error as caused by invalid usage, an invalid topology or an invalid base.
func Invalid(err error) error { return InvalidInput{err} }

// Unsafe marks an error as a refused plan or an unmet precondition for running it.
func Unsafe(err error) error { return UnsafePlan{err} }

// Silent marks an error as caused by unreachable clusters.
func Silent(err error) error { return UnreachableClusters{err} }

// Advise attaches a next step to an error. hint is an imperative without a full stop.
func Advise(err error, next string) error { return Advised{err, next} }
