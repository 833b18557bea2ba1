package main

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// A run replaces the text between these two lines of the Markdown page.
const (
	resultsStartMarker = "<!-- table: written by make bench RECORD=1 -->"
	resultsEndMarker   = "<!-- end of table -->"
)

func recordResults(file string, t resultTable, version string, now time.Time) error {
	return replaceBetweenMarkers(file, resultsStartMarker, resultsEndMarker, func(string) string {
		return "Version " + version + ", " + now.UTC().Format(time.DateOnly) + ". " + t.formatMarkdown()
	})
}

// replaceBetweenMarkers replaces the text between two marker lines with the result of change.
func replaceBetweenMarkers(file, startMarker, endMarker string, change func(string) string) error {
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, rest, hasStart := strings.Cut(string(page), startMarker+"\n")
	part, after, hasEnd := strings.Cut(rest, endMarker+"\n")
	if !hasStart || !hasEnd {
		return fmt.Errorf("%s: cannot find the marker line %q followed by %q", file, startMarker, endMarker)
	}
	text := before + startMarker + "\n\n" + strings.TrimSpace(change(part)) + "\n\n" + endMarker + "\n" + after
	return os.WriteFile(file, []byte(text), 0o644) //nolint:gosec // a page of the documentation
}
