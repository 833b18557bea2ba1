package view

import (
	"fmt"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

// WriteDrillHistory prints the recorded drills, newest first.
func WriteDrillHistory(t OutputOptions, records []regions.DrillRecord, restores ...regions.RestoreDrillRecord) {
	rows := [][]string{{"STARTED (UTC)", "DRILL", "TARGET", "RESULT", "RECOVERY TIME", "OBJECTIVE", "LOST WRITES", "RUN"}}
	for _, d := range records {
		lost := "not checked"
		if d.WritesLost != nil {
			lost = fmt.Sprint(*d.WritesLost)
		}
		rows = append(rows, []string{
			formatTableTime(d.Began), d.Drill, d.Lost, t.Style.paintVerdict(d.Verdict, d.Verdict), describeRecoveryTime(d),
			d.Objective.String(),
			lost, d.Run,
		})
	}
	t.writeDrillTable(struct {
		FormatVersion string                       `json:"format_version"`
		Drills        []regions.DrillRecord        `json:"drills"`
		RestoreDrills []regions.RestoreDrillRecord `json:"restore_drills,omitempty"`
	}{planner.FormatVersion, append([]regions.DrillRecord{}, records...), restores}, rows, restores)
}

// writeDrillTable prints the rows and the restore drills, or the document in JSON mode.
func (t OutputOptions) writeDrillTable(jsonDocument any, rows [][]string, restores []regions.RestoreDrillRecord) {
	defer t.writeRestoreDrills(restores)
	switch {
	case t.JSON:
		_ = writeJSONDocument(t.Out, jsonDocument) // write errors are reported when the command exits
	case len(rows) == 1 && len(restores) > 0:
		t.Style.writeWrapped(t.Out, "No failure drills recorded.", 0)
	case len(rows) == 1:
		t.Style.writeWrapped(t.Out, "No drills recorded.", 0)
	default:
		t.Style.writeTableWithHeader(t.Out, "  ", rows)
	}
}

func describeRecoveryTime(d regions.DrillRecord) string {
	switch {
	case d.Never:
		return "not recovered"
	case d.Most == 0:
		return "no downtime observed"
	}
	return FormatLowerBound(d.Least) + " to " + FormatUpperBound(d.Most)
}

// WriteDrillTrends prints a summary of the latest drill, one row for each kind of drill, and the latest restore drill.
func WriteDrillTrends(t OutputOptions, sentence string, trends []drill.Trend, restores ...regions.RestoreDrillRecord) {
	restores = restores[:min(1, len(restores))]
	rows := [][]string{{"DRILL", "TARGET", "PASSED", "LATEST (UTC)", "RECOVERY TIME", "EARLIER MEDIAN", "TREND"}}
	for _, trend := range trends {
		before := ""
		if trend.Before != nil {
			before = "up to " + FormatUpperBound(*trend.Before)
		}
		latest := trend.Latest
		rows = append(rows, []string{
			trend.Drill, trend.Lost, fmt.Sprintf("%d of %d", trend.Passed, trend.Runs), formatTableTime(latest.Began),
			describeRecoveryTime(latest), before, describeTrend(trend),
		})
	}
	if !t.JSON && sentence != "" {
		t.Style.writeWrapped(t.Out, sentence, 0)
		fmt.Fprintln(t.Out)
	}
	t.writeDrillTable(struct {
		FormatVersion string                       `json:"format_version"`
		Sentence      string                       `json:"sentence,omitempty"` // the latest drill
		Trends        []drill.Trend                `json:"trends"`
		RestoreDrills []regions.RestoreDrillRecord `json:"restore_drills,omitempty"`
	}{planner.FormatVersion, sentence, append([]drill.Trend{}, trends...), restores}, rows, restores)
}

// describeTrend ignores differences within the precision of the measurement, which is a second or two.
func describeTrend(t drill.Trend) string {
	const tolerance = 2 * time.Second
	switch {
	case t.Before == nil:
		return ""
	case t.Latest.Never || t.Latest.Least > *t.Before+tolerance:
		return "slower"
	case t.Latest.Most < *t.Before-tolerance:
		return "faster"
	}
	return "unchanged"
}
