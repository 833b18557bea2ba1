package view

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/planner"
)

// Stale lists the drift that invalidates a saved plan.
func Stale(file string, moved []planner.Moved) string {
	var text strings.Builder
	fmt.Fprintf(&text, "saved plan %s is stale and was not applied; changes since it was saved:", file)
	for _, m := range moved {
		fmt.Fprintf(&text, "\n  %s", m)
	}
	return text.String()
}

// StaleLine prints that drift as one line of JSON.
func StaleLine(w io.Writer, file string, moved []planner.Moved) error {
	return json.NewEncoder(w).Encode(struct {
		FormatVersion string          `json:"format_version"`
		Type          string          `json:"type"`
		File          string          `json:"file"`
		Moved         []planner.Moved `json:"moved"`
	}{planner.FormatVersion, "stale", file, moved})
}
