package daemon

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// envFakeSimulator makes the test binary act as the named sandbox's simulator: it takes the lock, prints "claimed" and sleeps.
const envFakeSimulator = "SANDBOX_TEST_PLAYER"

func TestMain(m *testing.M) {
	if name := os.Getenv(envFakeSimulator); name != "" {
		os.Exit(runFakeSimulator(name))
	}
	os.Exit(m.Run())
}

func runFakeSimulator(name string) int {
	paths, err := state.PathsFromEnv(os.Getenv)
	if err != nil {
		return 2
	}
	dir, err := paths.SandboxDir(name)
	if err != nil {
		return 2
	}
	if _, err := AcquireLock(context.Background(), dir); err != nil {
		_, _ = os.Stdout.WriteString(err.Error() + "\n")
		return 1
	}
	_, _ = os.Stdout.WriteString("claimed\n")
	for { // Without cgo, the runtime would report select {} as a deadlock.
		time.Sleep(time.Minute)
	}
}

// startFakeSimulator runs the test binary as a simulator, and returns its first line of output.
func startFakeSimulator(t *testing.T, paths state.Paths, name string) (*exec.Cmd, string) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), envFakeSimulator+"="+name, state.EnvCacheDir+"="+paths.Cache, state.EnvSandboxDir+"="+paths.Sandboxes)
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return cmd, strings.TrimSpace(line)
}

func newTestSandboxDir(t *testing.T) (state.Paths, state.Dir) {
	t.Helper()
	root := t.TempDir()
	paths := state.Paths{Cache: root + "/cache", Sandboxes: root + "/sandboxes"}
	dir, err := paths.SandboxDir("s")
	if err != nil {
		t.Fatal(err)
	}
	return paths, dir
}

func TestSimulatorLockIsExclusiveUntilStop(t *testing.T) {
	paths, dir := newTestSandboxDir(t)
	first, output := startFakeSimulator(t, paths, "s")
	if output != "claimed" {
		t.Fatalf("the first simulator printed %q", output)
	}
	if running, err := IsRunning(dir); err != nil || !running {
		t.Errorf("simulator running: %t, %v", running, err)
	}
	if data, err := os.ReadFile(dir.SimulatorPIDFile()); err != nil || string(data) != strconv.Itoa(first.Process.Pid) {
		t.Errorf("pid file: %q, %v", data, err)
	}
	if _, output := startFakeSimulator(t, paths, "s"); !strings.Contains(output, dir.SimulatorLockFile()) {
		t.Errorf("a second simulator printed %q", output)
	}
	exited := make(chan error, 1)
	go func() { exited <- first.Wait() }()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := Stop(ctx, dir); err != nil {
		t.Fatal(err)
	}
	if err := <-exited; err == nil {
		t.Error("the simulator exited on its own, not on the signal")
	}
	if running, err := IsRunning(dir); err != nil || running {
		t.Errorf("simulator running after exit: %t, %v", running, err)
	}
	if err := Stop(ctx, dir); err != nil {
		t.Errorf("stopping a simulator that is not running: %v", err)
	}
	if _, output := startFakeSimulator(t, paths, "s"); output != "claimed" {
		t.Errorf("the next simulator printed %q", output)
	}
}
