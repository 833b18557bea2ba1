package edit

import (
	"strings"

	"quorate.dev/quorate/internal/texts"
)

// Line is a line that differs between two versions of a file.
type Line struct {
	Number int    `json:"line"` // 1-based, in the new version
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
	// Added is set if the old version has no such line.
	Added bool `json:"added,omitempty"`
}

// Diff returns the lines that Apply changed or added. It assumes that no lines were removed.
func Diff(before, after []byte) []Line {
	old, edited := splitLines(before), splitLines(after)
	var out []Line
	i := 0
	for j, line := range edited {
		switch {
		case i < len(old) && old[i] == line:
			i++
		case i >= len(old), len(edited)-j > len(old)-i && isReplicasLine(line) && !isReplicasLine(old[i]):
			out = append(out, Line{Number: j + 1, After: line, Added: true})
		default:
			out = append(out, Line{Number: j + 1, Before: old[i], After: line})
			i++
		}
	}
	return out
}

func isReplicasLine(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), "replicas:") }

func splitLines(data []byte) []string {
	lines := strings.Split(strings.ReplaceAll(string(texts.Decode(data)), "\r\n", "\n"), "\n")
	if lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	return lines
}
