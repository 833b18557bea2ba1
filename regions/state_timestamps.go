package regions

import "time"

// maxClockSkew is the largest plausible clock skew. A timestamp further ahead is treated as forged: anyone with write access to a
// namespace can store any time.
const maxClockSkew = 24 * time.Hour

// TimestampAfter returns the timestamp for an entry that replaces one written at last. It is later than last, even if that writer's clock
// was ahead.
func TimestampAfter(last, now time.Time) time.Time {
	if IsSupersededBy(now, last) {
		return last.Add(time.Millisecond)
	}
	return now
}

// IsSupersededBy reports whether written is not after other, unless other is implausibly far ahead.
func IsSupersededBy(written, other time.Time) bool {
	return !written.After(other) && other.Sub(written) < maxClockSkew
}
