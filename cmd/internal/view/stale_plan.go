package view

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/planner"
)

// DescribeStalePlan lists the drift that invalidates a saved plan.
func DescribeStalePlan(file string, drift []planner.Drift) string {
	var text strings.Builder
	fmt.Fprintf(&text, "saved plan %s is stale and was not applied; changes since it was saved:", file)
	for _, m := range drift {
		fmt.Fprintf(&text, "\n  %s", m)
	}
	return text.String()
}

// WriteStalePlanJSONLine prints that drift as one line of JSON.
func WriteStalePlanJSONLine(w io.Writer, file string, drift []planner.Drift) error {
	return json.NewEncoder(w).Encode(struct {
		FormatVersion string          `json:"format_version"`
		Type          string          `json:"type"`
		File          string          `json:"file"`
		Moved         []planner.Drift `json:"moved"`
	}{planner.FormatVersion, "stale", file, drift})
}
