package serve

import "time"

const (
	// tellChanges is the minimum time between full log messages, so that a flapping cluster cannot flood the log.
	tellChanges = time.Minute
	tellAgain   = 10 * time.Minute
)

// Told limits log messages about an ongoing failure. The zero value is ready to use.
type Told struct {
	cause     string
	began     time.Time
	full, any time.Time
}

// Next decides how to log a failure: in full when it starts or its cause changes, and otherwise as an occasional brief reminder. It also
// returns how long the failure has lasted. cause must be stable across retries.
func (t *Told) Next(cause string, now time.Time) (full, brief bool, lasts time.Duration) {
	if t.began.IsZero() {
		t.began = now
	}
	switch {
	case t.full.IsZero(), cause != t.cause && now.Sub(t.full) >= tellChanges:
		t.cause, t.full, t.any = cause, now, now
		full = true
	case now.Sub(t.any) >= tellAgain:
		t.any = now
		brief = true
	}
	return full, brief, now.Sub(t.began).Round(time.Minute)
}
