// Command problemsgen generates the reference page of topology validation problems: problemsgen OUT.md.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"strings"

	"quorate.dev/quorate/regions/load"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: problemsgen OUT.md")
	}
	if err := os.WriteFile(args[0], []byte(renderProblemsPage()), 0o644); err != nil {
		return fmt.Errorf("write the problems: %w", err)
	}
	return nil
}

const pageHeader = `# Validation problems

This page lists the problems that ` + "`quorate validate`" +
	` reports, by code. Codes are stable, so scripts can match on them, including in
` + "`quorate validate --output json`" + `. An error makes the topology invalid (exit code 10); a warning does not; a note is informational,
such as a computed default. Each problem is reported with its line number, its field path and a suggested fix.

| Code | Severity | Meaning |
|---|---|---|
`

// renderProblemsPage lists the problems in the order of [load.ProblemCodes].
func renderProblemsPage() string {
	var out strings.Builder
	out.WriteString(pageHeader)
	for _, c := range load.ProblemCodes() {
		fmt.Fprintf(&out, "| `%s` | %s | %s |\n", c.Code, c.Severity, strings.ReplaceAll(c.Meaning, "|", `\|`))
	}
	return out.String()
}
