// Package view formats plans, runs and statuses as text and JSON. It only presents data and never changes a cluster.
//
// Start with WritePlan in plan.go, NewStatus in status.go and ProgressPrinter in progress.go. sanitize.go escapes untrusted text.
package view

import (
	"fmt"
	"io"
	"time"

	"quorate.dev/quorate/cmd/internal/suggest"
)

// Style describes the terminal's capabilities.
type Style struct {
	Colour bool
	// Width is the maximum line width in columns. Zero disables wrapping, for output that is not a terminal.
	Width int
	// ASCII restricts the output to ASCII (RFC 20).
	ASCII bool
	// ShowAll disables the folding of rows that repeat.
	ShowAll bool
	// Suggestions completes the commands in a text that is wrapped, or that a live display shows.
	Suggestions *suggest.Completer
	// SuggestionsIfWrapped becomes Suggestions for a text that is wrapped although there is no terminal.
	SuggestionsIfWrapped *suggest.Completer
}

// SGR codes. The colours come from the terminal's palette, so they follow its theme.
const (
	ansiReset  = "0"
	ansiFaint  = "2"
	ansiBold   = "1"
	ansiRed    = "31"
	ansiGreen  = "32"
	ansiYellow = "33"
)

func (s Style) colourise(code, text string) string {
	if !s.Colour || text == "" {
		return text
	}
	return colourSequence(code) + text + colourSequence(ansiReset)
}

func (s Style) writeHeading(w io.Writer, text string) {
	fmt.Fprintf(w, "\n%s\n", s.colourise(ansiBold, sanitizeLine(text)))
}

// formatTableTime formats a time for a column whose header says "(UTC)".
func formatTableTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") }

func (s Style) symbol(unicode, ascii string) string {
	if s.ASCII {
		return ascii
	}
	return unicode
}
