package view

import (
	"fmt"
	"io"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbimport"
)

// WriteImports prints the result of `quorate import status`.
func WriteImports(w io.Writer, s Style, report dbimport.Report, asJSON bool) error {
	if asJSON {
		return writeJSONDocument(w, report)
	}
	if len(report.Imports) == 0 {
		fmt.Fprintln(w, "There are no imports.")
	}
	for _, i := range report.Imports {
		s.writeWrapped(w, sanitizeLine(fmt.Sprintf("%s, from %s: %s", i.Database, i.Source, i.State)), 2)
		for _, line := range append(importFigures(i), strings.Split(i.Message, "\n")...) {
			if line != "" {
				s.writeWrapped(w, "  "+sanitizeLine(line), 2)
			}
		}
		if i.Next != "" {
			fmt.Fprintln(w, "  next: "+sanitizeLine(i.Next))
		}
	}
	return nil
}

// WriteImportProgress prints one line for each import that is being waited for.
func WriteImportProgress(w io.Writer, report dbimport.Report) {
	for _, i := range report.Imports {
		if i.IsAdvancing() || i.State == dbimport.Stalled {
			details := strings.Trim(strings.Join(append(importFigures(i), i.Message), "; "), "; ")
			fmt.Fprintln(w, sanitizeLine("waiting for the copy of "+i.Database+": "+details))
		}
	}
}

func importFigures(i dbimport.Import) (out []string) {
	if i.Tables != nil && i.CopiedTables != nil {
		out = append(out, fmt.Sprintf("%d of %d tables copied", *i.CopiedTables, *i.Tables))
	}
	if i.SizeBytes != nil && i.SourceBytes != nil {
		out = append(out, formatBytes(*i.SizeBytes)+" of about "+formatBytes(*i.SourceBytes))
	}
	if i.LagBytes != nil {
		out = append(out, formatBytes(*i.LagBytes)+" behind")
	}
	if i.RetainedBytes != nil {
		out = append(out, "the source retains "+formatBytes(*i.RetainedBytes)+" of its log")
	}
	return out
}

func writeSourceStatements(w io.Writer, s Style, p *planner.Plan) {
	s, w = s.verbatim(w)
	for _, step := range p.Steps {
		if job := step.Payload.Import; job != nil && len(job.Statements) > 0 {
			fmt.Fprintln(w, "\nBesides reading it, the import runs only these statements in the source:")
			for _, statement := range job.Statements {
				s.writeWrapped(w, "  "+sanitizeLine(statement), 4)
			}
		}
	}
}
