package subprocess

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// runbookCommandPattern matches the arguments of a quorate command on a line of its own, without a comment.
var runbookCommandPattern = regexp.MustCompile(`(?m)^ *quorate ([^#\n]*)`)

// RunbookArgs returns the arguments of a runbook's last command that starts with the prefix, after pairs of replacements. The
// replacement for "$" follows the command.
func RunbookArgs(t testing.TB, page, prefix string, replacements ...string) []string {
	t.Helper()
	for _, command := range slices.Backward(runbookCommands(t, page)) {
		if strings.HasPrefix(command, prefix) {
			return strings.Fields(strings.NewReplacer(slices.Concat(replacements, []string{"$", ""})...).Replace(command + " $"))
		}
	}
	t.Fatalf("runbook %s has no command `quorate %s`", page, prefix)
	return nil
}

// runbookCommands returns the commands in a runbook's text blocks. TestGuideCommandsRunAsWritten runs its sh blocks.
func runbookCommands(t testing.TB, page string) (commands []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(runbooksDirectory(t), page+".md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```text\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		for _, command := range runbookCommandPattern.FindAllStringSubmatch(block[1], -1) {
			commands = append(commands, strings.TrimSpace(command[1]))
		}
	}
	return commands
}

func runbooksDirectory(t testing.TB) string {
	t.Helper()
	for _, root := range []string{"../../..", "../../../.."} {
		if _, err := os.Stat(root + "/docs/runbooks"); err == nil {
			return root + "/docs/runbooks"
		}
	}
	t.Fatal("docs/runbooks is not above this test's directory")
	return ""
}
