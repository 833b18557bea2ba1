package clock

import (
	"context"
	"time"
)

// WithTimeout is like context.WithTimeout, but uses this clock.
func (c *Clock) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if !c.isVirtual() {
		return context.WithTimeout(ctx, d)
	}
	limited, cancel := context.WithCancelCause(ctx)
	t := c.virtual.addTimer(d, func() { cancel(context.DeadlineExceeded) })
	return &deadlineContext{limited, t.at}, func() {
		t.fire = nil
		cancel(context.Canceled)
	}
}

// deadlineContext is a context whose deadline is in virtual time.
type deadlineContext struct {
	context.Context
	at time.Time
}

// Deadline returns the deadline in virtual time.
func (d *deadlineContext) Deadline() (time.Time, bool) { return d.at, true }

// Err returns DeadlineExceeded if the deadline has passed, and Canceled if the context was cancelled.
func (d *deadlineContext) Err() error {
	err := d.Context.Err()
	if err != nil && context.Cause(d.Context) == context.DeadlineExceeded { //nolint:errorlint // the cause must match exactly
		return context.DeadlineExceeded
	}
	return err
}
