package view

import (
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/cmd/internal/explain"
)

// WriteExplanations prints entries of the reference.
func WriteExplanations(w io.Writer, style Style, entries explain.Entries) {
	for i, e := range entries {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintf(w, "%s (%s)\n", style.colourise(ansiBold, e.Name), e.Kind)
		for _, d := range e.Details {
			style.writeWrapped(w, "  "+d.Label+": "+d.Text, 4)
		}
		if len(e.Fields) > 0 {
			style.writeWrapped(w, "  Fields: "+strings.Join(e.Fields, ", "), 4)
		}
		fmt.Fprintln(w, "  Source: "+e.Source)
		if e.Text != "" {
			fmt.Fprintf(w, "\n%s\n", e.Text)
		}
	}
}

// WriteExplanationsJSON prints them as one document.
func WriteExplanationsJSON(w io.Writer, entries explain.Entries) error {
	return writeJSONDocument(w, map[string]any{"format_version": "1.1", "entries": entries})
}
