//go:build linux

package namespaces

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"quorate.dev/quorate/cmd/sandbox/internal/processes"
)

func TestKillWaitsForProcessExit(t *testing.T) {
	cmd := exec.Command("sh", "-c", "trap '' TERM; echo ready; while :; do read x; done <&1")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	process := processes.Process{PID: cmd.Process.Pid, Args: cmd.Args}
	other := processes.Process{PID: cmd.Process.Pid, Args: []string{InitCommandName}}
	if err := KillInitProcesses(t.Context(), other); err != nil || !process.MayBeRunning() {
		t.Fatalf("PID of another process: %v", err)
	}
	if err := KillInitProcesses(t.Context(), process); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err == nil || !strings.Contains(err.Error(), syscall.SIGKILL.String()) {
		t.Errorf("exited with %v", err)
	}
	if err := KillInitProcesses(t.Context(), process); err != nil {
		t.Errorf("process that already exited: %v", err)
	}
}

func TestInitConfigPathIsReadFromArgs(t *testing.T) {
	init := processes.Process{Args: []string{InitCommandName, InitCommandName, "--file", "/x/place.json"}}
	if InitConfigPath(init) != "/x/place.json" || InitConfigPath(processes.Process{Args: []string{InitCommandName}}) != "" {
		t.Errorf("%q", InitConfigPath(init))
	}
	if found, err := FindInitProcesses(t.TempDir()); err != nil || len(found) != 0 {
		t.Errorf("%v, %v", found, err)
	}
}
