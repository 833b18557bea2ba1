package view

import (
	"strings"
	"testing"
	"time"
)

func TestFaultToleranceIsHiddenUntilDataIsReplicated(t *testing.T) {
	t.Parallel()
	r := sampleRunState()
	now, claim := sampleRunStart.Add(time.Minute), r.health.Exposure.String()
	lines := func() string { return strings.Join(r.footerLines(Style{}, now), "\n") + "\n" + r.heartbeatText(now) }
	if got := strings.Count(lines(), claim); got != 2 {
		t.Errorf("fault tolerance is shown %d times, want twice:\n%s", got, lines())
	}
	r.health.Unsure = true
	if strings.Contains(lines(), claim) {
		t.Errorf("fault tolerance is shown although it is unknown:\n%s", lines())
	}
}
