package view

import (
	"fmt"
	"io"
	"regexp"
	"strings"
)

// helpDescriptionPrefix matches the text before the description of a flag or command.
var helpDescriptionPrefix = regexp.MustCompile(`^ *\S.*?\s{2,}`)

// WriteHelp prints a command's help. On a terminal it wraps lines, except for usage and examples, which users copy.
func WriteHelp(w io.Writer, s Style, text string) {
	if s.Width == 0 {
		_, _ = io.WriteString(w, text)
		return
	}
	intro, lists, found := strings.Cut(text, "\n\nUsage:\n")
	if !found {
		_, _ = io.WriteString(w, text)
		return
	}
	for paragraph := range strings.SplitSeq(intro, "\n\n") {
		if strings.Contains("\n"+paragraph, "\n ") { // a list or an example
			fmt.Fprintln(w, paragraph+"\n")
			continue
		}
		s.writeWrapped(w, strings.ReplaceAll(paragraph, "\n", " "), 0)
		fmt.Fprintln(w)
	}
	heading := "Usage:"
	fmt.Fprintln(w, heading)
	for line := range strings.SplitSeq(strings.TrimSuffix(lists, "\n"), "\n") {
		if line != "" && !strings.HasPrefix(line, " ") {
			heading = line
		}
		if heading == "Usage:" || heading == "Examples:" {
			fmt.Fprintln(w, line)
			continue
		}
		s.writeWrapped(w, line, len(helpDescriptionPrefix.FindString(line)))
	}
}
