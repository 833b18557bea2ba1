package load

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// SyntaxError is a YAML parse error, reworded for the file's author.
type SyntaxError struct {
	Line    int // 1-based
	Message string
	Hint    string // how to fix it
}

func (f *problemCollector) reportSyntaxError(err error, data []byte, file string) {
	e := ExplainYAMLError(err, data)
	f.errorAt(sourcePosition{line: e.Line}, "", codeNotYAML, e.Hint, "%s is not valid YAML: %s", displayFileName(file), e.Message)
}

// ExplainYAMLError returns the line of a YAML parser's error, and how to fix it.
func ExplainYAMLError(err error, data []byte) SyntaxError {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	line := 1
	if m := regexp.MustCompile(`^line (\d+): (.*)$`).FindStringSubmatch(message); m != nil {
		line, _ = strconv.Atoi(m[1]) // the pattern guarantees digits; an overflow is clamped below
		message = m[2]
		// The library counts the lines of its scanner from 1, but those of its parser from 0.
		if strings.HasPrefix(message, "did not find expected") {
			line++
		}
	} else if m := regexp.MustCompile(`^unknown anchor '(.+)' referenced`).FindStringSubmatch(message); m != nil {
		before, _, _ := bytes.Cut(data, []byte("*"+m[1]))
		line = 1 + bytes.Count(before, []byte("\n"))
	}
	lines := strings.Split(string(data), "\n")
	line = min(max(1, line), len(lines))
	if e, found := diagnoseSyntax(data, line); found {
		return e
	}
	if at := findLeadingAsterisk(lines, line); at > 0 {
		return SyntaxError{Line: at, Message: "YAML reads a value that starts with * as an alias", Hint: "enclose the value in quotes"}
	}
	if at := findUnquotedValue(lines, line); at > 0 {
		return SyntaxError{Line: at, Message: redactAliasName(message), Hint: quoteValueHint}
	}
	for i := max(0, line-2); i < line; i++ { // the parser may report the next line
		m := leadingIndicatorPattern.FindStringSubmatch(lines[i])
		if m != nil && !placeholderPattern.MatchString(lines[i]) && CheckYAMLSyntax([]byte(strings.TrimSpace(lines[i]))) != nil {
			return SyntaxError{Line: i + 1, Message: redactAliasName(message), Hint: quoteIndicatorHint(m[1])}
		}
	}
	return SyntaxError{Line: line, Message: redactAliasName(message), Hint: syntaxHint(lines[line-1])}
}

const quoteValueHint = "enclose the whole value in single quotes, doubling any single quote inside it, such as '\"$user\", public'"

// beforeValuePattern matches a line up to the start of a value, also in a flow sequence.
const beforeValuePattern = `^(?:[^#"']|"[^"]*"|'[^']*')*(?:[:-] +|[\[,] *)`

// leadingIndicatorPattern captures the first character of a value if it cannot start a plain scalar (YAML 1.2.2, section 5.3).
var leadingIndicatorPattern = regexp.MustCompile(beforeValuePattern + "([@%`!|>])")

func quoteIndicatorHint(indicator string) string {
	return "enclose a value that starts with " + indicator + " in quotes"
}

// leadingAsteriskPattern matches a value such as *.example.com. A real alias has a name without a dot.
var leadingAsteriskPattern = regexp.MustCompile(beforeValuePattern + `\*(?:[\w-]*\.|[^\w-]|$)`)

// findLeadingAsterisk returns the line of such a value, or 0. The parser may report the next line.
func findLeadingAsterisk(lines []string, reported int) int {
	from := max(0, reported-2)
	if at := slices.IndexFunc(lines[from:reported], leadingAsteriskPattern.MatchString); at >= 0 {
		return from + at + 1
	}
	return 0
}

// plainEntryPattern splits a key or a list item from its value.
var plainEntryPattern = regexp.MustCompile(`^( *(?:[\w.-]+:|-) +)(\S.*?)\s*$`)

// findUnquotedValue returns the first line from the parser's on whose value is valid only in quotes, or 0. The parser may report the start
// of the enclosing mapping. An unclosed quote or bracket and a template expression have other causes.
func findUnquotedValue(lines []string, from int) int {
	for i := max(0, from-2); i < len(lines); i++ {
		m := plainEntryPattern.FindStringSubmatch(lines[i])
		if m == nil || CheckYAMLSyntax([]byte(m[1]+m[2])) == nil {
			continue
		}
		isOpen := func(opening, closing string) bool {
			return strings.HasPrefix(m[2], opening) && !strings.Contains(m[2][1:], closing)
		}
		if isOpen(`"`, `"`) || isOpen("'", "'") || isOpen("[", "]") || strings.HasPrefix(m[2], "{") || strings.Contains(m[2], "{{") ||
			!isInDatabaseField(lines[:i], m[1]) {
			return 0
		}
		return i + 1
	}
	return 0
}

// isInDatabaseField reports whether an entry that follows some lines is a parameter, an authentication rule or a repository option.
func isInDatabaseField(before []string, entry string) bool {
	depth := func(line string) int { return len(line) - len(strings.TrimLeft(line, " -")) }
	for _, line := range slices.Backward(before) {
		if text := strings.TrimSpace(line); text != "" && text[0] != '#' && depth(line) < depth(entry) {
			key, _, _ := strings.Cut(text, ":")
			return key == "parameters" || key == "clientAuthentication" || key == "repository"
		}
	}
	return false
}

// diagnoseSyntax is DiagnoseText for a syntax error. It ignores invisible characters if the parser fails in the same way without them.
func diagnoseSyntax(data []byte, line int) (SyntaxError, bool) {
	if e, found := findIllegalCharacter(data); found {
		return e, true
	}
	if e, found := findMarkdownFence(data, line); found {
		return e, true
	}
	all := findInvisibleCharacters(data)
	if len(all) == 0 || fmt.Sprint(CheckYAMLSyntax(data)) == fmt.Sprint(CheckYAMLSyntax(stripInvisible(data))) {
		return SyntaxError{}, false
	}
	if e, found := all.explainFailure(line); found {
		return e, true
	}
	return all.explainFailure(0)
}

// CheckYAMLSyntax returns the first syntax error in any document of the text, for ExplainYAMLError.
func CheckYAMLSyntax(text []byte) error {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		switch err := decoder.Decode(new(yaml.Node)); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
	}
}

// redactAliasName removes an unknown alias's name from a message: it may be an unquoted password that starts with *.
func redactAliasName(message string) string {
	return regexp.MustCompile(`unknown anchor '.+' referenced`).ReplaceAllString(message,
		"unknown alias: YAML reads a value that starts with * as an alias. Quote the value, or define the anchor (&)")
}

// syntaxHint returns advice for the line on which the parser failed.
func syntaxHint(line string) string {
	indentation := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
	switch {
	case strings.Contains(indentation, "\t"):
		return "this line is indented with a tab: YAML only allows spaces for indentation"
	case !strings.HasPrefix(strings.TrimSpace(line), "#") && placeholderPattern.MatchString(line):
		return "check this line for an unclosed quote or bracket; it also contains the placeholder " +
			truncateForMessage(placeholderPattern.FindString(line)) + preprocessHint
	}
	return "check this line and the lines around it for incorrect indentation, a missing colon, or an unclosed quote"
}
