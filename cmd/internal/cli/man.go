package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/internal/failure"
)

// manCommand is used by packagers, and by `make docs`.
func manCommand() *cobra.Command {
	var markdown bool
	cmd := &cobra.Command{
		Use:    "man DIRECTORY",
		Hidden: true,
		Short:  "Generate a man page for every command",
		Long: "Generate a man page for every command in DIRECTORY, which is created if it does not exist.\n\n" +
			"With --markdown, the command writes Markdown instead, and removes the pages of commands that no longer exist. The output " +
			"is reproducible: the pages contain no date or version.",
		Example: "  quorate man /usr/local/share/man/man1\n  quorate man --markdown commands",
		Args:    validateDirectoryArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := writeReferencePages(cmd.Root(), args[0], markdown); err != nil {
				return fmt.Errorf("cannot write the command reference to directory \"%s\": %w", args[0], err)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&markdown, "markdown", false, "write Markdown instead of man pages")
	return cmd
}

func validateDirectoryArg(cmd *cobra.Command, args []string) error {
	if len(args) != 1 {
		return failure.InvalidInput(fmt.Errorf("`%s` expects one directory, but got %d arguments", cmd.CommandPath(), len(args)))
	}
	return nil
}

func writeReferencePages(root *cobra.Command, dir string, markdown bool) error {
	if err := createDir(dir); err != nil {
		return err
	}
	if markdown {
		if err := removeMarkdownPages(dir); err != nil {
			return err
		}
	}
	reference := markdownReference{sharedFlags: findSharedFlags(root)}
	for _, cmd := range visibleCommands(root) {
		page, name, err := renderManPage, strings.ReplaceAll(cmd.CommandPath(), " ", "-")+".1", error(nil)
		if markdown {
			page, name = reference.renderPage, markdownPageName(cmd)
		}
		cmd.DisableAutoGenTag = true
		content, err := page(cmd)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// removeMarkdownPages removes previously generated pages, which are the only files named quorate*.md.
func removeMarkdownPages(dir string) error {
	old, err := filepath.Glob(filepath.Join(dir, "quorate*.md"))
	if err != nil {
		return err
	}
	var errs []error
	for _, page := range old {
		errs = append(errs, os.Remove(page))
	}
	return errors.Join(errs...)
}

// visibleCommands returns cmd and all its descendants that `--help` lists.
func visibleCommands(cmd *cobra.Command) []*cobra.Command {
	out := []*cobra.Command{cmd}
	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() && !child.IsAdditionalHelpTopicCommand() {
			out = append(out, visibleCommands(child)...)
		}
	}
	return out
}

func markdownPageName(cmd *cobra.Command) string {
	return strings.ReplaceAll(cmd.CommandPath(), " ", "_") + ".md"
}

// findSharedFlags returns the flags whose long description many commands repeat. A short description is quicker to read than a link.
func findSharedFlags(root *cobra.Command) *pflag.FlagSet {
	const minCommands, minLength = 5, 70
	shared := pflag.NewFlagSet("shared", pflag.ContinueOnError)
	commands := map[string]int{}
	for _, cmd := range visibleCommands(root) {
		cmd.NonInheritedFlags().VisitAll(func(flag *pflag.Flag) {
			help := flagHelpLine(flag)
			commands[help]++
			if !flag.Hidden && commands[help] >= minCommands && len(flag.Usage) >= minLength && shared.Lookup(flag.Name) == nil {
				shared.AddFlag(flag)
			}
		})
	}
	return shared
}

func flagHelpLine(flag *pflag.Flag) string {
	set := pflag.NewFlagSet(flag.Name, pflag.ContinueOnError)
	set.AddFlag(flag)
	return set.FlagUsages()
}

// markdownReference describes the global and shared flags once, on the root's page. cobra's generator would repeat them on every page.
type markdownReference struct{ sharedFlags *pflag.FlagSet }

// splitFlags returns the help for a command's own flags, and the names of its shared flags.
func (r markdownReference) splitFlags(cmd *cobra.Command) (help string, sharedNames []string) {
	own := pflag.NewFlagSet("own", pflag.ContinueOnError)
	cmd.NonInheritedFlags().VisitAll(func(flag *pflag.Flag) {
		if shared := r.sharedFlags.Lookup(flag.Name); shared != nil && flagHelpLine(shared) == flagHelpLine(flag) {
			sharedNames = append(sharedNames, "`--"+flag.Name+"`")
		} else {
			own.AddFlag(flag)
		}
	})
	return own.FlagUsages(), sharedNames
}

// markdownTitle returns the command's path, with links to the pages of its ancestors.
func markdownTitle(cmd *cobra.Command) string {
	title := cmd.Name()
	cmd.VisitParents(func(parent *cobra.Command) {
		title = fmt.Sprintf("[%s](%s) %s", parent.Name(), markdownPageName(parent), title)
	})
	return title
}

func (r markdownReference) renderPage(cmd *cobra.Command) ([]byte, error) {
	var out bytes.Buffer
	fmt.Fprintf(&out, "# %s\n\n%s\n", markdownTitle(cmd), cmp.Or(cmd.Long, cmd.Short))
	block := func(heading, text string) {
		if text != "" {
			fmt.Fprintf(&out, "\n%s```\n%s\n```\n", heading, strings.TrimRight(text, "\n"))
		}
	}
	if cmd.Use != cmd.Name() { // without arguments, the usage line repeats the title
		block("", cmd.UseLine())
	}
	if isGroup := cmd.HasSubCommands() && cmd.Long == cmd.Short+"."; !isGroup { // setGroupHelp copies the subcommands' examples
		block("## Examples\n\n", cmd.Example)
	}
	if cmd.HasParent() {
		help, sharedNames := r.splitFlags(cmd)
		block("## Flags\n\n", help)
		if len(sharedNames) > 0 {
			fmt.Fprintf(&out, "\n[Shared flags](quorate.md#shared-flags):\n%s.\n", strings.Join(sharedNames, ", "))
		}
	} else {
		block("## Global flags\n\n", cmd.PersistentFlags().FlagUsages())
		block("## Shared flags\n\nEach command's page lists those that it accepts.\n\n", r.sharedFlags.FlagUsages())
	}
	heading := "\n## Commands\n\n"
	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() {
			fmt.Fprintf(&out, "%s- [%s](%s): %s\n", heading, child.Name(), markdownPageName(child), child.Short)
			heading = ""
		}
	}
	return out.Bytes(), nil
}

// renderManPage returns a section 1 page. The generator requires a date, which is removed to keep the output reproducible.
func renderManPage(cmd *cobra.Command) ([]byte, error) {
	var out bytes.Buffer
	var none time.Time
	header := &doc.GenManHeader{Section: "1", Source: "quorate", Manual: "quorate", Date: &none}
	if err := doc.GenMan(cmd, header, &out); err != nil {
		return nil, err
	}
	return bytes.Replace(out.Bytes(), []byte(`"`+none.Format("Jan 2006")+`"`), []byte(`""`), 1), nil
}
