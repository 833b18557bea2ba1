package view

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"

	"quorate.dev/quorate/cmd/internal/profiletest"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// WriteProfileTestPreview describes a test before it runs. commands are those that need the user's approval.
func WriteProfileTestPreview(w io.Writer, style Style, r profiletest.Report, commands []profiles.NamedCommand) {
	style.writeWrapped(w, fmt.Sprintf("Test profile %s with a scratch copy of deployment %s, in a new namespace of cluster %s. The "+
		"namespace and its PVs are deleted afterwards.", r.Profile, r.Deployment, r.Cluster), 0)
	for _, note := range r.Notes {
		style.writeNote(w, note)
	}
	if len(commands) > 0 {
		style.writeHeading(w, "Commands that may run in the scratch pods")
	}
	for _, command := range commands {
		fmt.Fprintf(Verbatim(w), "  %s:\n    %s\n", command.Path, indentUntrusted(profiles.DescribeCommand(quoteArguments(command.Argv))))
	}
}

// indentUntrusted escapes a text and indents its continuation lines. Unlike sanitizeLine, it never truncates.
func indentUntrusted(text string) string {
	return strings.ReplaceAll(texts.SafeText(text), "\n", "\n    ")
}

// quoteArguments makes the boundaries between arguments, and any invisible characters, visible.
func quoteArguments(argv []string) []string {
	quoted := make([]string, len(argv))
	for i, argument := range argv {
		switch quoted[i] = argument; {
		case strings.ContainsFunc(argument, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }):
			quoted[i] = strconv.Quote(argument)
		case argument == "" || strings.ContainsAny(argument, " \n'\""):
			quoted[i] = planner.ShellQuote(argument)
		}
	}
	return quoted
}

// WriteProfileTestProgress prints one line for a check that has run.
func WriteProfileTestProgress(w io.Writer, style Style, r profiletest.Result) {
	if r.Verdict == profiletest.Pass || r.Verdict == profiletest.Fail {
		style.writeWrapped(w, fmt.Sprintf("%s %s (%.0fs)", style.profileTestVerdict(r.Verdict), r.Check, r.DurationSeconds), 2)
	}
}

// WriteProfileTestJSON prints the report as one document.
func WriteProfileTestJSON(w io.Writer, r profiletest.Report) error { return writeJSONDocument(w, r) }

// WriteProfileTestReport prints the refusals, or the table of results followed by each failed command and its output.
func WriteProfileTestReport(w io.Writer, style Style, r profiletest.Report) {
	for _, refusal := range r.Refusals {
		style.writeWrapped(w, fmt.Sprintf("%s %s [%s]", style.colourise(ansiRed, "refused:"), refusal.Message, refusal.Code), 2)
		style.writeWrapped(w, "  hint: "+refusal.Hint, 4)
	}
	if len(r.Checks) == 0 {
		return
	}
	rows := [][]string{{"CHECK", "RESULT", "DETAILS"}}
	for _, c := range r.Checks {
		if c.Verdict == profiletest.Fail {
			c.Message = "see below"
		}
		rows = append(rows, []string{c.Check, style.profileTestVerdict(c.Verdict), c.Message})
	}
	fmt.Fprintln(w)
	style.writeTable(w, "", rows)
	for _, c := range r.Checks {
		if c.Verdict == profiletest.Fail {
			style.writeFailedCheck(w, c)
		}
	}
	fmt.Fprintln(w)
	if len(r.NotExercised) > 0 && r.Passed {
		style.writeWrapped(w, "Not exercised: "+strings.Join(r.NotExercised, ", "), 2)
	}
	style.writeWrapped(w, fmt.Sprintf("Profile %s: %d passed, %d failed, %d skipped, %d not declared.", r.Profile,
		r.Count(profiletest.Pass), r.Count(profiletest.Fail), r.Count(profiletest.Skipped), r.Count(profiletest.NotDeclared)), 2)
}

func (s Style) writeFailedCheck(w io.Writer, c profiletest.Result) {
	s.writeHeading(w, c.Check+" failed")
	for line := range strings.Lines(c.Message) {
		s.writeWrapped(w, "  "+strings.TrimRight(line, "\n"), 4)
	}
	s, w = s.verbatim(w)
	for _, pod := range c.Pods {
		WriteWrappedLines(w, s, strings.Join(pod.Lines(), "\n"))
	}
	e := c.Command
	if e == nil {
		return
	}
	fmt.Fprintf(w, "  %s in %s:\n    $ %s\n", e.Key, e.Replica, indentUntrusted(e.Command))
	for _, stream := range [][2]string{{"error", e.Error}, {"stdout", e.Stdout}, {"stderr", e.Stderr}} {
		if strings.TrimSpace(stream[1]) != "" {
			fmt.Fprintf(w, "  %s:\n    %s\n", stream[0], indentUntrusted(strings.TrimSpace(stream[1])))
		}
	}
	if e.Error == "" {
		fmt.Fprintf(w, "  exit code: %d\n", e.ExitCode)
	}
}

func (s Style) profileTestVerdict(v profiletest.Verdict) string {
	switch v {
	case profiletest.Pass:
		return s.colourise(ansiGreen, "pass")
	case profiletest.Fail:
		return s.colourise(ansiRed, "FAIL")
	case profiletest.Skipped:
		return s.colourise(ansiYellow, "skipped")
	default:
		return s.colourise(ansiFaint, "not declared")
	}
}
