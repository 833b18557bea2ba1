package view

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/dns/matrix"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// WriteDNSVerifyJSON prints the matrix as one document.
func WriteDNSVerifyJSON(w io.Writer, d matrix.LookupReport) error {
	wrongAnswers := make([]matrix.FailedLookup, 0, len(d.Holes))
	for _, h := range d.Holes {
		if h.Got == nil {
			h.Got = []string{}
		}
		wrongAnswers = append(wrongAnswers, h)
	}
	d.Holes = wrongAnswers
	return writeJSONDocument(w, struct {
		FormatVersion string `json:"format_version"`
		Right         bool   `json:"right"`
		matrix.LookupReport
	}{planner.FormatVersion, d.HasResults() && !d.HasFailures(), d})
}

// WriteDNSVerifyTable prints one row per query location and one column per cluster.
func WriteDNSVerifyTable(w io.Writer, s Style, d matrix.LookupReport) {
	fmt.Fprintf(w, "%s\n", s.colourise(ansiBold, "DNS records of "+d.Deployment+" in "+d.Zone))
	for columns := d.Columns; len(columns) > 0; {
		rows, fit := dnsVerifyRows(s, d, columns)
		fmt.Fprintln(w)
		s.writeIndentedTable(w, rows)
		columns = columns[fit:]
	}
	writeDNSVerifyFailures(w, s, d)
	writeDNSVerifyNotes(w, s, d)
	fmt.Fprintln(w)
	s.writeWrapped(w, dnsVerifySummary(s, d), 0)
}

// dnsVerifyRows returns the rows with as many of the columns as fit, but at least one.
func dnsVerifyRows(s Style, d matrix.LookupReport, columns []string) (rows [][]string, fit int) {
	faint := func(word string) string { return s.colourise(ansiFaint, word) }
	rows = [][]string{append([]string{faint("queried via")}, lists.Map(columns, faint)...)}
	for _, r := range d.Rows {
		cells := []string{r.From}
		for _, column := range columns {
			cells = append(cells, formatDNSVerifyCell(s, r, column))
		}
		rows = append(rows, cells)
	}
	fit = min(len(columns), s.countFittingColumns(2, columnWidths(rows))-1)
	for i, row := range rows {
		rows[i] = row[:fit+1]
	}
	return rows, fit
}

func dnsVerifySummary(s Style, d matrix.LookupReport) string {
	switch {
	case d.HasFailures():
		return s.colourise(ansiRed, describeDNSFailureCounts(len(d.Holes), countFailedVantagePoints(d)))
	case !d.HasResults():
		return "No DNS names were queried."
	case len(d.Unread) > 0:
		return "All queried names resolve correctly. The DNS names of the replicas in " +
			strings.Join(slices.Sorted(maps.Keys(d.Unread)), ", ") + " were not queried."
	}
	return "All names resolve correctly from every location."
}

func describeDNSFailureCounts(answers, locations int) string {
	var parts []string
	if answers > 0 {
		parts = append(parts, texts.CountAs(answers, "incorrect DNS answer", "incorrect DNS answers")+".")
	}
	if locations > 0 {
		parts = append(parts, texts.CountAs(locations, "location", "locations")+" could not be queried.")
	}
	return strings.Join(parts, " ")
}

func formatDNSVerifyCell(s Style, r matrix.Row, column string) string {
	cell, queried := r.Cells[column]
	text := fmt.Sprintf("%d/%d", cell.Correct, cell.Queried)
	switch {
	case !queried:
		return s.colourise(ansiFaint, "-")
	case r.Problem != "":
		return s.colourise(ansiRed, "?")
	case cell.Correct < cell.Queried:
		return s.colourise(ansiRed, text+" !")
	}
	return s.colourise(ansiGreen, text)
}

// maxWrongAnswersShown applies to each location.
const maxWrongAnswersShown = 12

// writeDNSVerifyFailures lists the locations that could not be queried, then the wrong answers by location.
func writeDNSVerifyFailures(w io.Writer, s Style, d matrix.LookupReport) {
	if countFailedVantagePoints(d) > 0 {
		s.writeHeading(w, "Could not be queried")
	}
	for _, r := range d.Rows {
		if r.Problem != "" {
			s.writeWrapped(w, fmt.Sprintf("  %s %s %s", s.colourise(ansiRed, "!"), r.From, r.Problem), 6)
		}
	}
	for _, r := range d.Rows {
		var rows [][]string
		for _, h := range d.Holes {
			if h.From == r.From {
				rows = append(rows, []string{s.colourise(ansiRed, "!") + " " + strings.TrimSuffix(h.Name, "."), describeWrongAnswer(h)})
			}
		}
		if len(rows) == 0 {
			continue
		}
		s.writeHeading(w, "Incorrect answers: "+r.From)
		s.writeWrongAnswers(w, rows[:min(len(rows), maxWrongAnswersShown)])
		if more := len(rows) - maxWrongAnswersShown; more > 0 {
			s.writeWrapped(w, "  "+s.colourise(ansiFaint, fmt.Sprintf("and %d more; --output json shows all", more)), 4)
		}
	}
}

// writeWrongAnswers prints a table, or wrapped lines if the names take most of the width.
func (s Style) writeWrongAnswers(w io.Writer, rows [][]string) {
	if s.Width == 0 || columnWidths(rows)[0] <= s.Width*2/3 {
		s.writeIndentedTable(w, rows)
		return
	}
	for _, row := range rows {
		s.writeWrapped(w, "  "+row[0]+": "+row[1], 6)
	}
}

// describeWrongAnswer shows the actual and expected values, or only the difference for long lists.
func describeWrongAnswer(h matrix.FailedLookup) string {
	switch {
	case h.Why != "":
		return "lookup failed: " + h.Why
	case h.Type == "address" || len(h.Wanted) == 1 && len(h.Got) < 2 || len(h.Got) == 0:
		return "got " + formatDNSAnswer(h.Type, h.Got) + "; expected " + formatDNSAnswer(h.Type, h.Wanted)
	}
	var parts []string
	if missing := lists.Difference(h.Wanted, h.Got); len(missing) > 0 {
		parts = append(parts, "is missing "+abbreviateDNSNames(missing))
	}
	if more := lists.Difference(h.Got, h.Wanted); len(more) > 0 {
		parts = append(parts, "has unexpected "+abbreviateDNSNames(more))
	}
	return h.Type + " " + strings.Join(parts, ", and ")
}

// formatDNSAnswer prints addresses in full, and counts multiple records of other types.
func formatDNSAnswer(kind string, values []string) string {
	switch {
	case len(values) > 0 && kind == "address":
		return strings.Join(values, " ")
	case len(values) > 1:
		return fmt.Sprintf("%d %s records", len(values), kind)
	case len(values) == 1:
		return strings.TrimSuffix(values[0], ".")
	case kind == "address":
		return "no address"
	}
	return "no " + kind + " record"
}

func writeDNSVerifyNotes(w io.Writer, s Style, d matrix.LookupReport) {
	if len(d.Away) > 0 {
		fmt.Fprintln(w)
		s.writeNote(w, "skipped names that currently have no pod: "+abbreviateDNSNames(d.Away))
	}
	for _, cluster := range slices.Sorted(maps.Keys(d.Unread)) {
		fmt.Fprintln(w)
		s.writeNote(w, fmt.Sprintf("cluster %s is unreachable, so its names were not queried: %s", cluster, d.Unread[cluster]))
	}
}

func countFailedVantagePoints(d matrix.LookupReport) int {
	n := 0
	for _, r := range d.Rows {
		if r.Problem != "" {
			n++
		}
	}
	return n
}
