package view

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/dns/matrix"
	"quorate.dev/quorate/planner"
)

// MatrixJSON prints the matrix as one document.
func MatrixJSON(w io.Writer, d matrix.Document) error {
	holes := make([]matrix.Hole, 0, len(d.Holes))
	for _, h := range d.Holes {
		if h.Got == nil {
			h.Got = []string{}
		}
		holes = append(holes, h)
	}
	d.Holes = holes
	return document(w, struct {
		FormatVersion string `json:"format_version"`
		Right         bool   `json:"right"`
		matrix.Document
	}{planner.FormatVersion, d.Asked() && !d.Wrong(), d})
}

// Matrix prints one row per query location and one column per cluster.
func Matrix(w io.Writer, s Style, d matrix.Document) {
	fmt.Fprintf(w, "%s\n", s.paint(bold, "DNS records of "+d.Deployment+" in "+d.Zone))
	for columns := d.Columns; len(columns) > 0; {
		rows, fit := matrixRows(s, d, columns)
		fmt.Fprintln(w)
		s.table(w, rows)
		columns = columns[fit:]
	}
	matrixHoles(w, s, d)
	matrixNotes(w, s, d)
	fmt.Fprintln(w)
	s.text(w, matrixLast(s, d), 0)
}

// matrixRows returns the rows with as many of the columns as fit, but at least one.
func matrixRows(s Style, d matrix.Document, columns []string) (rows [][]string, fit int) {
	rows = [][]string{append([]string{s.paint(faint, "queried via")}, faintAll(s, columns)...)}
	for _, r := range d.Rows {
		cells := []string{r.From}
		for _, column := range columns {
			cells = append(cells, cellText(s, r, column))
		}
		rows = append(rows, cells)
	}
	fit = min(len(columns), s.beside(2, columnWidths(rows))-1)
	for i, row := range rows {
		rows[i] = row[:fit+1]
	}
	return rows, fit
}

func matrixLast(s Style, d matrix.Document) string {
	switch {
	case d.Wrong():
		return s.paint(red, wrongInAll(len(d.Holes), dead(d)))
	case !d.Asked():
		return "No DNS names were queried."
	case len(d.Unread) > 0:
		return "All queried names resolve correctly. The DNS names of the replicas in " +
			strings.Join(slices.Sorted(maps.Keys(d.Unread)), ", ") + " were not queried."
	}
	return "All names resolve correctly from every location."
}

func wrongInAll(answers, places int) string {
	var parts []string
	if answers > 0 {
		parts = append(parts, count(answers, "incorrect DNS answer", "incorrect DNS answers")+".")
	}
	if places > 0 {
		parts = append(parts, count(places, "location", "locations")+" could not be queried.")
	}
	return strings.Join(parts, " ")
}

func faintAll(s Style, words []string) []string {
	var out []string
	for _, word := range words {
		out = append(out, s.paint(faint, word))
	}
	return out
}

func cellText(s Style, r matrix.Row, column string) string {
	cell, asked := r.Cells[column]
	text := fmt.Sprintf("%d/%d", cell.Right, cell.Asked)
	switch {
	case !asked:
		return s.paint(faint, "-")
	case r.Problem != "":
		return s.paint(red, "?")
	case cell.Right < cell.Asked:
		return s.paint(red, text+" !")
	}
	return s.paint(green, text)
}

// shownHoles applies to each location.
const shownHoles = 12

// matrixHoles lists the locations that could not be queried, then the wrong answers by location.
func matrixHoles(w io.Writer, s Style, d matrix.Document) {
	if dead(d) > 0 {
		s.heading(w, "Could not be queried")
	}
	for _, r := range d.Rows {
		if r.Problem != "" {
			s.text(w, fmt.Sprintf("  %s %s %s", s.paint(red, "!"), r.From, r.Problem), 6)
		}
	}
	for _, r := range d.Rows {
		var rows [][]string
		for _, h := range d.Holes {
			if h.From == r.From {
				rows = append(rows, []string{s.paint(red, "!") + " " + strings.TrimSuffix(h.Name, "."), holeText(h)})
			}
		}
		if len(rows) == 0 {
			continue
		}
		s.heading(w, "Incorrect answers: "+r.From)
		s.holes(w, rows[:min(len(rows), shownHoles)])
		if more := len(rows) - shownHoles; more > 0 {
			s.text(w, "  "+s.paint(faint, fmt.Sprintf("and %d more; --output json shows all", more)), 4)
		}
	}
}

// holes prints a table, or wrapped lines if the names take most of the width.
func (s Style) holes(w io.Writer, rows [][]string) {
	if s.Width == 0 || columnWidths(rows)[0] <= s.Width*2/3 {
		s.table(w, rows)
		return
	}
	for _, row := range rows {
		s.text(w, "  "+row[0]+": "+row[1], 6)
	}
}

// holeText shows the actual and expected values, or only the difference for long lists.
func holeText(h matrix.Hole) string {
	switch {
	case h.Why != "":
		return "lookup failed: " + h.Why
	case h.Type == "address" || len(h.Wanted) == 1 && len(h.Got) < 2 || len(h.Got) == 0:
		return "got " + listed(h.Type, h.Got) + "; expected " + listed(h.Type, h.Wanted)
	}
	var parts []string
	if lacks := without(h.Wanted, h.Got); len(lacks) > 0 {
		parts = append(parts, "is missing "+some(lacks))
	}
	if more := without(h.Got, h.Wanted); len(more) > 0 {
		parts = append(parts, "has unexpected "+some(more))
	}
	return h.Type + " " + strings.Join(parts, ", and ")
}

// listed prints addresses in full, and counts multiple records of other types.
func listed(kind string, values []string) string {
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

// without returns the values of a that are not in b.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(value string) bool { return slices.Contains(b, value) })
}

func matrixNotes(w io.Writer, s Style, d matrix.Document) {
	if len(d.Away) > 0 {
		fmt.Fprintln(w)
		s.note(w, "skipped names that currently have no pod: "+some(d.Away))
	}
	for _, cluster := range slices.Sorted(maps.Keys(d.Unread)) {
		fmt.Fprintln(w)
		s.note(w, fmt.Sprintf("cluster %s is unreachable, so its names were not queried: %s", cluster, d.Unread[cluster]))
	}
}

func dead(d matrix.Document) int {
	n := 0
	for _, r := range d.Rows {
		if r.Problem != "" {
			n++
		}
	}
	return n
}
