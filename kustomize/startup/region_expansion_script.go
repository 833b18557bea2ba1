package startup

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// scriptEdit replaces a byte range of a script.
type scriptEdit struct {
	from, to uint
	text     string
}

// rewriteScript rewrites every invocation of the database, and preserves all other bytes.
func (c *ContainerChange) rewriteScript(s Invocation, script string, vars envVars, newArgs []string) string {
	// The kubelet unescapes $$ to $, but a shell would parse it as the PID. The replacement preserves the offsets.
	parsed, err := syntax.NewParser().Parse(strings.NewReader(strings.ReplaceAll(script, "$$", "_$")), "")
	if err != nil {
		c.addProblem("has a startup script that quorate cannot parse as a shell script: %v. Correct or simplify the script", err)
		return script
	}
	var edits []scriptEdit
	syntax.Walk(parsed, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.Assign:
			if n.Name != nil && !n.Naked && n.Name.Value != s.Known.CommandLine.ClientAddress &&
				slices.Contains(s.Known.CommandLine.Expansion.Variables, n.Name.Value) {
				c.addProblem("sets %s in its startup script, which would override the value that quorate sets. Move the setting to a flag "+
					"or to the container's env", n.Name.Value)
			}
		case *syntax.CallExpr:
			if words := s.expandCallWords(script, n, vars); startsDatabase(s.Known, words) {
				edits = append(edits, c.editsForCall(s, script, n, words, newArgs)...)
			}
		}
		return true
	})
	slices.SortStableFunc(edits, func(a, b scriptEdit) int { return cmp.Compare(a.from, b.from) })
	for _, e := range slices.Backward(edits) {
		script = script[:e.from] + e.text + script[e.to:]
	}
	return script
}

// expandCallWords returns one string per word of a call. A word is expanded if it yields a single field or starts with a literal flag.
func (s Invocation) expandCallWords(script string, call *syntax.CallExpr, vars envVars) Command {
	out := make(Command, len(call.Args))
	for i, word := range call.Args {
		out[i] = script[word.Pos().Offset():word.End().Offset()]
		fields := s.env.expandShellWord(word)
		if len(fields) == 1 || len(fields) > 1 && strings.HasPrefix(strings.TrimLeft(out[i], `"'`), "-") {
			out[i] = vars.expandReferences(fields[0])
		}
	}
	return out
}

// editsForCall returns the edits in script order. New arguments are appended after the last word.
func (c *ContainerChange) editsForCall(s Invocation, script string, call *syntax.CallExpr, words Command, newArgs []string) []scriptEdit {
	var edits []scriptEdit
	removed, gap := markRemovedArgs(s, words), " "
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
		case removed[i]:
			edits = append(edits, scriptEdit{from, word.End().Offset(), ""})
		case unresolvedWordPattern.MatchString(words[i]) && (!strings.HasPrefix(words[i-1], "-") || strings.Contains(words[i-1], "=")):
			c.Doubts = append(c.Doubts, fmt.Sprintf("quorate cannot check the value of %s in the startup script, because the value is "+
				"set at run time. Check manually that it contains none of these flags: %s", words[i],
				strings.Join(s.Known.CommandLine.Expansion.RemoveFlags, ", ")))
		}
	}
	if end := call.Args[len(words)-1].End().Offset(); len(newArgs) > 0 {
		edits = append(edits, scriptEdit{end, end, gap + strings.Join(newArgs, gap)})
	}
	return edits
}

// unresolvedWordPattern matches a word that starts with an unresolved variable or command substitution.
var unresolvedWordPattern = regexp.MustCompile(`^"?\$`)
