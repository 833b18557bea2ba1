package e2e

import (
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

type running struct{ *subprocess.Process }

func (b *bank) start(args ...string) running {
	b.t.Helper()
	return running{subprocess.Start(b.t, b.command(b.t.Context(), args...))}
}

// startOnTerminal starts quorate on a pseudo-terminal and types the given input.
func (b *bank) startOnTerminal(typed string, args ...string) running {
	b.t.Helper()
	cmd := b.command(b.t.Context(), args...)
	cmd.Env = append(cmd.Env, "TERM=xterm")
	return running{subprocess.OnTerminal(b.t, cmd, typed)}
}

// narrates waits for text in the progress output, which starts with the path of the journal.
func (r running) narrates(t *testing.T, text string) {
	t.Helper()
	r.WaitFor(t, ".jsonl", text)
}
