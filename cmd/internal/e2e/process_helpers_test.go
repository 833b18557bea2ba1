package e2e

import (
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

type quorateProcess struct{ *subprocess.Process }

func (d *testDeployment) startQuorate(args ...string) quorateProcess {
	d.t.Helper()
	return quorateProcess{subprocess.Start(d.t, d.quorateCommand(d.t.Context(), args...))}
}

// startOnTerminal starts quorate on a pseudo-terminal and types the given input.
func (d *testDeployment) startOnTerminal(typed string, args ...string) quorateProcess {
	d.t.Helper()
	cmd := d.quorateCommand(d.t.Context(), args...)
	cmd.Env = append(cmd.Env, "TERM=xterm")
	return quorateProcess{subprocess.StartOnTerminal(d.t, cmd, typed)}
}

// waitForProgress waits for text in the progress output, which starts with the path of the journal.
func (r quorateProcess) waitForProgress(t *testing.T, text string) {
	t.Helper()
	r.WaitForOutput(t, ".jsonl", text)
}
