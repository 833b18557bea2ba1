package view

import (
	"strings"
	"testing"
)

// Example commands are not wrapped, and no word is lost.
func TestHelpWrapsToTerminalWidth(t *testing.T) {
	t.Parallel()
	command := "  quorate init --name bank --dns-zone bank.db.example.com --image cockroachdb/cockroach:v25.4.1"
	text := "init asks the cluster of each kubeconfig context about its regions, zones, storage classes and version.\n" +
		"Then it writes a first topology.\n\nUsage:\n  quorate init [flags]\n\nExamples:\n" + command + "\n\nFlags:\n" +
		"      --also-read directory   a directory outside of the topology's git work tree in which files that it names may lie\n"
	var out strings.Builder
	WriteHelp(&out, Style{Width: 80}, text)
	for line := range strings.Lines(out.String()) {
		if len(strings.TrimSuffix(line, "\n")) > 80 && line != command+"\n" {
			t.Errorf("wider than 80 columns: %s", line)
		}
	}
	if got, want := strings.Fields(out.String()), strings.Fields(text); strings.Join(got, " ") != strings.Join(want, " ") {
		t.Errorf("wrapping changed the words:\n%s", out.String())
	}
	var plain strings.Builder
	if WriteHelp(&plain, Style{}, text); plain.String() != text {
		t.Error("help written to a file was rewrapped")
	}
}
