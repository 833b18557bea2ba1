package session

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// A run counts as exited only if its process is gone and it is certain to have run on this machine.
func TestLocalRunExitIsDetected(t *testing.T) {
	state := t.TempDir()
	s := &Session{StateDir: state, Now: time.Now}
	dir := filepath.Join(state, "bank")
	if os.Getenv("QUORATE_TEST_ALIVE") != "" { // the child process, which runs until it is killed
		if _, err := (&Session{}).lockLivenessFile(os.Getenv("QUORATE_TEST_ALIVE"), "one"); err != nil {
			t.Fatal(err)
		}
		_, _ = os.Stdout.WriteString("alive")
		_, _ = io.Copy(io.Discard, os.Stdin)
		return
	}
	if s.machineBootID() == "" {
		t.Skip("this system has no machine identifier") // the Leases must expire there
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	run := exec.Command(os.Args[0], "-test.run=^TestLocalRunExitIsDetected$")
	run.Env = append(os.Environ(), "QUORATE_TEST_ALIVE="+dir)
	stdin, err := run.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stdin.Close() }()
	stdout, err := run.StdoutPipe()
	if err == nil {
		err = run.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(stdout, make([]byte, len("alive"))); err != nil {
		t.Fatal(err)
	}
	if s.HasLocalRunExited("bank", "one") || s.HasLocalRunExited("bank", "two") {
		t.Error("a live run, or a run on another machine, counts as dead")
	}
	if err := run.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = run.Wait() // killed
	if !s.HasLocalRunExited("bank", "one") {
		t.Error("a run whose process was killed does not count as dead")
	}
	if s.HasLocalRunExited("bank", "../bank/one") {
		t.Error("a holder name resolved to a file outside the directory")
	}
	elsewhere := filepath.Join(dir, "elsewhere"+livenessFileSuffix)
	if err := os.WriteFile(elsewhere, []byte("another machine\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if s.HasLocalRunExited("bank", "elsewhere") {
		t.Error("a run of another machine counts as dead")
	}
	runToCompletion := func(run string) {
		t.Helper()
		unlock, err := s.lockLivenessFile(dir, run)
		if err == nil {
			err = unlock()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if runToCompletion("next"); !s.HasLocalRunExited("bank", "next") {
		t.Error("a finished run does not count as finished, although it may have left a Lease in an unreachable region")
	}
	s.Now = func() time.Time { return time.Now().Add(livenessFileRetention + time.Minute) }
	runToCompletion("last")
	if remaining, _ := filepath.Glob(filepath.Join(dir, "*")); len(remaining) != 1 {
		t.Errorf("leftover files: %v", remaining)
	}
}
