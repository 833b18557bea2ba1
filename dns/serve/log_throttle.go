package serve

import "time"

const (
	// causeChangeLogInterval is the minimum time between full log messages, so that a flapping cluster cannot flood the log.
	causeChangeLogInterval  = time.Minute
	failureReminderInterval = 10 * time.Minute
)

// FailureLogThrottle limits log messages about an ongoing failure. The zero value is ready to use.
type FailureLogThrottle struct {
	cause                string
	failingSince         time.Time
	lastFullLog, lastLog time.Time
}

// Next decides how to log a failure: in full when it starts or its cause changes, and otherwise as an occasional brief reminder. It also
// returns how long the failure has lasted. cause must be stable across retries.
func (t *FailureLogThrottle) Next(cause string, now time.Time) (full, brief bool, duration time.Duration) {
	if t.failingSince.IsZero() {
		t.failingSince = now
	}
	switch {
	case t.lastFullLog.IsZero(), cause != t.cause && now.Sub(t.lastFullLog) >= causeChangeLogInterval:
		t.cause, t.lastFullLog, t.lastLog = cause, now, now
		full = true
	case now.Sub(t.lastLog) >= failureReminderInterval:
		t.lastLog = now
		brief = true
	}
	return full, brief, now.Sub(t.failingSince).Round(time.Minute)
}
