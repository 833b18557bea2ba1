package rollout

import (
	"time"

	"quorate.dev/quorate/planner/clock"
)

// intervalTicker ticks at an interval, and skips missed ticks.
type intervalTicker struct {
	interval time.Duration // 0 disables it
	next     time.Time
}

func newIntervalTicker(interval time.Duration, now time.Time) *intervalTicker {
	return &intervalTicker{interval, now.Add(interval)}
}

// untilNextTick returns 0 if the ticker is disabled.
func (b *intervalTicker) untilNextTick(now time.Time) time.Duration {
	if b.interval == 0 {
		return 0
	}
	return max(b.next.Sub(now), time.Nanosecond)
}

// consumeTick returns true once for each tick that is due.
func (b *intervalTicker) consumeTick(now time.Time) bool {
	if b.interval == 0 || now.Before(b.next) {
		return false
	}
	missed := now.Sub(b.next) / b.interval
	b.next = b.next.Add((missed + 1) * b.interval)
	return true
}

// minPositiveDuration returns clock.Forever if no duration is positive.
func minPositiveDuration(durations ...time.Duration) time.Duration {
	out := clock.Forever
	for _, d := range durations {
		if d > 0 {
			out = min(out, d)
		}
	}
	return out
}
