package startup

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// edit replaces a byte range of a script.
type edit struct {
	from, to uint
	text     string
}

// script rewrites every invocation of the database, and preserves all other bytes.
func (c *Change) script(s Start, script string, known variables, with []string) string {
	// The kubelet unescapes $$ to $, but a shell would parse it as the PID. The replacement preserves the offsets.
	parsed, err := syntax.NewParser().Parse(strings.NewReader(strings.ReplaceAll(script, "$$", "_$")), "")
	if err != nil {
		c.problem("has a startup script that quorate cannot parse as a shell script: %v. Correct or simplify the script", err)
		return script
	}
	var edits []edit
	syntax.Walk(parsed, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.Assign:
			if n.Name != nil && !n.Naked && n.Name.Value != s.Known.Running.ClientAddress &&
				slices.Contains(s.Known.Running.Spread.Variables, n.Name.Value) {
				c.problem("sets %s in its startup script, which would override the value that quorate sets. Move the setting to a flag "+
					"or to the container's env", n.Name.Value)
			}
		case *syntax.CallExpr:
			if words := s.written(script, n, known); starts(s.Known, words) {
				edits = append(edits, c.call(s, script, n, words, with)...)
			}
		}
		return true
	})
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	for _, e := range slices.Backward(edits) {
		script = script[:e.from] + e.text + script[e.to:]
	}
	return script
}

// written returns one string per word of a call. A word is expanded if it yields a single field or starts with a literal flag.
func (s Start) written(script string, call *syntax.CallExpr, known variables) Command {
	out := make(Command, len(call.Args))
	for i, word := range call.Args {
		out[i] = script[word.Pos().Offset():word.End().Offset()]
		fields := s.variables.words(word)
		if len(fields) == 1 || len(fields) > 1 && strings.HasPrefix(strings.TrimLeft(out[i], `"'`), "-") {
			out[i] = known.expand(fields[0])
		}
	}
	return out
}

// call returns the edits in script order. New arguments are appended after the last word.
func (c *Change) call(s Start, script string, call *syntax.CallExpr, words Command, with []string) []edit {
	var edits []edit
	gone, gap := dropped(s, words), " "
	for i := 1; i < len(words); i++ {
		from, word := call.Args[i-1].End().Offset(), call.Args[i]
		between := script[from:word.Pos().Offset()]
		switch {
		case strings.Trim(between, " \t\n\\") != "": // a redirection
			from = word.Pos().Offset()
		case strings.HasPrefix(words[i], "-"):
			gap = between
		}
		switch {
		case gone[i]:
			edits = append(edits, edit{from, word.End().Offset(), ""})
		case unknownWords.MatchString(words[i]) && (!strings.HasPrefix(words[i-1], "-") || strings.Contains(words[i-1], "=")):
			c.Doubts = append(c.Doubts, fmt.Sprintf("quorate cannot check the value of %s in the startup script, because the value is "+
				"set at run time. Check manually that it contains none of these flags: %s", words[i],
				strings.Join(s.Known.Running.Spread.Without, ", ")))
		}
	}
	if end := call.Args[len(words)-1].End().Offset(); len(with) > 0 {
		edits = append(edits, edit{end, end, gap + strings.Join(with, gap)})
	}
	return edits
}

// unknownWords matches a word that starts with an unresolved variable or command substitution.
var unknownWords = regexp.MustCompile(`^"?\$`)
