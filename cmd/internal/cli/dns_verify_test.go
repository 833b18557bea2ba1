package cli

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/dns/matrix"
)

// If the image has no DNS lookup tool, the hint must not be to re-run the same command.
func TestDNSVerifyErrorHints(t *testing.T) {
	t.Parallel()
	row := func(problem string) matrix.Row { return matrix.Row{Problem: problem} }
	noTool, refused, wrongAnswer := row("cannot be asked: "+dnsservers.ReasonNoLookupTool), row("cannot be asked: refused"),
		[]matrix.FailedLookup{{Name: "a."}}
	var output strings.Builder
	for _, tt := range []struct {
		name        string
		doc         matrix.LookupReport
		usesRFC2136 bool
	}{
		{"no tool", matrix.LookupReport{Rows: []matrix.Row{row(""), noTool}}, true},
		{"nobody answers", matrix.LookupReport{Rows: []matrix.Row{refused}}, true},
		{"both", matrix.LookupReport{Rows: []matrix.Row{refused, noTool}}, false},
		{"a wrong answer, and no tool", matrix.LookupReport{Rows: []matrix.Row{noTool}, Holes: wrongAnswer}, true},
		{"a wrong answer of our own", matrix.LookupReport{Holes: wrongAnswer}, false},
	} {
		err := verificationError(tt.doc, tt.usesRFC2136)
		fmt.Fprintf(&output, "%s: %v\n  Next: %s\n", tt.name, err, nextStepHint(err))
	}
	golden.Assert(t, output.String(), "errors-not-right.golden")
}
