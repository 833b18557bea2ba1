package view

import (
	"fmt"
	"io"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// RunEstimateLine is one labelled prediction about a run.
type RunEstimateLine struct{ Label, Text string }

// RunEstimateLines describes how long a plan takes, what it waits for, and how to undo it.
func RunEstimateLines(o *planner.RunEstimate) []RunEstimateLine {
	if o == nil {
		return nil
	}
	lines := []RunEstimateLine{{"Duration", describeEstimatedDuration(o.Length)}}
	for _, wait := range o.Waits {
		lines = append(lines, RunEstimateLine{"Waits", describeWait(wait)})
	}
	for _, line := range describeUndo(o.Undo) {
		lines = append(lines, RunEstimateLine{"Undo", line})
	}
	return lines
}

// WriteRunEstimate prints the plan's RunEstimateLines.
func WriteRunEstimate(w io.Writer, s Style, p *planner.Plan) {
	const column = len("Duration:  ")
	last := ""
	for _, line := range RunEstimateLines(p.Estimate) {
		label := line.Label + ":"
		if label == last {
			label = ""
		}
		last = line.Label + ":"
		s.writeWrapped(w, s.colourise(ansiBold, label)+strings.Repeat(" ", column-len(label))+line.Text, column)
	}
}

func describeEstimatedDuration(l planner.DurationEstimate) string {
	text := strings.Join(append([]string{FormatApproxDuration(time.Duration(l.Seconds) * time.Second)}, l.Open...), " plus ")
	start := FormatDuration(time.Duration(l.Start) * time.Second)
	switch {
	case l.Start > 0 && l.Seen:
		text += " (based on the last replica startup time, " + start + ")"
	case l.Start > 0:
		text += " (assuming a replica starts in " + start + ")"
	}
	return text
}

// FormatApproxDuration rounds a duration to a phrase such as "about 5 minutes".
func FormatApproxDuration(d time.Duration) string {
	const minute, hour = time.Minute, time.Hour
	switch {
	case d < 5*time.Second:
		return "a few seconds"
	case d < minute:
		return fmt.Sprintf("about %d seconds", int(d.Round(5*time.Second).Seconds()))
	case d < 90*minute:
		return "about " + texts.CountAs(int(d.Round(minute).Minutes()), "minute", "minutes")
	case d < 36*hour:
		return "about " + texts.CountAs(int(d.Round(hour).Hours()), "hour", "hours")
	}
	return "about " + texts.CountAs(int((d+12*hour)/(24*hour)), "day", "days")
}

// formatMaintenanceWindowTime uses the maintenance window's own time zone.
func formatMaintenanceWindowTime(t time.Time) string { return t.Format("Mon 15:04 MST") }

func describeWait(a planner.ExpectedWait) string {
	switch a.For {
	case planner.AwaitResume:
		return "for `quorate resume`: " + a.Why
	case planner.AwaitApproval:
		return "for `quorate approve " + texts.SafeValue(a.Place) + "`"
	case planner.AwaitCertificates:
		return "for cert-manager to issue the certificates of " + texts.SafeValue(a.Place)
	case planner.AwaitWindow:
		if a.Opens.IsZero() {
			return "for the next maintenance window, if the run is still going when the current window closes at " +
				formatMaintenanceWindowTime(a.Closes)
		}
		return fmt.Sprintf("for the maintenance window at %s (in %s); other runs are blocked until then",
			formatMaintenanceWindowTime(a.Opens),
			FormatApproxDuration(time.Duration(a.In)*time.Second))
	}
	return "for " + texts.SafeValue(string(a.For))
}

func describeUndo(u planner.Undo) []string {
	switch {
	case len(u.Final) > 0:
		lines := make([]string, len(u.Final))
		for i, why := range u.Final {
			lines[i] = "not possible; " + why
		}
		return lines
	case u.Command == "":
		return []string{"nothing to undo"}
	case u.First != "":
		return []string{u.First + ", then run `" + u.Command + "`"}
	case u.Within != "":
		return []string{fmt.Sprintf("`%s`, within %s of the update", u.Command, u.Within)}
	}
	return []string{"`" + u.Command + "`"}
}
