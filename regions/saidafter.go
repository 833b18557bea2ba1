package regions

import "time"

// clocksAstray is the largest plausible clock skew. A timestamp further ahead is treated as forged: anyone with write access to a
// namespace can store any time.
const clocksAstray = 24 * time.Hour

// SaidAfter returns the timestamp for an entry that replaces one written at last. It is later than last, even if that writer's clock was
// ahead.
func SaidAfter(last, now time.Time) time.Time {
	if Outdated(now, last) {
		return last.Add(time.Millisecond)
	}
	return now
}

// Outdated reports whether written is not after other, unless other is implausibly far ahead.
func Outdated(word, other time.Time) bool {
	return !word.After(other) && other.Sub(word) < clocksAstray
}
