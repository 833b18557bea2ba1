package cli

import (
	"bytes"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"
)

type failingWriter struct{ err syscall.Errno }

func (b failingWriter) Write([]byte) (int, error) {
	return 0, &fs.PathError{Op: "write", Path: "/dev/stdout", Err: b.err}
}

// A write error is reported once and never exits with code 0, except for a closed pipe.
func TestStdoutWriteErrors(t *testing.T) {
	tests := map[string]struct{ diskFull, closedPipe int }{
		"version":                   {ExitError, 0},
		"version --output json":     {ExitError, 0},
		"validate -f topology.yaml": {ExitError, 0},
		"validate -f broken.yaml":   {ExitInvalid, ExitInvalid},
		"schema":                    {ExitError, 0},
		"dns serve --help":          {ExitError, 0},
		"completion bash":           {ExitError, 0},
		"dns records extra":         {ExitInvalid, ExitInvalid}, // prints nothing to standard output
	}
	for line, want := range tests {
		t.Run(line, func(t *testing.T) {
			chdirToFixture(t)
			run := func(errno syscall.Errno) (int, string) {
				var stderr bytes.Buffer
				p := &process{in: strings.NewReader(""), out: failingWriter{errno}, err: &stderr, env: func(string) string {
					return ""
				}, now: time.Now}
				return p.runCommandLine(t.Context(), strings.Fields(line)), stderr.String()
			}
			code, stderr := run(syscall.ENOSPC)
			if n := strings.Count(stderr, "no space left on device"); code != want.diskFull || n > 1 || n == 0 && code == ExitError {
				t.Errorf("with a full disk: exit %d, want %d:\n%s", code, want.diskFull, stderr)
			}
			if code, stderr := run(syscall.EPIPE); code != want.closedPipe || strings.Contains(stderr, "pipe") {
				t.Errorf("with a closed pipe: exit %d, want %d:\n%s", code, want.closedPipe, stderr)
			}
		})
	}
}

// If the plan could not be printed, the command fails instead of reporting pending changes.
func TestStdoutErrorOverridesDetailedExitCode(t *testing.T) {
	o := &stdoutWriter{to: failingWriter{syscall.ENOSPC}}
	if _, err := o.Write([]byte("plan")); err == nil {
		t.Fatal("written")
	}
	p := &process{err: new(bytes.Buffer)}
	if code := p.handleOutputError(o.writeError(), changesPendingError{}); code != ExitError {
		t.Errorf("exit %d, want %d", code, ExitError)
	}
}
