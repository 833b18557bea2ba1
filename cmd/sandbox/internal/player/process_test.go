package player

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

// envRole makes the test binary act as the named sandbox's simulator: it takes the lock, prints "claimed" and sleeps.
const envRole = "SANDBOX_TEST_PLAYER"

func TestMain(m *testing.M) {
	if name := os.Getenv(envRole); name != "" {
		os.Exit(pretend(name))
	}
	os.Exit(m.Run())
}

func pretend(name string) int {
	paths, err := state.FindPaths(os.Getenv)
	if err != nil {
		return 2
	}
	dir, err := paths.Sandbox(name)
	if err != nil {
		return 2
	}
	if _, err := Claim(context.Background(), dir); err != nil {
		_, _ = os.Stdout.WriteString(err.Error() + "\n")
		return 1
	}
	_, _ = os.Stdout.WriteString("claimed\n")
	for { // Without cgo, the runtime would report select {} as a deadlock.
		time.Sleep(time.Minute)
	}
}

// start runs the test binary as a simulator, and returns its first line of output.
func start(t *testing.T, paths state.Paths, name string) (*exec.Cmd, string) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), envRole+"="+name, state.EnvCache+"="+paths.Cache, state.EnvSandboxes+"="+paths.Sandboxes)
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

func testDir(t *testing.T) (state.Paths, state.Dir) {
	t.Helper()
	root := t.TempDir()
	paths := state.Paths{Cache: root + "/cache", Sandboxes: root + "/sandboxes"}
	dir, err := paths.Sandbox("s")
	if err != nil {
		t.Fatal(err)
	}
	return paths, dir
}

func TestOnePlayerPerSandboxAndItCanBeEnded(t *testing.T) {
	paths, dir := testDir(t)
	first, said := start(t, paths, "s")
	if said != "claimed" {
		t.Fatalf("the first simulator printed %q", said)
	}
	if running, err := Runs(dir); err != nil || !running {
		t.Errorf("simulator running: %t, %v", running, err)
	}
	if data, err := os.ReadFile(dir.PlayerPID()); err != nil || string(data) != strconv.Itoa(first.Process.Pid) {
		t.Errorf("pid file: %q, %v", data, err)
	}
	if _, said := start(t, paths, "s"); !strings.Contains(said, dir.PlayerLock()) {
		t.Errorf("a second simulator printed %q", said)
	}
	gone := make(chan error, 1)
	go func() { gone <- first.Wait() }()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := End(ctx, dir); err != nil {
		t.Fatal(err)
	}
	if err := <-gone; err == nil {
		t.Error("the simulator exited on its own, not on the signal")
	}
	if running, err := Runs(dir); err != nil || running {
		t.Errorf("simulator running after exit: %t, %v", running, err)
	}
	if err := End(ctx, dir); err != nil {
		t.Errorf("stopping a simulator that is not running: %v", err)
	}
	if _, said := start(t, paths, "s"); said != "claimed" {
		t.Errorf("the next simulator printed %q", said)
	}
}
