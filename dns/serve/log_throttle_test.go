package serve_test

import (
	"testing"
	"time"

	"quorate.dev/quorate/dns/serve"
)

func TestFailureLogThrottle(t *testing.T) {
	begin := time.Unix(1_700_000_000, 0)
	var throttle serve.FailureLogThrottle
	for _, step := range []struct {
		at          time.Duration
		cause       string
		full, brief bool
	}{
		{0, "silent", true, false},
		{2 * time.Second, "silent", false, false},
		{4 * time.Second, "refused", false, false}, // too soon: the cause may be flapping
		{time.Minute, "refused", true, false},
		{10 * time.Minute, "refused", false, false},
		{11 * time.Minute, "refused", false, true},
		{12 * time.Minute, "refused", false, false},
		{13 * time.Minute, "silent", true, false},
		{23 * time.Minute, "silent", false, true},
	} {
		full, brief, duration := throttle.Next(step.cause, begin.Add(step.at))
		if full != step.full || brief != step.brief || duration != step.at.Round(time.Minute) {
			t.Errorf("after %s: whole %t, brief %t, it lasts %s", step.at, full, brief, duration)
		}
	}
}
