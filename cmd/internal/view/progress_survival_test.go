package view

import (
	"strings"
	"testing"
	"time"
)

func TestFaultToleranceIsHiddenUntilDataIsReplicated(t *testing.T) {
	t.Parallel()
	r := sampleRunState()
	now, claim := sampleRunStart.Add(time.Minute), r.health.FaultTolerance.String()
	lines := func() string { return strings.Join(r.footerLines(Style{}, now), "\n") + "\n" + r.heartbeatText(now) }
	if got := strings.Count(lines(), claim); got != 2 {
		t.Errorf("fault tolerance is shown %d times, want twice:\n%s", got, lines())
	}
	r.health.IsUnknown = true
	if strings.Contains(lines(), claim) {
		t.Errorf("fault tolerance is shown although it is unknown:\n%s", lines())
	}
}

func TestOutputAfterAFailedHealthCheckSaysThatTheToleranceIsUnknown(t *testing.T) {
	t.Parallel()
	var summary strings.Builder
	p := &ProgressPrinter{out: &summary, state: *sampleRunState()}
	r, now := &p.state, sampleRunStart.Add(time.Minute)
	r.health.IsUnknown, r.health.HealthCheckFailed = true, true
	p.printSummary("")
	for _, text := range []string{summary.String(), r.heartbeatText(now), r.describeFaultTolerance(Style{}, now)} {
		if !strings.Contains(text, DescribeUnknownTolerance(r.health)) || strings.Contains(strings.ToLower(text), "tolerates") {
			t.Errorf("the fault tolerance is not shown as unknown: %s", text)
		}
	}
}
