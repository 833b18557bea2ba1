package view

import (
	"fmt"
	"io"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Foreseen is one labelled prediction about a run.
type Foreseen struct{ About, Text string }

// OutlookLines describes how long a plan takes, what it waits for, and how to undo it.
func OutlookLines(o *planner.Outlook) []Foreseen {
	if o == nil {
		return nil
	}
	lines := []Foreseen{{"Duration", takes(o.Length)}}
	for _, wait := range o.Waits {
		lines = append(lines, Foreseen{"Waits", waitsFor(wait)})
	}
	for _, line := range undoLines(o.Undo) {
		lines = append(lines, Foreseen{"Undo", line})
	}
	return lines
}

// Outlook prints the plan's OutlookLines.
func Outlook(w io.Writer, s Style, p *planner.Plan) {
	const column = len("Duration:  ")
	last := ""
	for _, line := range OutlookLines(p.Outlook) {
		label := line.About + ":"
		if label == last {
			label = ""
		}
		last = line.About + ":"
		s.text(w, s.paint(bold, label)+strings.Repeat(" ", column-len(label))+line.Text, column)
	}
}

func takes(l planner.Length) string {
	text := strings.Join(append([]string{About(time.Duration(l.Seconds) * time.Second)}, l.Open...), " plus ")
	start := Briefly(time.Duration(l.Start) * time.Second)
	switch {
	case l.Start > 0 && l.Seen:
		text += " (based on the last replica startup time, " + start + ")"
	case l.Start > 0:
		text += " (assuming a replica starts in " + start + ")"
	}
	return text
}

// About rounds a duration to a phrase such as "about 5 minutes".
func About(d time.Duration) string {
	const minute, hour = time.Minute, time.Hour
	switch {
	case d < 5*time.Second:
		return "a few seconds"
	case d < minute:
		return fmt.Sprintf("about %d seconds", int(d.Round(5*time.Second).Seconds()))
	case d < 90*minute:
		return "about " + count(int(d.Round(minute).Minutes()), "minute", "minutes")
	case d < 36*hour:
		return "about " + count(int(d.Round(hour).Hours()), "hour", "hours")
	}
	return "about " + count(int((d+12*hour)/(24*hour)), "day", "days")
}

// clockOf uses the maintenance window's own time zone.
func clockOf(t time.Time) string { return t.Format("Mon 15:04 MST") }

func waitsFor(a planner.Await) string {
	switch a.For {
	case planner.AwaitResume:
		return "for `quorate resume`: " + a.Why
	case planner.AwaitApproval:
		return "for `quorate approve " + regions.InLine(a.Place) + "`"
	case planner.AwaitCertificates:
		return "for cert-manager to issue the certificates of " + regions.InLine(a.Place)
	case planner.AwaitWindow:
		if a.Opens.IsZero() {
			return "for the next maintenance window if the run is not finished by " + clockOf(a.Closes)
		}
		return fmt.Sprintf("for the maintenance window at %s (in %s); other runs are blocked until then", clockOf(a.Opens),
			About(time.Duration(a.In)*time.Second))
	}
	return "for " + regions.InLine(string(a.For))
}

func undoLines(u planner.Undo) []string {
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
