package view

import (
	"encoding/json"
	"fmt"
	"io"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/edit"
)

// TopologyEdit is a proposed change to a topology file.
type TopologyEdit struct {
	File     string        `json:"file"`
	Replicas []edit.Change `json:"replicas"` // the requested counts, including unchanged ones
	Lines    []edit.Line   `json:"lines"`    // the lines that differ
}

// WriteEditText prints the replica counts, followed by the diff of the file.
func WriteEditText(w io.Writer, s Style, e TopologyEdit) {
	w = Verbatim(w)
	fmt.Fprintln(w, s.colourise(ansiBold, "Changes to "+e.File))
	rows := make([][]string, 0, len(e.Replicas))
	for _, c := range e.Replicas {
		name := c.Cluster
		if c.Pool != "" {
			name += "/" + c.Pool
		}
		text := fmt.Sprintf("%d → %d replicas", c.Before, c.After)
		if c.Before == c.After {
			text = fmt.Sprintf("%d replicas (unchanged)", c.After)
		}
		rows = append(rows, []string{name, text})
	}
	Style{}.writeIndentedTable(w, rows)
	if len(e.Lines) > 0 {
		fmt.Fprintln(w)
	}
	for _, l := range e.Lines {
		number := fmt.Sprintf("%5d", l.Number)
		if !l.Added {
			fmt.Fprintf(w, "  %s %s\n", s.colourise(ansiFaint, number), s.colourise(ansiRed, "- "+l.Before))
		}
		fmt.Fprintf(w, "  %s %s\n", s.colourise(ansiFaint, number), s.colourise(ansiGreen, "+ "+l.After))
	}
	fmt.Fprintln(w)
}

// WriteEditJSON prints an edit and the resulting plan as one document.
func WriteEditJSON(w io.Writer, e TopologyEdit, p *planner.Plan) error {
	return writeJSONDocument(w, struct {
		FormatVersion string        `json:"format_version"`
		Edit          TopologyEdit  `json:"edit"`
		Plan          *planner.Plan `json:"plan"`
	}{planner.FormatVersion, e.withNonNilSlices(), WithoutURLPasswords(p)})
}

// WriteEditJSONLine prints an edit as the first JSON line of a run.
func WriteEditJSONLine(w io.Writer, e TopologyEdit) error {
	return json.NewEncoder(w).Encode(struct {
		FormatVersion string       `json:"format_version"`
		Type          string       `json:"type"`
		Edit          TopologyEdit `json:"edit"`
	}{planner.FormatVersion, "edit", e.withNonNilSlices()})
}

// withNonNilSlices avoids null in JSON.
func (e TopologyEdit) withNonNilSlices() TopologyEdit {
	if e.Replicas == nil {
		e.Replicas = []edit.Change{}
	}
	if e.Lines == nil {
		e.Lines = []edit.Line{}
	}
	return e
}
