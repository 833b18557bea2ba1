package cli

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// newCommandTree returns a fresh tree, because parsing flags mutates it.
func newCommandTree() *cobra.Command {
	return newRootCommand(&process{in: strings.NewReader(""), out: io.Discard, err: io.Discard, env: func(string) string { return "" }})
}

// allCommands returns cmd and all its descendants, including hidden ones.
func allCommands(cmd *cobra.Command) []*cobra.Command {
	out := []*cobra.Command{cmd}
	for _, child := range cmd.Commands() {
		out = append(out, allCommands(child)...)
	}
	return out
}

func TestEveryCommandHasHelp(t *testing.T) {
	all := allCommands(newCommandTree())
	if len(all) < 12 {
		t.Fatalf("only %d commands: the walk is broken", len(all))
	}
	for _, cmd := range all {
		for part, text := range map[string]string{"Short": cmd.Short, "Long": cmd.Long, "Example": cmd.Example} {
			if strings.TrimSpace(text) == "" {
				t.Errorf("%s has no %s", cmd.CommandPath(), part)
			}
		}
		if strings.HasSuffix(cmd.Short, ".") || strings.Contains(cmd.Short, "\n") {
			t.Errorf("%s: Short must be one line without a full stop, got %q", cmd.CommandPath(), cmd.Short)
		}
	}
}

func TestHelpExamplesParse(t *testing.T) {
	for _, cmd := range allCommands(newCommandTree()) {
		calls := 0
		for line := range strings.Lines(strings.ReplaceAll(cmd.Example, "\\\n", "")) {
			args, ok := extractQuorateArgs(line)
			if !ok {
				continue
			}
			if called := assertExampleParses(t, cmd.CommandPath(), line, args); called != nil &&
				isCommandOrDescendant(called.CommandPath(), cmd.CommandPath()) {
				calls++
			}
		}
		if calls == 0 {
			t.Errorf("no example of %s calls it", cmd.CommandPath())
		}
	}
}

func isCommandOrDescendant(path, parent string) bool {
	return path == parent || strings.HasPrefix(path, parent+" ")
}

// assertExampleParses returns the command that the example calls. If it does not parse, it fails the test and returns nil.
func assertExampleParses(t *testing.T, owner, line string, args []string) *cobra.Command {
	t.Helper()
	if called, problem := parseExampleArgs(args); problem != nil {
		t.Errorf("%s: the example %q does not parse: %v", owner, strings.TrimSpace(line), problem)
	} else {
		return called
	}
	return nil
}

// parseExampleArgs returns the command that args select, and any flag or argument error.
func parseExampleArgs(args []string) (*cobra.Command, error) {
	called, rest, err := newCommandTree().Find(args)
	if err != nil {
		return nil, err
	}
	if err := called.ParseFlags(rest); err != nil {
		return nil, err
	}
	if called.HasSubCommands() && called.Flags().NArg() > 0 {
		return nil, unknownCommandError(called, called.Flags().Args())
	}
	return called, errors.Join(called.ValidateArgs(called.Flags().Args()), called.ValidateRequiredFlags(), called.ValidateFlagGroups())
}

// extractQuorateArgs returns quorate's arguments in a shell line, without comments, redirections, pipes and variable assignments.
func extractQuorateArgs(line string) ([]string, bool) {
	line, _, _ = strings.Cut(line, " #")
	var words []string
	for word := range strings.FieldsSeq(strings.NewReplacer("(", " ( ", ")", " ) ", "'", "", `"`, "").Replace(line)) {
		words = append(words, word)
	}
	start := slices.Index(words, "quorate")
	if start < 0 {
		return nil, false
	}
	args := words[start+1:]
	if end := slices.IndexFunc(args, func(word string) bool {
		return strings.ContainsAny(word[:1], ")|>&;") || strings.HasPrefix(word, "2>")
	}); end >= 0 {
		args = args[:end]
	}
	return args, true
}

func TestInvalidExamplesAreDetected(t *testing.T) {
	for _, line := range []string{
		"quorate nonsense", "quorate plan --nonsense", "quorate dns nonsense", "quorate version extra | cat", "quorate completion tcsh",
		"quorate dns serve --manifests --listen 127.0.0.1:53", "quorate render -o",
	} {
		args, ok := extractQuorateArgs(line)
		if !ok {
			t.Errorf("%q is not recognised as an invocation", line)
		} else if _, problem := parseExampleArgs(args); problem == nil {
			t.Errorf("%q parses", line)
		}
	}
	if _, ok := extractQuorateArgs("kubectl kustomize rendered"); ok {
		t.Error("a kubectl invocation is mistaken for quorate")
	}
}
