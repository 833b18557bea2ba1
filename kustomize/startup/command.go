package startup

import (
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// Command is the argv of one command in a container, with variables expanded. A variable that is only known at run time keeps its dollar
// sign.
type Command []string

// commandsOf returns a container's command line or, if that runs a script, the script's commands. The returned variables include the
// script's assignments.
func commandsOf(container corev1.Container, known variables) ([]Command, variables) {
	words := known.line(container)
	if i := scriptAt(words); i >= 0 {
		return commandsIn(words[i], known)
	}
	return []Command{words}, known
}

// line returns a container's command and args as the kubelet expands them.
func (v variables) line(container corev1.Container) Command {
	var words Command
	for _, word := range slices.Concat(container.Command, container.Args) {
		words = append(words, v.expand(word))
	}
	return words
}

// scriptAt returns the index of the script passed to a shell, or -1.
func scriptAt(words Command) int {
	for i := range words {
		if i > 0 && scriptFollows.MatchString(words[i-1]) && isShell(words[:i]) {
			return i
		}
	}
	return -1
}

// scriptFollows matches -c among a shell's options, such as -ecx.
var scriptFollows = regexp.MustCompile(`^-[a-z]*c[a-z]*$`)

// isShell reports whether any word is a shell. Some image entrypoints call it "shell".
func isShell(words Command) bool {
	for _, word := range words {
		switch path.Base(word) {
		case "sh", "bash", "ash", "dash", "busybox", "shell":
			return true
		}
	}
	return false
}

// commandsIn returns the commands in a shell script, including those inside conditions and loops.
func commandsIn(script string, known variables) ([]Command, variables) {
	parsed, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return []Command{strings.Fields(script)}, known // enough to detect the database, but not its host names
	}
	known = known.assigned(parsed)
	var out []Command
	syntax.Walk(parsed, func(node syntax.Node) bool {
		if call, ok := node.(*syntax.CallExpr); ok && len(call.Args) > 0 {
			var words Command
			for _, word := range call.Args {
				words = append(words, known.words(word)...)
			}
			out = append(out, words)
		}
		return true
	})
	return out, known
}

// Value returns the last value of any of the flags, given as flag=value or as the next word.
func (c Command) Value(flags []string) (value string, found bool) {
	for i, word := range c {
		for _, flag := range flags {
			if rest, ok := strings.CutPrefix(word, flag+"="); ok {
				value, found = rest, true
			} else if word == flag && i+1 < len(c) {
				value, found = c[i+1], true
			}
		}
	}
	return value, found
}

// On reports whether a Boolean flag is true. The last occurrence wins.
func (c Command) On(flag string) bool {
	on := false
	for _, word := range c {
		if rest, ok := strings.CutPrefix(word, flag+"="); ok {
			on, _ = strconv.ParseBool(rest)
		} else if word == flag {
			on = true
		}
	}
	return on
}

// variables are a container's environment variables by name, plus the output of hostname and hostname -f.
type variables map[string]string

// reference matches a Kubernetes $(VAR) reference or the escape $$.
var reference = regexp.MustCompile(`\$\$|\$\([-._A-Za-z][-._A-Za-z0-9]*\)`)

// expand leaves unknown references unchanged, like the kubelet.
func (v variables) expand(text string) string {
	return reference.ReplaceAllStringFunc(text, func(found string) string {
		if found == "$$" {
			return "$"
		}
		if value, ok := v[found[2:len(found)-1]]; ok {
			return value
		}
		return found
	})
}

// words expands a word like a shell. Substring expansions such as ${HOSTNAME##*-} are left unchanged, because the values contain
// placeholders.
func (v variables) words(word *syntax.Word) []string {
	plain := true
	syntax.Walk(word, func(node syntax.Node) bool {
		p, ok := node.(*syntax.ParamExp)
		plain = plain && (!ok || p.Exp == nil && p.Slice == nil && p.Repl == nil && p.Index == nil && !p.Length && !p.Excl)
		return true
	})
	if plain {
		if fields, err := expand.Fields(v.shell(), word); err == nil {
			return fields
		}
	}
	return []string{printed(word)}
}

func printed(node syntax.Node) string {
	var text strings.Builder
	if err := syntax.NewPrinter().Print(&text, node); err != nil {
		return "$()"
	}
	return strings.Join(strings.Fields(text.String()), "_")
}

// shell returns an expansion config that uses these variables and runs no commands.
func (v variables) shell() *expand.Config {
	return &expand.Config{
		Env: expand.FuncEnviron(func(name string) string {
			if value, ok := v[name]; ok || name == "IFS" {
				return value
			}
			return "${" + name + "}"
		}),
		CmdSubst: func(out io.Writer, command *syntax.CmdSubst) error {
			_, err := io.WriteString(out, v.output(command))
			return err
		},
	}
}

// output returns the output of a known command substitution, and keeps an unknown one as a single word.
func (v variables) output(command *syntax.CmdSubst) string {
	var text strings.Builder
	for _, statement := range command.Stmts {
		text.WriteString(printed(statement))
	}
	whole := "$(" + text.String() + ")"
	if value, ok := v[whole]; ok {
		return value
	}
	return whole
}

// assigned adds the variables that a script sets. A variable that is set twice is treated as unknown.
func (v variables) assigned(script *syntax.File) variables {
	out, seen := maps.Clone(v), map[string]bool{}
	syntax.Walk(script, func(node syntax.Node) bool {
		a, ok := node.(*syntax.Assign)
		if !ok || a.Name == nil || a.Value == nil {
			return true
		}
		value := strings.Join(out.words(a.Value), " ")
		if seen[a.Name.Value] {
			value = "${" + a.Name.Value + "}"
		}
		out[a.Name.Value], seen[a.Name.Value] = value, true
		return true
	})
	return out
}
