package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/view"
)

// helpWidth is the maximum width of a help page, in columns.
const helpWidth = 80

// commandGroup is a section of the command list in a help page.
type commandGroup struct {
	title    string
	commands []string // in display order
}

// rootCommandGroups returns the sections of `quorate --help`.
func rootCommandGroups() []commandGroup {
	return []commandGroup{
		{"Basic Commands", []string{"init", "plan", "apply", "status"}},
		{"Deployment Commands", []string{
			"validate", "preflight", "adopt", "import", "scale", "restart", "switchover", "replace", "destroy",
		}},
		{"Rollout Commands", []string{"history", "rollback", "pause", "resume", "approve", "finalize", "release"}},
		{"Troubleshooting Commands", []string{"logs", "explain", "support-bundle"}},
		{"Failure Testing and Recovery Commands", []string{"rehearse", "drill", "backup", "recover", "region", "lock", "unlock"}},
		{"Database, Storage and Network Commands", []string{"sql", "password", "profile", "volumes", "certs", "tokens", "dns"}},
		{"Integration Commands", []string{"eviction-webhook", "job", "monitor", "render", "rbac", "schema", "terraform"}},
		{"Other Commands", []string{"completion", "version", "help"}},
	}
}

// setHelpFunc makes every help page fit helpWidth, or the terminal if that is narrower. Descriptions and flags are wrapped. Usage
// lines, examples and indented paragraphs are printed as written.
func (a *app) setHelpFunc(root *cobra.Command) {
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		style := a.stdoutStyle()
		if style.Width == 0 || style.Width > helpWidth {
			style.Width = helpWidth
		}
		view.WriteHelp(cmd.OutOrStdout(), style, helpText(cmd))
	})
}

// helpText returns the help page of a command, before wrapping.
func helpText(cmd *cobra.Command) string {
	var out strings.Builder
	section := func(title, body string) {
		if body != "" {
			fmt.Fprintf(&out, "\n%s:\n%s\n", title, strings.TrimRight(body, "\n"))
		}
	}
	fmt.Fprintln(&out, cmd.Long)
	usage := "  " + cmd.UseLine()
	if cmd.HasAvailableSubCommands() {
		usage += "\n  " + cmd.CommandPath() + " COMMAND [flags]"
	}
	section("Usage", usage)
	if len(cmd.Aliases) > 0 {
		section("Aliases", "  "+cmd.NameAndAliases())
	}
	for _, group := range commandGroups(cmd) {
		section(group.title, formatCommandList(cmd, group.commands))
	}
	section("Examples", cmd.Example)
	section("Flags", cmd.LocalFlags().FlagUsages())
	section("Global Flags", cmd.InheritedFlags().FlagUsages())
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&out, "\nUse \"%s COMMAND --help\" for more information about a command.\n", cmd.CommandPath())
	}
	return out.String()
}

// commandGroups returns the sections in which the subcommands of cmd are listed.
func commandGroups(cmd *cobra.Command) []commandGroup {
	if !cmd.HasParent() {
		return rootCommandGroups()
	}
	all := commandGroup{title: "Available Commands"}
	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() {
			all.commands = append(all.commands, child.Name())
		}
	}
	return []commandGroup{all}
}

// formatCommandList returns one line for each named subcommand.
func formatCommandList(parent *cobra.Command, names []string) string {
	var out strings.Builder
	children := parent.Commands()
	for _, name := range names {
		if i := slices.IndexFunc(children, func(c *cobra.Command) bool { return c.Name() == name }); i >= 0 {
			fmt.Fprintf(&out, "  %-*s  %s\n", children[i].NamePadding(), name, children[i].Short)
		}
	}
	return out.String()
}
