package regions

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
)

// Severity distinguishes errors, which make a topology invalid, from warnings and informational notes.
type Severity string

// The severities of a Problem.
const (
	SeverityError   Severity = "error"
	SeverityWarning Severity = "warning"
	SeverityNote    Severity = "note"
)

// Problem is one validation finding, with its location and a hint.
type Problem struct {
	Severity Severity `json:"severity"`
	Code     string   `json:"code"`           // stable, such as duplicate-cluster
	Path     string   `json:"path,omitempty"` // such as spec.regions[1].clusters[0].name
	Line     int      `json:"line,omitempty"` // 1-based; 0 if the problem has no line
	Message  string   `json:"message"`
	Hint     string   `json:"hint,omitempty"`
	// File is the profile.yaml to which Path and Line refer. It is empty for the topology file.
	File string `json:"file,omitempty"`
}

// String returns the location, code, message and hint on one line.
func (p Problem) String() string {
	s := p.Code + ": " + p.Message
	if p.Path != "" && !strings.HasPrefix(p.Message, p.Path+" ") && !strings.HasPrefix(p.Message, p.Path+":") {
		s = p.Path + ": " + s
	}
	if p.File != "" {
		s = fmt.Sprintf("%s:%d: %s", p.File, p.Line, s)
	} else if p.Line > 0 {
		s = fmt.Sprintf("line %d: %s", p.Line, s)
	}
	if p.Hint != "" {
		s = strings.TrimSuffix(s, ".") + ". Hint: " + p.Hint
	}
	return texts.SafeLine(s)
}

// Problems is a list of problems in file order.
type Problems []Problem

// Errors returns the problems that make a topology invalid.
func (ps Problems) Errors() Problems { return ps.withSeverity(SeverityError) }

// Warnings returns the problems with SeverityWarning.
func (ps Problems) Warnings() Problems { return ps.withSeverity(SeverityWarning) }

// Notes returns the informational problems, such as a defaulted survival goal.
func (ps Problems) Notes() Problems { return ps.withSeverity(SeverityNote) }

func (ps Problems) withSeverity(s Severity) Problems {
	var out Problems
	for _, p := range ps {
		if p.Severity == s {
			out = append(out, p)
		}
	}
	return out
}

// Error lists one problem per line.
func (ps Problems) Error() string {
	return strings.Join(lists.Map(ps, Problem.String), "\n")
}
