package subprocess

import (
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

func shellCommand(t *testing.T, script string) *exec.Cmd {
	t.Helper()
	return exec.CommandContext(t.Context(), "sh", "-c", script)
}

func TestRunReturnsOutputAndExitCode(t *testing.T) {
	if got, want := Run(t, shellCommand(t, "echo out; echo err >&2; exit 12")), (Result{"out\n", "err\n", 12}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOutputErrorIncludesStderr(t *testing.T) {
	if out, err := Output(shellCommand(t, "echo out")); out != "out\n" || err != nil {
		t.Errorf("%q, %v", out, err)
	}
	if _, err := Output(shellCommand(t, "echo why >&2; exit 1")); err == nil || !strings.Contains(err.Error(), "why") {
		t.Errorf("%v lacks the standard error output", err)
	}
}

// The program runs until it gets a signal, so the output must have been read while it was running.
func TestWaitForOutputOfRunningProcess(t *testing.T) {
	p := Start(t, shellCommand(t,
		`trap 'echo caught; exit 14' TERM; echo plan text; echo 'port 5300'; echo begun >&2; while :; do sleep 0.05; done`))
	p.WaitForOutput(t, "plan", "begun")
	if port := p.WaitForSubmatch(t, regexp.MustCompile(`port (\d+)`)); port != "5300" || p.HasExited() {
		t.Errorf("port %q, exited: %v", port, p.HasExited())
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := p.Wait(); code != 14 || !p.HasExited() || !strings.Contains(p.Output(), "caught") {
		t.Errorf("exit %d, output %q", code, p.Output())
	}
}

func TestWaitForOutputAfterExit(t *testing.T) {
	p := Start(t, shellCommand(t, "echo last words"))
	p.Wait()
	p.WaitForOutput(t, "", "last words")
}

func TestStartOnTerminalSendsInput(t *testing.T) {
	p := StartOnTerminal(t, shellCommand(t, `test -t 0 && read answer && echo "got $answer"`), "yes\n")
	p.WaitForOutput(t, "", "got yes")
	if code := p.Wait(); code != 0 {
		t.Errorf("exit %d: %s", code, p.Output())
	}
}
