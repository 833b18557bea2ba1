package drill

import (
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// FormatSummary describes in one sentence which drill ran, who ran it, and its measured effect on the database's clients. The note is
// zero for drills that an earlier version recorded.
func FormatSummary(d regions.DrillRecord, n regions.DrillNote) string {
	intro := "On " + d.Began.UTC().Format("2 January 2006 at 15:04 UTC") + ", "
	if who, _, _ := strings.Cut(n.User, "@"); who != "" {
		intro += texts.SafeValue(who) + " ran a drill " + describeInjectedFailure(d)
	} else {
		intro += "an unrecorded user ran a drill " + describeInjectedFailure(d)
	}
	if d.Verdict == string(Aborted) {
		return intro + ", but it was aborted and has no result" + describeWriteLossAfterAbort(d) + "."
	}
	return intro + ": " + describeDowntime(d, n) + describeWriteLoss(d, n) + "."
}

// describeInjectedFailure returns the clause that follows "a drill".
func describeInjectedFailure(d regions.DrillRecord) string {
	if d.Drill == "full-restart" {
		return "that restarted all replicas at once"
	}
	format, known := map[string]string{
		"region-loss":       "that took down region %s",
		"zone-loss":         "that took down availability zone %s",
		"replica-loss":      "that took down replica %s",
		"partition":         "that isolated region %s from the other regions",
		"dns-loss":          "that blocked DNS in region %s",
		"api-loss":          "that blocked access to the Kubernetes API in region %s",
		"failover-failback": "that evacuated and restored region %s",
	}[d.Drill]
	if !known {
		return "of type " + texts.SafeValue(d.Drill) + " against " + texts.SafeValue(d.Lost)
	}
	return fmt.Sprintf(format, texts.SafeValue(d.Lost))
}

func describeDowntime(d regions.DrillRecord, n regions.DrillNote) string {
	subject := "a probed service"
	if n.ProbeScope == regions.ProbedDatabaseOnly {
		subject = "the database"
	}
	switch {
	case d.Never:
		return subject + " was still unavailable when the drill finished"
	case n.Gap == 0 && d.Most > 0:
		return fmt.Sprintf("all probed services recovered within %s%s", formatSecondsRoundedUp(d.Most), describeMissedRTO(d))
	case n.Gap == 0 && n.Run != "":
		return "downtime could not be measured"
	case n.Gap == 0:
		return "no downtime was observed" // the resolution is unknown
	case !n.Failed && n.ProbeScope == regions.ProbedDatabaseOnly:
		return "no database downtime was observed (resolution " + formatSecondsRoundedUp(n.Gap) + ")"
	case !n.Failed:
		return "no downtime was observed by any probe (resolution " + formatSecondsRoundedUp(n.Gap) + ")"
	}
	return subject + " was unavailable for up to " + formatSecondsRoundedUp(n.Gap) + describeMissedRTO(d)
}

// describeMissedRTO names the recovery time objective if it was, or may have been, missed.
func describeMissedRTO(d regions.DrillRecord) string {
	if d.Most <= d.Objective {
		return ""
	}
	return " (recovery time objective: " + formatSecondsRoundedUp(d.Objective) + ")"
}

func describeWriteLoss(d regions.DrillRecord, n regions.DrillNote) string {
	switch {
	case d.WritesLost != nil && *d.WritesLost == 1:
		return "; one acknowledged write was lost"
	case d.WritesLost != nil && *d.WritesLost > 1:
		return fmt.Sprintf("; %d acknowledged writes were lost", *d.WritesLost)
	case d.WritesLost != nil && (n.Acknowledged > 0 || d.Verdict == string(Passed)):
		return "; no acknowledged write was lost"
	case d.WritesLost != nil, n.Audited:
		return "; the check for lost writes was inconclusive"
	}
	return "; only reads were measured, and write loss was not checked"
}

// describeWriteLossAfterAbort reports lost writes, which are certain even if the drill was aborted.
func describeWriteLossAfterAbort(d regions.DrillRecord) string {
	if d.WritesLost != nil && *d.WritesLost > 0 {
		return describeWriteLoss(d, regions.DrillNote{})
	}
	return ""
}

// formatSecondsRoundedUp rounds up, so that downtime is never understated.
func formatSecondsRoundedUp(d time.Duration) string {
	const tenth, long = 100 * time.Millisecond, 2 * time.Minute
	d = (d + tenth - 1).Truncate(tenth)
	if d < long {
		return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Seconds()), ".0") + "s"
	}
	return d.String()
}

// MaxDowntime returns the longest time for which any probed service may have been down since the failure was injected, and whether any
// probe failed. The time is 0 if it is unknown, because a service never recovered or was probed too rarely.
func MaxDowntime(reports []ProbeReport, at Timeline) (longest time.Duration, failed bool) {
	known := len(reports) > 0
	for _, a := range reports {
		known = known && (a.Resolution > 0 || len(a.Outages) > 0)
		longest = max(longest, a.Resolution)
		for _, o := range a.Outages {
			if o.Before.IsZero() {
				known = false
			}
			if !at.predatesFailure(o) {
				longest, failed = max(longest, o.maxObservedDuration()), true
			}
		}
	}
	if !known {
		return 0, failed
	}
	return longest, failed
}
