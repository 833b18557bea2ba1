package cli

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/dns/matrix"
)

// If the image has no DNS lookup tool, the hint must not be to re-run the same command.
func TestNotRight(t *testing.T) {
	t.Parallel()
	row := func(problem string) matrix.Row { return matrix.Row{Problem: problem} }
	bare, dead, hole := row("cannot be asked: "+nameservers.NoLookupTool), row("cannot be asked: refused"), []matrix.Hole{{Name: "a."}}
	var said strings.Builder
	for _, tt := range []struct {
		name    string
		doc     matrix.Document
		updated bool
	}{
		{"no tool", matrix.Document{Rows: []matrix.Row{row(""), bare}}, true},
		{"nobody answers", matrix.Document{Rows: []matrix.Row{dead}}, true},
		{"both", matrix.Document{Rows: []matrix.Row{dead, bare}}, false},
		{"a wrong answer, and no tool", matrix.Document{Rows: []matrix.Row{bare}, Holes: hole}, true},
		{"a wrong answer of our own", matrix.Document{Holes: hole}, false},
	} {
		err := notRight(tt.doc, tt.updated)
		fmt.Fprintf(&said, "%s: %v\n  Next: %s\n", tt.name, err, nextStep(err))
	}
	golden.Assert(t, said.String(), "errors-not-right.golden")
}
