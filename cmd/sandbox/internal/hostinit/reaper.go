//go:build linux

package hostinit

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// childReaper starts child processes and reaps all processes of the host, including orphans, as PID 1 must (pid_namespaces(7)). os/exec can
// wait only for the processes that it started.
type childReaper struct {
	mu           sync.Mutex // held until a new child is registered, so that its exit is not missed
	waitersByPID map[int]chan syscall.WaitStatus
}

// startChildReaper returns a reaper that handles SIGCHLD for the lifetime of the process.
func startChildReaper() *childReaper {
	r := &childReaper{waitersByPID: map[int]chan syscall.WaitStatus{}}
	exited := make(chan os.Signal, 1)
	signal.Notify(exited, syscall.SIGCHLD)
	go func() {
		for range exited {
			r.reapExitedChildren()
		}
	}()
	return r
}

// reapExitedChildren reaps all exited processes, because one SIGCHLD may represent several.
func (r *childReaper) reapExitedChildren() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		if errors.Is(err, syscall.EINTR) {
			continue
		}
		if err != nil || pid <= 0 {
			return
		}
		if waiter, ok := r.waitersByPID[pid]; ok {
			waiter <- status
			delete(r.waitersByPID, pid)
		}
	}
}

// runAndWait runs a process to completion, with its output redirected to log.
func (r *childReaper) runAndWait(args, env []string, log *os.File) error {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	defer func() { _ = null.Close() }()
	exited := make(chan syscall.WaitStatus, 1)
	r.mu.Lock()
	pid, err := syscall.ForkExec(args[0], args, &syscall.ProcAttr{
		Dir: "/", Env: env, Files: []uintptr{null.Fd(), log.Fd(), log.Fd()}, Sys: &syscall.SysProcAttr{Setsid: true},
	})
	if err == nil {
		r.waitersByPID[pid] = exited
	}
	r.mu.Unlock()
	if err != nil {
		return fmt.Errorf("start %s: %w", args[0], err)
	}
	status := <-exited
	if status.Signaled() {
		return fmt.Errorf("%s was terminated by signal %s", args[0], status.Signal())
	}
	if status.ExitStatus() != 0 {
		return fmt.Errorf("%s exited with code %d", args[0], status.ExitStatus())
	}
	return nil
}

// The restart backoff of a component doubles up to the maximum, and resets after the component has run for backoffResetAfter.
const (
	initialRestartBackoff = 200 * time.Millisecond
	maxRestartBackoff     = 5 * time.Second
	backoffResetAfter     = 10 * time.Second
)

func nextRestartBackoff(last, ran time.Duration) time.Duration {
	if last == 0 || ran >= backoffResetAfter {
		return initialRestartBackoff
	}
	return min(2*last, maxRestartBackoff)
}
