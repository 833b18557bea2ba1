package view

import (
	"fmt"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

// Drills prints the recorded drills, newest first.
func Drills(t Terms, known []regions.DrillRecord) {
	rows := [][]string{{"STARTED (UTC)", "DRILL", "TARGET", "RESULT", "RECOVERY TIME", "OBJECTIVE", "LOST WRITES", "RUN"}}
	for _, d := range known {
		lost := "not checked"
		if d.WritesLost != nil {
			lost = fmt.Sprint(*d.WritesLost)
		}
		rows = append(rows, []string{
			tableTime(d.Began), d.Drill, d.Lost, t.Style.verdict(d.Verdict, d.Verdict), again(d), d.Aim.String(),
			lost, d.Run,
		})
	}
	t.onRecord(struct {
		FormatVersion string                `json:"format_version"`
		Drills        []regions.DrillRecord `json:"drills"`
	}{planner.FormatVersion, append([]regions.DrillRecord{}, known...)}, rows)
}

// onRecord prints the rows, or the document in JSON mode.
func (t Terms) onRecord(all any, rows [][]string) {
	switch {
	case t.JSON:
		_ = document(t.Out, all) // write errors are reported when the command exits
	case len(rows) == 1:
		t.Style.text(t.Out, "No drills recorded.", 0)
	default:
		t.Style.headedTable(t.Out, "  ", rows)
	}
}

func again(d regions.DrillRecord) string {
	switch {
	case d.Never:
		return "not recovered"
	case d.Most == 0:
		return "no downtime observed"
	}
	return AtLeast(d.Least) + " to " + AtMost(d.Most)
}

// DrillTrends prints a summary of the latest drill, and one row for each kind of drill.
func DrillTrends(t Terms, sentence string, trends []drill.Trend) {
	rows := [][]string{{"DRILL", "TARGET", "PASSED", "LATEST (UTC)", "RECOVERY TIME", "EARLIER MEDIAN", "TREND"}}
	for _, trend := range trends {
		before := ""
		if trend.Before != nil {
			before = "up to " + AtMost(*trend.Before)
		}
		latest := trend.Latest
		rows = append(rows, []string{
			trend.Drill, trend.Lost, fmt.Sprintf("%d of %d", trend.Passed, trend.Runs), tableTime(latest.Began),
			again(latest), before, direction(trend),
		})
	}
	if !t.JSON && sentence != "" {
		t.Style.text(t.Out, sentence, 0)
		fmt.Fprintln(t.Out)
	}
	t.onRecord(struct {
		FormatVersion string        `json:"format_version"`
		Sentence      string        `json:"sentence,omitempty"` // the latest drill
		Trends        []drill.Trend `json:"trends"`
	}{planner.FormatVersion, sentence, append([]drill.Trend{}, trends...)}, rows)
}

// direction ignores differences within the precision of the measurement, which is a second or two.
func direction(t drill.Trend) string {
	const same = 2 * time.Second
	switch {
	case t.Before == nil:
		return ""
	case t.Latest.Never || t.Latest.Least > *t.Before+same:
		return "slower"
	case t.Latest.Most < *t.Before-same:
		return "faster"
	}
	return "unchanged"
}
