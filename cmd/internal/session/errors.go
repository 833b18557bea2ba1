package session

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/regions"
)

const mendOverlays = "fix the profile or base referenced by the topology; run `quorate validate` to list the remaining problems"

// InvalidTopology reports a topology that failed validation.
type InvalidTopology struct {
	File     string
	Problems regions.Problems
}

// Error lists the validation errors.
func (e InvalidTopology) Error() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s is invalid:", e.File)
	for _, p := range e.Problems.Errors() {
		text.WriteString("\n  " + p.String())
	}
	return text.String()
}

// Unwrap returns the problems.
func (e InvalidTopology) Unwrap() error { return e.Problems }
