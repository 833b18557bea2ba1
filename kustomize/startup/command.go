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

// containerCommands returns a container's command line or, if that runs a script, the script's commands. The returned variables include the
// script's assignments.
func containerCommands(container corev1.Container, vars envVars) ([]Command, envVars) {
	words := vars.expandedArgv(container)
	if i := shellScriptIndex(words); i >= 0 {
		return scriptCommands(words[i], vars)
	}
	return []Command{words}, vars
}

// expandedArgv returns a container's command and args as the kubelet expands them.
func (v envVars) expandedArgv(container corev1.Container) Command {
	var words Command
	for _, word := range slices.Concat(container.Command, container.Args) {
		words = append(words, v.expandReferences(word))
	}
	return words
}

// shellScriptIndex returns the index of the script passed to a shell, or -1.
func shellScriptIndex(words Command) int {
	for i := range words {
		if i > 0 && shellCommandFlagPattern.MatchString(words[i-1]) && invokesShell(words[:i]) {
			return i
		}
	}
	return -1
}

// shellCommandFlagPattern matches -c among a shell's options, such as -ecx.
var shellCommandFlagPattern = regexp.MustCompile(`^-[a-z]*c[a-z]*$`)

// invokesShell reports whether any word is a shell. Some image entrypoints call it "shell".
func invokesShell(words Command) bool {
	for _, word := range words {
		switch path.Base(word) {
		case "sh", "bash", "ash", "dash", "busybox", "shell":
			return true
		}
	}
	return false
}

// scriptCommands returns the commands in a shell script, including those inside conditions and loops.
func scriptCommands(script string, vars envVars) ([]Command, envVars) {
	parsed, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return []Command{strings.Fields(script)}, vars // enough to detect the database, but not its host names
	}
	vars = vars.withScriptAssignments(parsed)
	var out []Command
	syntax.Walk(parsed, func(node syntax.Node) bool {
		if call, ok := node.(*syntax.CallExpr); ok && len(call.Args) > 0 {
			var words Command
			for _, word := range call.Args {
				words = append(words, vars.expandShellWord(word)...)
			}
			out = append(out, words)
		}
		return true
	})
	return out, vars
}

// FlagValue returns the last value of any of the flags, given as flag=value or as the next word.
func (c Command) FlagValue(flags []string) (value string, found bool) {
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

// IsFlagEnabled reports whether a Boolean flag is true. The last occurrence wins.
func (c Command) IsFlagEnabled(flag string) bool {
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

// envVars are a container's environment variables by name, plus the output of hostname and hostname -f.
type envVars map[string]string

// envReferencePattern matches a Kubernetes $(VAR) reference or the escape $$.
var envReferencePattern = regexp.MustCompile(`\$\$|\$\([-._A-Za-z][-._A-Za-z0-9]*\)`)

// expandReferences leaves unknown references unchanged, like the kubelet.
func (v envVars) expandReferences(text string) string {
	return envReferencePattern.ReplaceAllStringFunc(text, func(found string) string {
		if found == "$$" {
			return "$"
		}
		if value, ok := v[found[2:len(found)-1]]; ok {
			return value
		}
		return found
	})
}

// expandShellWord expands a word like a shell. Substring expansions such as ${HOSTNAME##*-} are left unchanged, because the values contain
// placeholders.
func (v envVars) expandShellWord(word *syntax.Word) []string {
	plain := true
	syntax.Walk(word, func(node syntax.Node) bool {
		p, ok := node.(*syntax.ParamExp)
		plain = plain && (!ok || p.Exp == nil && p.Slice == nil && p.Repl == nil && p.Index == nil && !p.Length && !p.Excl)
		return true
	})
	if plain {
		if fields, err := expand.Fields(v.shellExpandConfig(), word); err == nil {
			return fields
		}
	}
	return []string{formatAsSingleWord(word)}
}

func formatAsSingleWord(node syntax.Node) string {
	var text strings.Builder
	if err := syntax.NewPrinter().Print(&text, node); err != nil {
		return "$()"
	}
	return strings.Join(strings.Fields(text.String()), "_")
}

// shellExpandConfig returns an expansion config that uses these variables and runs no commands.
func (v envVars) shellExpandConfig() *expand.Config {
	return &expand.Config{
		Env: expand.FuncEnviron(func(name string) string {
			if value, ok := v[name]; ok || name == "IFS" {
				return value
			}
			return "${" + name + "}"
		}),
		CmdSubst: func(out io.Writer, command *syntax.CmdSubst) error {
			_, err := io.WriteString(out, v.substituteCommand(command))
			return err
		},
	}
}

// substituteCommand returns the output of a known command substitution, and keeps an unknown one as a single word.
func (v envVars) substituteCommand(command *syntax.CmdSubst) string {
	var text strings.Builder
	for _, statement := range command.Stmts {
		text.WriteString(formatAsSingleWord(statement))
	}
	key := "$(" + text.String() + ")"
	if value, ok := v[key]; ok {
		return value
	}
	return key
}

// withScriptAssignments adds the variables that a script sets. A variable that is set twice is treated as unknown.
func (v envVars) withScriptAssignments(script *syntax.File) envVars {
	out, seen := maps.Clone(v), map[string]bool{}
	syntax.Walk(script, func(node syntax.Node) bool {
		a, ok := node.(*syntax.Assign)
		if !ok || a.Name == nil || a.Value == nil {
			return true
		}
		value := strings.Join(out.expandShellWord(a.Value), " ")
		if seen[a.Name.Value] {
			value = "${" + a.Name.Value + "}"
		}
		out[a.Name.Value], seen[a.Name.Value] = value, true
		return true
	})
	return out
}
