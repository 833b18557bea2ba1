package session

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/regions"
)

const hintFixOverlays = "fix the profile or base referenced by the topology; run `quorate validate` to list the remaining problems"

// InvalidTopologyError reports a topology that failed validation.
type InvalidTopologyError struct {
	File     string
	Problems regions.Problems
}

// Error lists the validation errors.
func (e InvalidTopologyError) Error() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s is invalid:", e.File)
	for _, p := range e.Problems.Errors() {
		text.WriteString("\n  " + p.String())
	}
	return text.String()
}

// Unwrap returns the problems.
func (e InvalidTopologyError) Unwrap() error { return e.Problems }
