// Package view renders plans, runs, statuses and reports, for people and for machines. It makes no decisions: everything that
// it prints was decided before.
package view

import (
	"fmt"
	"io"
	"time"
)

// Style says what the terminal can show.
type Style struct {
	Colour bool
	// Width is the number of columns that a line may take. With 0 lines are not wrapped, for readers that are not terminals.
	Width int
	// ASCII: the terminal shows no other characters (RFC 20).
	ASCII bool
}

// The colours by their meaning. They are from the terminal's own palette, so they follow its light or dark theme.
const (
	plain  = "0"
	faint  = "2"
	bold   = "1"
	red    = "31"
	green  = "32"
	yellow = "33"
)

func (s Style) paint(code, text string) string {
	if !s.Colour || text == "" {
		return text
	}
	return colour(code) + text + colour(plain)
}

func (s Style) heading(w io.Writer, text string) {
	fmt.Fprintf(w, "\n%s\n", s.paint(bold, unbroken(text)))
}

// tableTime formats a time for a column whose header says "(UTC)".
func tableTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") }

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// sign returns a sign, or its replacement for terminals that only show ASCII.
func (s Style) sign(sign, ascii string) string {
	if s.ASCII {
		return ascii
	}
	return sign
}
