package database

import (
	"io"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// findStartInShellScript returns the expanded words of the command that starts CockroachDB. It returns nil if the script has no such
// command or cannot be parsed.
func findStartInShellScript(script string, pod *corev1.Pod, env map[string]string) []string {
	parsed, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return nil
	}
	config := &expand.Config{
		Env: expand.FuncEnviron(func(name string) string { return env[name] }),
		CmdSubst: func(out io.Writer, command *syntax.CmdSubst) error {
			return simulateCommandSubstitution(out, command, pod)
		},
	}
	var start []string
	syntax.Walk(parsed, func(node syntax.Node) bool {
		if call, ok := node.(*syntax.CallExpr); ok && start == nil {
			if words := expandShellWords(config, call.Args); startSubcommandIndex(words) >= 0 {
				start = words
			}
		}
		return start == nil
	})
	return start
}

// expandShellWords omits the words that only a running shell could expand.
func expandShellWords(config *expand.Config, words []*syntax.Word) []string {
	var out []string
	for _, word := range words {
		if fields, err := expand.Fields(config, word); err == nil {
			out = append(out, fields...)
		}
	}
	return out
}

// simulateCommandSubstitution writes the output of `hostname` or `hostname -f`, which CockroachDB manifests use. Other commands are not
// run and print nothing.
func simulateCommandSubstitution(out io.Writer, command *syntax.CmdSubst, pod *corev1.Pod) error {
	var text strings.Builder
	for _, statement := range command.Stmts {
		if err := syntax.NewPrinter().Print(&text, statement); err != nil {
			return err
		}
	}
	switch text.String() {
	case "hostname":
		_, err := io.WriteString(out, podHostname(pod))
		return err
	case "hostname -f":
		_, err := io.WriteString(out, podFQDN(pod))
		return err
	}
	return nil
}
