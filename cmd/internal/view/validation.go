package view

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const hanging = 4

// Validation prints a topology's problems and the verdict. guaranteed is set if the manifests guarantee less than the survival goal.
func Validation(w io.Writer, s Style, file string, t *regions.Topology, problems regions.Problems, guaranteed *planner.Guarantee) {
	Problems(w, s, file, problems)
	if n := len(problems.Errors()); n > 0 {
		fmt.Fprintf(w, "%s: invalid, %s\n", file, count(n, "error", "errors"))
		return
	}
	s.text(w, fmt.Sprintf("%s: valid; %s", file, promiseLine(t, guaranteed)), hanging)
}

// Problems prints each problem as file:line: severity, followed by its hint.
func Problems(w io.Writer, s Style, file string, problems regions.Problems) {
	for _, p := range problems {
		place := file
		if p.Line > 0 {
			place = fmt.Sprintf("%s:%d", file, p.Line)
		}
		line := fmt.Sprintf("%s: %s: %s", place, severity(s, p.Severity), regions.OneLine(p.Message))
		if p.Path != "" {
			line += " " + s.paint(faint, "("+regions.OneLine(p.Path)+")")
		}
		s.text(w, line+" "+s.paint(faint, "["+p.Code+"]"), hanging)
		if p.Hint != "" {
			s.text(w, strings.Repeat(" ", hanging)+regions.OneLine(p.Hint), hanging)
		}
	}
}

func severity(s Style, severity regions.Severity) string {
	switch severity {
	case regions.SeverityError:
		return s.paint(red, string(severity))
	case regions.SeverityWarning:
		return s.paint(yellow, string(severity))
	case regions.SeverityNote:
		return s.paint(faint, string(severity))
	}
	return string(severity)
}

// promiseLine states both survival goals, even if they are defaults.
func promiseLine(t *regions.Topology, guaranteed *planner.Guarantee) string {
	replicas, clusters := len(t.Replicas()), len(t.OrderedClusters())
	steady, updating := survivalClaims(t.Spec.Survive.Failure, t.Spec.Survive.WhileUpdating, guaranteed)
	return fmt.Sprintf("%s in %s. In steady state %s %s; during a rollout it %s", count(replicas, "replica", "replicas"),
		count(clusters, "cluster", "clusters"), t.Metadata.Name, steady, updating)
}

// ValidationJSON prints the problems as one document.
func ValidationJSON(w io.Writer, problems regions.Problems) error {
	if problems == nil {
		problems = regions.Problems{}
	}
	doc := struct {
		FormatVersion string           `json:"format_version"`
		Valid         bool             `json:"valid"`
		Problems      regions.Problems `json:"problems"`
	}{planner.FormatVersion, len(problems.Errors()) == 0, problems}
	return document(w, doc)
}

func document(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}
