package rollout

import (
	"time"

	"quorate.dev/quorate/planner/clock"
)

// ticker ticks at an interval, and skips missed ticks.
type ticker struct {
	every time.Duration // 0 disables it
	next  time.Time
}

func newTicker(every time.Duration, now time.Time) *ticker { return &ticker{every, now.Add(every)} }

// left returns 0 if the ticker is disabled.
func (b *ticker) left(now time.Time) time.Duration {
	if b.every == 0 {
		return 0
	}
	return max(b.next.Sub(now), time.Nanosecond)
}

// over returns true once for each tick that is due.
func (b *ticker) over(now time.Time) bool {
	if b.every == 0 || now.Before(b.next) {
		return false
	}
	missed := now.Sub(b.next) / b.every
	b.next = b.next.Add((missed + 1) * b.every)
	return true
}

// soonest returns clock.Forever if no duration is positive.
func soonest(durations ...time.Duration) time.Duration {
	out := clock.Forever
	for _, d := range durations {
		if d > 0 {
			out = min(out, d)
		}
	}
	return out
}
