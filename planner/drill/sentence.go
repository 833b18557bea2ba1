package drill

import (
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// Sentence describes in one sentence which drill ran, who ran it, and its measured effect on the database's clients. The note is zero for
// drills that an earlier version recorded.
func Sentence(d regions.DrillRecord, n regions.DrillNote) string {
	on := "On " + d.Began.UTC().Format("2 January 2006 at 15:04 UTC") + ", "
	if who, _, _ := strings.Cut(n.Who, "@"); who != "" {
		on += regions.InLine(who) + " ran a drill " + injected(d)
	} else {
		on += "an unrecorded user ran a drill " + injected(d)
	}
	if d.Verdict == string(Aborted) {
		return on + ", but it was aborted and has no result" + lostAnyway(d) + "."
	}
	return on + ": " + answered(d, n) + writes(d, n) + "."
}

// injected returns the clause that follows "a drill".
func injected(d regions.DrillRecord) string {
	words, known := map[string]string{
		"region-loss":       "that took down region %s",
		"zone-loss":         "that took down availability zone %s",
		"replica-loss":      "that took down replica %s",
		"partition":         "that isolated region %s from the other regions",
		"dns-loss":          "that blocked DNS in region %s",
		"api-loss":          "that blocked access to the Kubernetes API in region %s",
		"failover-failback": "that evacuated and restored region %s",
	}[d.Drill]
	if !known {
		return "of type " + regions.InLine(d.Drill) + " against " + regions.InLine(d.Lost)
	}
	return fmt.Sprintf(words, regions.InLine(d.Lost))
}

func answered(d regions.DrillRecord, n regions.DrillNote) string {
	asked := "a probed service"
	if n.Asked == regions.AskedDatabase {
		asked = "the database"
	}
	switch {
	case d.Never:
		return asked + " was still unavailable when the drill finished"
	case n.Gap == 0 && d.Most > 0:
		return fmt.Sprintf("all probed services recovered within %s%s", seconds(d.Most), aim(d))
	case n.Gap == 0 && n.Run != "":
		return "downtime could not be measured"
	case n.Gap == 0:
		return "no downtime was observed" // the resolution is unknown
	case !n.Failed && n.Asked == regions.AskedDatabase:
		return "no database downtime was observed (resolution " + seconds(n.Gap) + ")"
	case !n.Failed:
		return "no downtime was observed by any probe (resolution " + seconds(n.Gap) + ")"
	}
	return asked + " was unavailable for up to " + seconds(n.Gap) + aim(d)
}

// aim names the recovery time objective if it was, or may have been, missed.
func aim(d regions.DrillRecord) string {
	if d.Most <= d.Aim {
		return ""
	}
	return " (recovery time objective: " + seconds(d.Aim) + ")"
}

func writes(d regions.DrillRecord, n regions.DrillNote) string {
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
	return "; write loss was not checked (use --write)"
}

// lostAnyway reports lost writes, which are certain even if the drill was aborted.
func lostAnyway(d regions.DrillRecord) string {
	if d.WritesLost != nil && *d.WritesLost > 0 {
		return writes(d, regions.DrillNote{})
	}
	return ""
}

// seconds rounds up, so that downtime is never understated.
func seconds(d time.Duration) string {
	const tenth, long = 100 * time.Millisecond, 2 * time.Minute
	d = (d + tenth - 1).Truncate(tenth)
	if d < long {
		return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Seconds()), ".0") + "s"
	}
	return d.String()
}

// Gap returns the longest time for which any probed service may have been down since the failure was injected, and whether any probe
// failed. The time is 0 if it is unknown, because a service never recovered or was probed too rarely.
func Gap(accounts []Account, at Times) (longest time.Duration, failed bool) {
	known := len(accounts) > 0
	for _, a := range accounts {
		known = known && (a.Unseen > 0 || len(a.Outages) > 0)
		longest = max(longest, a.Unseen)
		for _, o := range a.Outages {
			if o.Before.IsZero() {
				known = false
			}
			if !at.before(o) {
				longest, failed = max(longest, o.atMost()), true
			}
		}
	}
	if !known {
		return 0, failed
	}
	return longest, failed
}
