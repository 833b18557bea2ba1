// Package shellscript analyses argument vectors and the shell scripts that they run. It executes nothing.
package shellscript

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"quorate.dev/quorate/internal/lists"
)

// IsShell reports whether a program is a POSIX shell.
func IsShell(program string) bool {
	return slices.Contains([]string{"sh", "bash", "ash", "dash", "ksh", "zsh"}, path.Base(program))
}

// wrapperArgumentPattern matches an option, a variable assignment or a duration.
var wrapperArgumentPattern = regexp.MustCompile(`^(-|\w+=|[\d.]+[smh]?$)`)

// WithoutWrappers removes the leading programs that only start another one, such as `env A=b` or `timeout 5`.
func WithoutWrappers(argv []string) []string {
	for len(argv) > 1 {
		switch path.Base(argv[0]) {
		case "gosu", "su-exec":
			argv = argv[2:]
		case "exec", "env", "timeout", "nice", "nohup", "tini", "dumb-init", "busybox":
			for argv = argv[1:]; len(argv) > 0 && wrapperArgumentPattern.MatchString(argv[0]); {
				argv = argv[1:]
			}
		default:
			return argv
		}
	}
	return argv
}

// Call is a shell's command line.
type Call struct {
	// Inline is true for -c. The first operand is then a script, and otherwise a file.
	Inline   bool
	Operands []string
	// ExitsOnError is true for -e.
	ExitsOnError bool
}

var optionPattern = regexp.MustCompile(`^([-+][A-Za-z]+|--[-a-z]*)$`)

// ParseCall parses the arguments of a shell.
func ParseCall(args []string) Call {
	var call Call
	for ; len(args) > 0 && optionPattern.MatchString(args[0]); args = args[1:] {
		if option := args[0]; !strings.HasPrefix(option, "--") {
			call.Inline = call.Inline || strings.Contains(option, "c")
			call.ExitsOnError = call.ExitsOnError || option[0] == '-' && strings.Contains(option, "e")
			if strings.ContainsAny(option, "oO") && len(args) > 1 { // as in -o pipefail
				args = args[1:]
			}
		}
	}
	call.Operands = args
	return call
}

// Inline returns the script of `sh -c SCRIPT`, or false for any other command.
func Inline(argv []string) (string, bool) {
	if at := slices.IndexFunc(argv, IsShell); at >= 0 {
		if call := ParseCall(argv[at+1:]); call.Inline && len(call.Operands) > 0 {
			return call.Operands[0], true
		}
	}
	return "", false
}

// Script is what a shell script runs and reads.
type Script struct {
	// Commands are its simple commands, wherever they appear. Quotes are removed, and each expansion is replaced by a dollar sign.
	Commands [][]string
	// Parameters are the names of the variables and positional parameters that it expands.
	Parameters []string
	// Substitutions are the commands in $(…) that consist of one word, unless the script defines them.
	Substitutions []string
}

// maxNesting limits the brackets in a script, because the parser is recursive.
const maxNesting = 20_000

func parseTree(script string) (*syntax.File, error) {
	if strings.Count(script, "(")+strings.Count(script, "{") > maxNesting {
		return &syntax.File{}, nil
	}
	return syntax.NewParser().Parse(strings.NewReader(script), "")
}

// Parse parses a script as bash would. After a syntax error, the result is empty.
func Parse(script string) (Script, error) {
	var s Script
	tree, err := parseTree(script)
	if err != nil {
		return s, err
	}
	var functions []string
	syntax.Walk(tree, func(node syntax.Node) bool {
		if f, ok := node.(*syntax.FuncDecl); ok && f.Name != nil {
			functions = append(functions, f.Name.Value)
		}
		s.addNode(node)
		return true
	})
	s.Substitutions = lists.Difference(s.Substitutions, functions)
	return s, nil
}

func (s *Script) addNode(node syntax.Node) {
	switch n := node.(type) {
	case *syntax.CallExpr:
		if len(n.Args) > 0 {
			s.Commands = append(s.Commands, lists.Map(n.Args, func(w *syntax.Word) string { return literalText(w.Parts) }))
		}
	case *syntax.ParamExp:
		if n.Param != nil {
			s.Parameters = append(s.Parameters, n.Param.Value)
		}
	case *syntax.WordIter:
		if !n.InPos.IsValid() { // `for x; do` iterates over the arguments
			s.Parameters = append(s.Parameters, "@")
		}
	case *syntax.CmdSubst:
		for _, statement := range n.Stmts {
			if call, ok := statement.Cmd.(*syntax.CallExpr); ok && len(call.Args) == 1 {
				s.Substitutions = append(s.Substitutions, call.Args[0].Lit())
			}
		}
	}
}

func literalText(parts []syntax.WordPart) string {
	var text strings.Builder
	for _, part := range parts {
		switch p := part.(type) {
		case *syntax.Lit:
			text.WriteString(p.Value)
		case *syntax.SglQuoted:
			text.WriteString(p.Value)
		case *syntax.DblQuoted:
			text.WriteString(literalText(p.Parts))
		default:
			text.WriteString("$")
		}
	}
	return text.String()
}

// IsUnterminated reports whether an error of Parse means that a quote or a block is not closed, which no shell accepts.
func IsUnterminated(err error) bool {
	return syntax.IsIncomplete(err) && !strings.Contains(err.Error(), "here-document") // shells end that at the end of the script
}

// HasStrayCarriageReturn reports whether a shell would read a carriage return as part of a command. One in quotes, a comment or a
// here-document may be intended.
func HasStrayCarriageReturn(script string) bool {
	if !strings.Contains(script, "\r") {
		return false
	}
	const marker = "\ue000" // unlike a shell, the parser skips carriage returns
	tree, err := parseTree(strings.ReplaceAll(script, "\r", marker))
	if err != nil || strings.HasPrefix(script, "#") && !strings.Contains(script, "\n") {
		return true
	}
	found, hereDocuments := false, map[syntax.Node]bool{}
	syntax.Walk(tree, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.DblQuoted:
			return false
		case *syntax.Redirect:
			hereDocuments[n.Hdoc] = true
		case *syntax.Lit:
			found = found || strings.Contains(n.Value, marker)
		}
		return !hereDocuments[node]
	})
	return found
}
