package view

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// leastText is the width below which wrapping is left to the terminal.
const leastText = 16

const columnGap = "  "

// table writes aligned columns, indented by two spaces. Columns that do not fit go below their row, one per line.
func (s Style) table(w io.Writer, rows [][]string) { s.writeTable(w, "  ", rows) }

// headedTable writes a table whose first row is its header. A cell that does not fit beside the others is labelled with its header.
func (s Style) headedTable(w io.Writer, indent string, rows [][]string) {
	header := rows[0]
	for i := s.beside(len(indent), columnWidths(rows)); i < len(header); i++ {
		for _, row := range rows[1:] {
			if row[i] != "" {
				row[i] = s.paint(faint, strings.ToLower(header[i])+":") + " " + row[i]
			}
		}
		header[i] = ""
	}
	s.writeTable(w, indent, rows)
}

// plainTable writes aligned columns without wrapping or indentation, for zone files and the like.
func plainTable(w io.Writer, rows [][]string) { Style{}.writeTable(w, "", rows) }

func (s Style) writeTable(w io.Writer, indent string, rows [][]string) {
	widths := columnWidths(rows)
	beside := s.beside(len(indent), widths)
	below := len(indent) + 2
	if len(widths) > 1 && beside > 1 {
		below = len(indent) + widths[0] + len(columnGap)
	}
	for _, row := range rows {
		var line strings.Builder
		line.WriteString(indent)
		for i, cell := range row[:min(beside, len(row))] {
			line.WriteString(cell)
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-width(cell)) + columnGap)
			}
		}
		s.text(w, strings.TrimRight(line.String(), " "), below)
		for _, cell := range row[min(beside, len(row)):] {
			if cell != "" {
				s.text(w, strings.Repeat(" ", below)+cell, below)
			}
		}
	}
}

// joined moves the third cell next to the second in each row that has room, so that one long cell does not push the whole column below.
func (s Style) joined(rows [][]string) [][]string {
	widths := columnWidths(rows)
	if s.Width == 0 || len(widths) < 3 || s.beside(len("  "), widths) > 2 {
		return rows
	}
	room := s.Width - len("  ") - widths[0] - 2*len(columnGap) - widths[2]
	column := 0
	for _, row := range rows {
		if n := width(row[1]); row[2] != "" && n <= room {
			column = max(column, n)
		}
	}
	out := make([][]string, len(rows))
	for i, row := range rows {
		out[i] = row
		if n := width(row[1]); row[2] != "" && n <= column {
			out[i] = slices.Clone(row)
			out[i][1], out[i][2] = row[1]+strings.Repeat(" ", column-n)+columnGap+row[2], ""
		}
	}
	return out
}

func width(text string) int { return ansi.StringWidth(unbroken(text)) }

func columnWidths(rows [][]string) []int {
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], width(cell))
		}
	}
	return widths
}

// beside returns how many columns fit on one line, but at least two.
func (s Style) beside(indent int, widths []int) int {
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

func (s Style) note(w io.Writer, text string) {
	s.text(w, s.paint(yellow, "note:")+" "+text, len("note: "))
}

// text sanitizes a line and wraps it between words, with a hanging indent.
func (s Style) text(w io.Writer, line string, hang int) {
	line = unbroken(line)
	if s.Width == 0 || s.Width-hang < leastText || width(line) <= s.Width {
		fmt.Fprintln(w, line)
		return
	}
	lead := len(line) - len(strings.TrimLeft(line, " "))
	now, used := line[:lead], false
	for word := range strings.SplitSeq(line[lead:], " ") {
		if used && width(now)+1+width(word) > s.Width {
			fmt.Fprintln(w, strings.TrimRight(now, " "))
			now, used = strings.Repeat(" ", hang), false
		}
		switch {
		case used:
			now += " " + word
		case word != "": // drop the spaces at a line break
			now, used = now+word, true
		}
	}
	fmt.Fprintln(w, strings.TrimRight(now, " "))
}

// Lines wraps each line of a text, and indents its continuation by two more columns.
func Lines(w io.Writer, s Style, text string) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		s.text(w, line, len(line)-len(strings.TrimLeft(line, " "))+2)
	}
}
