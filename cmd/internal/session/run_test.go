package session

import (
	"strings"
	"testing"
	"time"
)

func TestLeaseHolderInfoNamesCommandAndStartTime(t *testing.T) {
	s := &Session{Command: "quorate scale", Now: func() time.Time { return time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC) }}
	if got := s.leaseHolderInfo(); !strings.HasPrefix(got, "quorate scale on ") || !strings.HasSuffix(got, "since 2026-01-02T03:04:05Z") {
		t.Errorf("lock holder: %q", got)
	}
}

func TestRunRecordNamesUserAndHost(t *testing.T) {
	s := &Session{Command: "quorate scale", Version: "v1", Env: func(string) string { return "ana" }}
	run := s.newRunRecord()
	name, host, _ := strings.Cut(run.User, "@")
	if name == "" || host == "" || run.Command != "quorate scale" || run.Version != "v1" {
		t.Errorf("got %+v", run)
	}
}
