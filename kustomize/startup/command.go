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

// Command is one command of a container as a list of words, with variables replaced by their values. A variable that only a
// running pod knows stays as it was written, with its dollar sign.
type Command []string

// commandsOf returns the commands that a container runs: its command line, or the commands of a script in it. It also returns the
// variables with those that the script sets.
func commandsOf(container corev1.Container, known variables) ([]Command, variables) {
	words := known.line(container)
	if i := scriptAt(words); i >= 0 {
		return commandsIn(words[i], known)
	}
	return []Command{words}, known
}

// line returns the command and the arguments of a container as the kubelet passes them on.
func (v variables) line(container corev1.Container) Command {
	var words Command
	for _, word := range slices.Concat(container.Command, container.Args) {
		words = append(words, v.expand(word))
	}
	return words
}

// scriptAt returns which word is a script for a shell, or -1.
func scriptAt(words Command) int {
	for i := range words {
		if i > 0 && scriptFollows.MatchString(words[i-1]) && isShell(words[:i]) {
			return i
		}
	}
	return -1
}

// scriptFollows matches -c among the options of a shell, such as -ecx.
var scriptFollows = regexp.MustCompile(`^-[a-z]*c[a-z]*$`)

// isShell reports whether one of the words starts a shell. The entry points of some images call it "shell".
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
		return []Command{strings.Fields(script)}, known // this shows what it starts, but not with which names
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

// Value returns the value of the last of the given flags, whether it follows = or is the next word.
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

// On reports whether a flag without a value is set, and not turned off again.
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

// variables are the variables of a container by name. They also include the output of the commands hostname and hostname -f.
type variables map[string]string

// reference matches a variable in a command line, in the syntax of Kubernetes. $$( is not a reference.
var reference = regexp.MustCompile(`\$\$|\$\([-._A-Za-z][-._A-Za-z0-9]*\)`)

// expand replaces references like the kubelet, which leaves unknown ones as they are.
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

// words returns what a shell makes of one of its words. A word that uses only a part of a variable, such as ${HOSTNAME##*-},
// stays as it is: the variables here contain placeholders, which have no such parts.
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

// printed returns a part of a script as one word.
func printed(node syntax.Node) string {
	var text strings.Builder
	if err := syntax.NewPrinter().Print(&text, node); err != nil {
		return "$()"
	}
	return strings.Join(strings.Fields(text.String()), "_")
}

// shell returns the settings of a shell with these variables that runs no commands.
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

// output returns what a command prints. An unknown command is kept as a single word.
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

// assigned adds the variables that a script itself sets. If it sets one twice, nothing is known about it.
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
