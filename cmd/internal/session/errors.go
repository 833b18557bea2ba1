package session

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/regions"
)

// mendOverlays is what to do about overlays that cannot be made or built.
const mendOverlays = "fix the profile or base referenced by the topology; run `quorate validate` to list the remaining problems"

// InvalidTopology is a topology with errors.
type InvalidTopology struct {
	File     string
	Problems regions.Problems
}

// Error says what is wrong.
func (e InvalidTopology) Error() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s is invalid:", e.File)
	for _, p := range e.Problems.Errors() {
		text.WriteString("\n  " + p.String())
	}
	return text.String()
}

// Unwrap gives the cause.
func (e InvalidTopology) Unwrap() error { return e.Problems }
