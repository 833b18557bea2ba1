package servers

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	startTimeout = 20 * time.Second
	stopTimeout  = 10 * time.Second
)

func (s *Server) logPath() string { return filepath.Join(s.Dir, "server.log") }

// startProcess does not wait for the server to be ready.
func (s *Server) startProcess() error {
	if s.cmd != nil {
		return fmt.Errorf("%s runs already", s.Kind)
	}
	log, err := os.OpenFile(s.logPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the child has its own descriptor
	cmd := exec.Command(s.argv[0], s.argv[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = s.Dir, log, log, newProcessGroupAttr()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("starting %s: %w", s.Kind, err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = cmd.Wait() // the log shows why it exited
	}()
	s.cmd, s.done = cmd, done
	return nil
}

// sendSignal signals the server or its whole process group.
func (s *Server) sendSignal(sig syscall.Signal, wholeGroup bool) error {
	if s.cmd == nil {
		return fmt.Errorf("%s does not run", s.Kind)
	}
	pid := s.cmd.Process.Pid
	if wholeGroup {
		pid = -pid
	}
	if err := syscall.Kill(pid, sig); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("ending %s, process %d: %w", s.Kind, pid, err)
	}
	return nil
}

// Stop sends SIGTERM and waits for the server to exit.
func (s *Server) Stop() error { return s.terminate(false) }

// Kill9 sends SIGKILL to simulate a crash.
func (s *Server) Kill9() error { return s.terminate(true) }

// terminate sends SIGTERM to the server, or SIGKILL to its process group, and waits for it to exit.
func (s *Server) terminate(kill bool) error {
	sig := syscall.SIGTERM
	if kill {
		sig = syscall.SIGKILL
	}
	if err := s.sendSignal(sig, kill); err != nil {
		return err
	}
	select {
	case <-s.done:
	case <-time.After(stopTimeout):
		_ = s.sendSignal(syscall.SIGKILL, true)
		<-s.done
		s.cmd = nil
		return fmt.Errorf("%s did not end within %v of %v, and was killed", s.Kind, stopTimeout, sig)
	}
	_ = s.sendSignal(syscall.SIGKILL, true) // kill remaining children
	s.cmd = nil
	return nil
}

// Log returns the last n lines of the server's log, with key secrets redacted.
func (s *Server) Log(n int) string {
	text, err := os.ReadFile(s.logPath())
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimRight(string(text), "\n"), "\n")
	out := strings.Join(lines[max(0, len(lines)-n):], "\n")
	for _, k := range s.templateData.Keys() {
		if k.Secret != "" {
			out = strings.ReplaceAll(out, k.Secret, "(secret)")
		}
	}
	return out
}
