// Package timers waits in real time. The engine uses planner/clock instead, whose time a simulation can replace.
package timers

import (
	"context"
	"time"
)

// Sleep reports whether the duration elapsed before the context was done.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
