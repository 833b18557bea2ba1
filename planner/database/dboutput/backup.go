package dboutput

import (
	"fmt"
	"strconv"
	"time"

	"quorate.dev/quorate/internal/profiles"
)

// ReadBackupTime returns the completion time of the latest backup, or the zero time if there is none.
func ReadBackupTime(hook profiles.Hook, stdout string) (time.Time, error) {
	text, err := hook.Extract(stdout)
	if err != nil {
		return time.Time{}, nil // not an error: there is no backup
	}
	return ReadTime(text)
}

// ReadTime parses an RFC 3339 timestamp or Unix seconds.
func ReadTime(text string) (time.Time, error) {
	if seconds, err := strconv.ParseInt(text, 10, 64); err == nil {
		return time.Unix(seconds, 0), nil
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Time{}, fmt.Errorf("%q is not a valid timestamp (expected a format such as 2026-03-02T04:00:00Z)", text)
	}
	return at, nil
}
