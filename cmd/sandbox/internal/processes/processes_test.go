package processes

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// startShell runs script with an argument under dir, and returns a channel that reports its exit.
func startShell(t *testing.T, dir, script string) (*exec.Cmd, chan error) {
	t.Helper()
	cmd := exec.Command("sh", "-c", script, filepath.Join(dir, "data"))
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	if _, err := stdout.Read(make([]byte, 1)); err != nil { // Wait for the script to print "ready".
		t.Fatal(err)
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	return cmd, exited
}

const (
	blockingScript      = "echo ready; while :; do read x; done <&1"
	ignoreSIGTERMScript = "trap '' TERM; " + blockingScript
)

func TestTerminateAllStopsOnlyProcessesUnderDir(t *testing.T) {
	mine, other := t.TempDir(), t.TempDir()
	cmd, exited := startShell(t, mine, blockingScript)
	bystander, _ := startShell(t, other, blockingScript)
	found, err := FindByArgsUnderDir(mine, "sh")
	if err != nil || len(found) != 1 || found[0].PID != cmd.Process.Pid {
		t.Fatalf("found %+v, %v", found, err)
	}
	if named, err := FindByArgsUnderDir(mine, "etcd"); err != nil || len(named) != 0 {
		t.Errorf("a process of another name was found: %+v, %v", named, err)
	}
	find := func() ([]Process, error) { return FindByArgsUnderDir(mine, "sh") }
	if err := TerminateAll(context.Background(), time.Minute, find); err != nil {
		t.Fatal(err)
	}
	if err := <-exited; err == nil || !strings.Contains(err.Error(), syscall.SIGTERM.String()) {
		t.Errorf("the process did not get SIGTERM first: %v", err)
	}
	if err := bystander.Process.Signal(syscall.Signal(0)); err != nil {
		t.Errorf("a process of another directory was terminated: %v", err)
	}
}

func TestFindByExecutableIgnoresOtherArgs(t *testing.T) {
	shell, err := exec.LookPath("sh")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	startShell(t, dir, blockingScript) // Only an argument is under dir, not the executable.
	program := filepath.Join(dir, "controller")
	if err := os.Symlink(shell, program); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, "-c", blockingScript)
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	if _, err := stdout.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if found, err := FindByExecutableUnderDir(dir); err != nil || len(found) != 1 || found[0].PID != cmd.Process.Pid {
		t.Errorf("found %+v, %v", found, err)
	}
}

func TestTerminateAllKillsProcessIgnoringSIGTERM(t *testing.T) {
	dir := t.TempDir()
	_, exited := startShell(t, dir, ignoreSIGTERMScript)
	if err := TerminateAll(context.Background(), 50*time.Millisecond, func() ([]Process, error) {
		return FindByArgsUnderDir(dir,
			"sh")
	}); err != nil {
		t.Fatal(err)
	}
	if err := <-exited; err == nil || !strings.Contains(err.Error(), syscall.SIGKILL.String()) {
		t.Errorf("exited with %v", err)
	}
}

// A starting process briefly has no command line, so a single scan can miss it.
func TestTerminateAllRescansAfterEmptyScan(t *testing.T) {
	dir := t.TempDir()
	_, exited := startShell(t, dir, blockingScript)
	scans := 0
	err := TerminateAll(context.Background(), 0, func() ([]Process, error) {
		if scans++; scans == 1 {
			return nil, nil
		}
		return FindByArgsUnderDir(dir, "sh")
	})
	if err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-exited:
		if err == nil || !strings.Contains(err.Error(), syscall.SIGKILL.String()) {
			t.Errorf("exited with %v", err)
		}
	case <-time.After(10 * time.Second):
		t.Error("a process that was not visible at first is still running")
	}
}

func TestTerminateAllFailsWhenContextExpires(t *testing.T) {
	dir := t.TempDir()
	startShell(t, dir, ignoreSIGTERMScript)
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	if err := TerminateAll(ctx, time.Hour, func() ([]Process, error) { return FindByArgsUnderDir(dir, "sh") }); err == nil {
		t.Error("the surviving process was not reported")
	}
}

func TestListProcessesWithPSFindsProcess(t *testing.T) {
	if _, err := exec.LookPath("ps"); err != nil {
		t.Logf("no ps here, which only systems without /proc need: %v", err)
		return
	}
	dir := filepath.Join(t.TempDir(), "Application Support")
	cmd, _ := startShell(t, dir, blockingScript)
	all, err := listProcessesWithPS()
	if err != nil {
		t.Fatal(err)
	}
	for _, process := range all {
		if process.PID == cmd.Process.Pid && strings.Contains(process.commandLine(), dir+"/") {
			return
		}
	}
	t.Errorf("ps does not show pid %d with %s", cmd.Process.Pid, dir)
}
