package view

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// minWrapWidth is the width below which wrapping is left to the terminal.
const minWrapWidth = 16

const columnGap = "  "

// writeIndentedTable writes aligned columns, indented by two spaces. Columns that do not fit go below their row, one per line.
func (s Style) writeIndentedTable(w io.Writer, rows [][]string) { s.writeTable(w, "  ", rows) }

// writeTableWithHeader writes a table whose first row is its header. A cell that does not fit beside the others is labelled with its
// header.
func (s Style) writeTableWithHeader(w io.Writer, indent string, rows [][]string) {
	header := rows[0]
	for i := s.countFittingColumns(len(indent), columnWidths(rows)); i < len(header); i++ {
		for _, row := range rows[1:] {
			if row[i] != "" {
				row[i] = s.colourise(ansiFaint, strings.ToLower(header[i])+":") + " " + row[i]
			}
		}
		header[i] = ""
	}
	s.writeTable(w, indent, rows)
}

// writePlainTable writes aligned columns without wrapping or indentation, for zone files and the like.
func writePlainTable(w io.Writer, rows [][]string) { Style{}.writeTable(w, "", rows) }

func (s Style) writeTable(w io.Writer, indent string, rows [][]string) {
	widths := columnWidths(rows)
	fitting := s.countFittingColumns(len(indent), widths)
	below := len(indent) + 2
	if len(widths) > 1 && fitting > 1 {
		below = len(indent) + widths[0] + len(columnGap)
	}
	for _, row := range rows {
		var line strings.Builder
		line.WriteString(indent)
		for i, cell := range row[:min(fitting, len(row))] {
			line.WriteString(cell)
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-displayWidth(cell)) + columnGap)
			}
		}
		s.writeWrapped(w, strings.TrimRight(line.String(), " "), below)
		for _, cell := range row[min(fitting, len(row)):] {
			if cell != "" {
				s.writeWrapped(w, strings.Repeat(" ", below)+cell, below)
			}
		}
	}
}

// inlineThirdColumn moves the third cell next to the second in each row that has room, so that one long cell does not push the whole
// column below.
func (s Style) inlineThirdColumn(rows [][]string) [][]string {
	widths := columnWidths(rows)
	if s.Width == 0 || len(widths) < 3 || s.countFittingColumns(len("  "), widths) > 2 {
		return rows
	}
	room := s.Width - len("  ") - widths[0] - 2*len(columnGap) - widths[2]
	column := 0
	for _, row := range rows {
		if n := displayWidth(row[1]); row[2] != "" && n <= room {
			column = max(column, n)
		}
	}
	out := make([][]string, len(rows))
	for i, row := range rows {
		out[i] = row
		if n := displayWidth(row[1]); row[2] != "" && n <= column {
			out[i] = slices.Clone(row)
			out[i][1], out[i][2] = row[1]+strings.Repeat(" ", column-n)+columnGap+row[2], ""
		}
	}
	return out
}

func displayWidth(text string) int { return ansi.StringWidth(sanitizeLine(text)) }

func columnWidths(rows [][]string) []int {
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], displayWidth(cell))
		}
	}
	return widths
}

// countFittingColumns returns how many columns fit on one line, but at least two.
func (s Style) countFittingColumns(indent int, widths []int) int {
	if s.Width == 0 {
		return len(widths)
	}
	used := indent
	for i, width := range widths {
		used += width
		if used > s.Width && i > 1 {
			return i
		}
		used += len(columnGap)
	}
	return len(widths)
}

func (s Style) writeNote(w io.Writer, text string) {
	s.writeWrapped(w, s.colourise(ansiYellow, "note:")+" "+text, len("note: "))
}

// writeWrapped sanitizes a line and wraps it between words, with a hanging indent.
func (s Style) writeWrapped(w io.Writer, line string, hangingIndent int) {
	line = s.Suggestions.Complete(sanitizeLine(line))
	if s.Suggestions != nil {
		w = Verbatim(w) // a part of the line no longer shows which text is quoted
	}
	if s.Width == 0 || s.Width-hangingIndent < minWrapWidth || displayWidth(line) <= s.Width {
		fmt.Fprintln(w, line)
		return
	}
	lead := len(line) - len(strings.TrimLeft(line, " "))
	current, used := line[:lead], false
	for _, word := range s.Suggestions.Words(line)[lead:] {
		if used && displayWidth(current)+1+displayWidth(word) > s.Width {
			fmt.Fprintln(w, strings.TrimRight(current, " "))
			current, used = strings.Repeat(" ", hangingIndent), false
		}
		switch {
		case used:
			current += " " + word
		case word != "": // drop the spaces at a line break
			current, used = current+word, true
		}
	}
	fmt.Fprintln(w, strings.TrimRight(current, " "))
}

// WriteWrappedLines wraps each line of a text, and indents its continuation by two more columns.
func WriteWrappedLines(w io.Writer, s Style, text string) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		s.writeWrapped(w, line, len(line)-len(strings.TrimLeft(line, " "))+2)
	}
}
