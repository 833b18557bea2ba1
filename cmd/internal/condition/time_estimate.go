package condition

import (
	"fmt"
	"slices"
	"time"
)

// stalledReplicaFactor is the multiple of the average time per replica after which a run counts as stalled.
const stalledReplicaFactor = 3

// estimateRemaining extrapolates from the replicas that are done. It returns false if fewer than two are done or the run is stalled.
func (r RunProgress) estimateRemaining(now time.Time) (time.Duration, bool) {
	if len(r.ReadyTimes) < 2 || r.Done >= r.Total {
		return 0, false
	}
	first, last := slices.MinFunc(r.ReadyTimes, time.Time.Compare), slices.MaxFunc(r.ReadyTimes, time.Time.Compare)
	perReplica, since := last.Sub(first)/time.Duration(len(r.ReadyTimes)-1), now.Sub(last)
	if perReplica <= 0 || since < 0 || since > stalledReplicaFactor*perReplica {
		return 0, false
	}
	return time.Duration(r.Total-r.Done)*perReplica - min(since, perReplica), true
}

func formatApproxDuration(d time.Duration) string {
	switch minutes := int(d.Round(time.Minute) / time.Minute); {
	case minutes < 1:
		return "less than a minute"
	case minutes == 1:
		return "about a minute"
	case minutes < 100: //nolint:mnd // longer durations are shown in hours
		return fmt.Sprintf("about %d minutes", minutes)
	}
	return fmt.Sprintf("about %d hours", int(d.Round(time.Hour)/time.Hour))
}

// FormatTime formats a time in UTC, and omits the date if it is today.
func FormatTime(at, now time.Time) string {
	at, now = at.UTC(), now.UTC()
	if at.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return at.Format("15:04 UTC")
	}
	return at.Format("2006-01-02 15:04 UTC")
}
