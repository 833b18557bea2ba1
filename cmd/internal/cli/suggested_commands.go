package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/internal/suggest"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// completeSuggestions makes the commands in all further messages act on the deployment of this one. A value from the settings file needs
// no flag of its own.
func (a *app) completeSuggestions(cmd *cobra.Command) {
	c := &suggest.Completer{ValueFlags: flagsWithValues(cmd.Root())}
	for _, child := range cmd.Root().Commands() {
		if !slices.Contains([]string{"completion", "explain", "help", "init", "man", "schema", "version"}, child.Name()) {
			c.Commands = slices.Concat(c.Commands, []string{child.Name()}, child.Aliases)
		}
	}
	for _, names := range [][]string{{"-f", "--file"}, {"--kubeconfig"}, {"--config"}} {
		name := strings.TrimPrefix(names[len(names)-1], "--")
		value := a.settings.GetString(name)
		isGiven := cmd.Flags().Changed(name) || a.env("QUORATE_"+strings.ToUpper(name)) != "" || name == "file" && a.hasTopologyArg
		needsFlag := value != defaultTopologyFile || a.settings.InConfig(name) || a.env("QUORATE_FILE") != ""
		if isGiven && needsFlag && a.isPrintablePath(value) {
			quoted := texts.SafeLine(planner.ShellQuote(expandHomeDir(value, a.env)))
			c.Flags = append(c.Flags, suggest.Flag{Names: names, Value: quoted})
		}
	}
	a.suggestions = c
	printsDocument := slices.Contains([]string{"completion", "profile show", "schema", "terraform external"},
		strings.TrimPrefix(cmd.CommandPath(), "quorate "))
	a.completesOutput = !a.wantsJSON() && !printsDocument
}

// isPrintablePath is false for a value that may be a file's content, or a credential.
func (a *app) isPrintablePath(value string) bool {
	return value != "" && !isDoubtfulValue(expandHomeDir(value, a.env)) && (!strings.ContainsAny(value, "\n{") || fileExists(value))
}

func flagsWithValues(cmd *cobra.Command) []string {
	names := lists.FlatMap(cmd.Commands(), flagsWithValues)
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.NoOptDefVal == "" {
			names = append(names, "--"+f.Name, "-"+f.Shorthand)
		}
	})
	return lists.Difference(names, []string{"-"})
}

// suggestingWriter completes the commands in each write, which must consist of whole lines.
type suggestingWriter struct {
	to        io.Writer
	completer func() *suggest.Completer
}

func (w suggestingWriter) Write(text []byte) (int, error) {
	if _, err := io.WriteString(w.to, w.completer().Complete(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}

// Verbatim is for view.Verbatim.
func (w suggestingWriter) Verbatim() io.Writer { return w.to }

// outputSuggestions returns nil if standard output is a document.
func (p *process) outputSuggestions() *suggest.Completer {
	if !p.completesOutput {
		return nil
	}
	return p.suggestions
}
