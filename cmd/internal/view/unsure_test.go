package view

import (
	"strings"
	"testing"
	"time"
)

func TestNothingIsClaimedUntilTheDatabaseHasToldOfItsCopies(t *testing.T) {
	t.Parallel()
	r := sampleRun()
	now, claim := pictureTime.Add(time.Minute), r.health.Exposure.String()
	lines := func() string { return strings.Join(r.footing(Style{}, now), "\n") + "\n" + r.heartbeat(now) }
	if got := strings.Count(lines(), claim); got != 2 {
		t.Errorf("fault tolerance is shown %d times, want twice:\n%s", got, lines())
	}
	r.health.Unsure = true
	if strings.Contains(lines(), claim) {
		t.Errorf("fault tolerance is shown although it is unknown:\n%s", lines())
	}
}
