// Package extcommand runs external programs that the user or the topology names, and captures the end of their output
// ([OutputTail]). Start with [Command].
package extcommand

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// Command prepares an external program to run in dir, or in the working directory if dir is empty. Cancelling ctx kills the program and,
// on Unix, its process group. secretEnvVars are removed from its environment to prevent accidental leaks. This is not a security
// boundary, because the program runs as the same user.
func Command(ctx context.Context, dir string, secretEnvVars []string, argv ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...) //nolint:gosec // the user or the topology chooses the program
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		// Ignore case, as Windows does.
		return name != "" && slices.ContainsFunc(secretEnvVars, func(secret string) bool { return strings.EqualFold(secret, name) })
	})
	cmd.WaitDelay = time.Second // a background child may keep the output open
	killProcessGroupOnCancel(cmd)
	return cmd
}

// OutputTail is an io.Writer that keeps only the last [MaxTailBytes] of a program's output.
type OutputTail []byte

// MaxTailBytes is the capacity of an [OutputTail].
const MaxTailBytes = 400

// Write implements io.Writer.
func (e *OutputTail) Write(p []byte) (int, error) {
	*e = append(*e, p[max(0, len(p)-MaxTailBytes):]...)
	*e = slices.Delete(*e, 0, max(0, len(*e)-MaxTailBytes))
	return len(p), nil
}

// ErrorSuffix returns ": " and the last line of output, or "" if there was no output.
func (e *OutputTail) ErrorSuffix() string {
	if line := LastLine(string(*e)); line != "" {
		return ": " + strings.ToValidUTF8(line, "")
	}
	return ""
}

// LastLine returns the last non-blank line of text.
func LastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}
