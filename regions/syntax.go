package regions

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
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

func (f *findings) syntax(err error, data []byte, file string) {
	e := ExplainYAML(err, data)
	f.errorAt(place{line: e.Line}, "", codeNotYAML, e.Hint, "%s is not valid YAML: %s", name(file), e.Message)
}

// ExplainYAML returns the line of a YAML parser's error, and how to fix it.
func ExplainYAML(err error, data []byte) SyntaxError {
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
	return SyntaxError{Line: line, Message: withoutAlias(message), Hint: syntaxHint(lines[line-1])}
}

// diagnoseSyntax is DiagnoseText for a syntax error. It ignores invisible characters if the parser fails in the same way without them.
func diagnoseSyntax(data []byte, line int) (SyntaxError, bool) {
	if e, found := findUnreadable(data); found {
		return e, true
	}
	if e, found := findFence(data, line); found {
		return e, true
	}
	all := findInvisible(data)
	if len(all) == 0 || fmt.Sprint(CheckYAML(data)) == fmt.Sprint(CheckYAML(withoutInvisible(data))) {
		return SyntaxError{}, false
	}
	if e, found := all.explain(line); found {
		return e, true
	}
	return all.explain(0)
}

// CheckYAML returns the first syntax error in any document of the text, for ExplainYAMLError.
func CheckYAML(text []byte) error {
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

// withoutAlias removes an unknown alias's name from a message: it may be an unquoted password that starts with *.
func withoutAlias(message string) string {
	return regexp.MustCompile(`unknown anchor '.+' referenced`).ReplaceAllString(message,
		"unknown alias: YAML reads a value that starts with * as an alias. Quote the value, or define the anchor (&)")
}

// syntaxHint returns advice for the line on which the parser failed.
func syntaxHint(line string) string {
	indentation := line[:len(line)-len(strings.TrimLeft(line, " \t"))]
	switch {
	case strings.Contains(indentation, "\t"):
		return "this line is indented with a tab: YAML only allows spaces for indentation"
	case !strings.HasPrefix(strings.TrimSpace(line), "#") && placeholder.MatchString(line):
		return "check this line for an unclosed quote or bracket; it also contains the placeholder " +
			shorten(placeholder.FindString(line)) + fillIn
	}
	return "check this line and the lines around it for incorrect indentation, a missing colon, or an unclosed quote"
}
