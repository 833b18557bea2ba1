package view

import (
	"bytes"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner/preflight"
)

// At 80 columns nothing is too wide, a long message continues in its own column, and a hint for several clusters is printed once.
func TestPreflightFitsTheTerminal(t *testing.T) {
	t.Parallel()
	long := "no TCP connection to euw1 at 10.3.0.5:26257: dial tcp 10.3.0.5:26257: i/o timeout after three attempts"
	findings := []preflight.Finding{
		{
			Cluster: "use1", Check: "storage-class", Level: preflight.Warning, Message: "fast does not allow expansion",
			Hint: "use another class",
		},
		{
			Cluster: "usw1", Check: "storage-class", Level: preflight.Warning, Message: "fast does not allow expansion",
			Hint: "use another class",
		},
		{
			Cluster: "usw1", Check: "network", Level: preflight.Failed, Message: long,
			Hint: "let pods of usw1 reach pods of euw1 at that port: routes, firewalls, network policies",
		},
		{Check: "clocks", Level: preflight.OK, Message: "in sync"},
	}
	var out bytes.Buffer
	WritePreflight(&out, Style{Width: 80}, findings)
	text := out.String()
	for line := range strings.Lines(text) {
		if len(strings.TrimSuffix(line, "\n")) > 80 {
			t.Errorf("%d columns: %q", len(line)-1, line)
		}
	}
	golden.Assert(t, text, "preflight-80-columns.golden")
	if style := (Style{Colour: true}); strings.Count(renderPreflightText(t, style, findings), long+"\n") != 1 {
		t.Error("a message is wrapped although no width is set")
	}
}

func renderPreflightText(t *testing.T, style Style, findings []preflight.Finding) string {
	t.Helper()
	var out bytes.Buffer
	WritePreflight(&out, style, findings)
	return out.String()
}
