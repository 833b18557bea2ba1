package main

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// A run replaces the text between these two lines of the Markdown page.
const (
	tableBegins = "<!-- table: written by make bench RECORD=1 -->"
	tableEnds   = "<!-- end of table -->"
)

func record(file string, t table, version string, now time.Time) error {
	return rewrite(file, tableBegins, tableEnds, func(string) string {
		return "Version " + version + ", " + now.UTC().Format(time.DateOnly) + ". " + t.text()
	})
}

// rewrite replaces the text between two marker lines with the result of change.
func rewrite(file, begins, ends string, change func(string) string) error {
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, rest, begun := strings.Cut(string(page), begins+"\n")
	part, after, ended := strings.Cut(rest, ends+"\n")
	if !begun || !ended {
		return fmt.Errorf("%s: cannot find the marker line %q followed by %q", file, begins, ends)
	}
	text := before + begins + "\n\n" + strings.TrimSpace(change(part)) + "\n\n" + ends + "\n" + after
	return os.WriteFile(file, []byte(text), 0o644) //nolint:gosec // a page of the documentation
}
