// Package daemon starts and stops the sandbox's background process, which runs the simulator (package kubelet). Start with EnsureRunning
// and Stop.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/sandbox/internal/admin"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

const (
	pollInterval    = 30 * time.Millisecond
	stopGracePeriod = 5 * time.Second // between SIGTERM and SIGKILL
	logTailBytes    = 2000            // included in startup errors
	startupTimeout  = 30 * time.Second
)

// IsRunning reports whether the sandbox's simulator is running, by checking the lock that it holds.
func IsRunning(dir state.Dir) (bool, error) { return state.IsFileLocked(dir.SimulatorLockFile()) }

// AcquireLock registers this process as the sandbox's simulator: it takes the lock and writes the PID file. It fails if another simulator
// is running. The lock is released by the returned function, or when the process exits.
func AcquireLock(ctx context.Context, dir state.Dir) (func(), error) {
	if running, err := IsRunning(dir); err != nil || running {
		return nil, errors.Join(fmt.Errorf("the simulator of sandbox %s is already running (lock %s)", dir.Name,
			dir.SimulatorLockFile()), err)
	}
	unlock, err := state.AcquireFileLock(ctx, dir.SimulatorLockFile(), "another simulator process")
	if err != nil {
		return nil, err
	}
	if err := state.WriteFileAtomic(dir.SimulatorPIDFile(), []byte(strconv.Itoa(os.Getpid()))); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// EnsureRunning starts the simulator if it is not running, and waits until it responds. The simulator runs in its own session, so that it
// outlives the terminal.
func EnsureRunning(ctx context.Context, paths state.Paths, dir state.Dir, spec *state.Spec) error {
	running, err := IsRunning(dir)
	if err != nil {
		return err
	}
	exited := make(chan error, 1)
	if !running {
		if exited, err = startDetachedProcess(paths, dir); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, startupTimeout, errors.New("the simulator did not respond within "+
		startupTimeout.String()))
	defer cancel()
	client := admin.Client{Port: spec.AdminPort, Token: spec.AdminToken}
	return wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		select {
		case err := <-exited:
			// A simulator started by an interrupted command may have taken the lock first.
			if anotherIsRunning, _ := IsRunning(dir); !anotherIsRunning {
				return false, fmt.Errorf("the simulator exited during startup: %w; %s", err, describeLogTail(dir.SimulatorLogFile()))
			}
		default:
		}
		_, err := client.State(ctx)
		return err == nil, nil
	})
}

// startDetachedProcess starts this executable as the simulator, and returns a channel that reports its exit. argv[0] is a path in the
// sandbox's directory, so that [processes.FindByExecutableUnderDir] finds the process even before it holds the lock.
func startDetachedProcess(paths state.Paths, dir state.Dir) (chan error, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("locate the sandbox executable to start the simulator: %w", err)
	}
	if err := os.MkdirAll(dir.SimulatorDir(), 0o700); err != nil {
		return nil, fmt.Errorf("create the simulator's directory: %w", err)
	}
	log, err := os.OpenFile(dir.SimulatorLogFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the simulator's log: %w", err)
	}
	defer func() { _ = log.Close() }()
	cmd := exec.Command(self, "play", "--name", dir.Name)
	cmd.Args[0] = filepath.Join(dir.SimulatorDir(), filepath.Base(self))
	cmd.Dir = dir.Path
	cmd.Env = append(os.Environ(), state.EnvCacheDir+"="+paths.Cache, state.EnvSandboxDir+"="+paths.Sandboxes)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the simulator: %w", err)
	}
	exited := make(chan error, 1)
	go func() { exited <- errors.Join(errors.New("exited"), cmd.Wait()) }()
	return exited, nil
}

// Stop stops the sandbox's simulator, if it is running, and waits for it to exit.
func Stop(ctx context.Context, dir state.Dir) error {
	deadline := time.Now().Add(stopGracePeriod)
	signal := syscall.SIGTERM
	signalled := map[syscall.Signal]bool{}
	return wait.PollUntilContextCancel(ctx, pollInterval, true, func(context.Context) (bool, error) {
		running, err := IsRunning(dir)
		if err != nil || !running {
			return !running, err
		}
		data, err := os.ReadFile(dir.SimulatorPIDFile())
		if errors.Is(err, fs.ErrNotExist) {
			return false, nil // It holds the lock, but has not written its PID yet.
		}
		pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
		if err != nil {
			return false, fmt.Errorf("read the simulator's pid from %s: %w", dir.SimulatorPIDFile(), err)
		}
		if time.Now().After(deadline) {
			signal = syscall.SIGKILL
		}
		if !signalled[signal] {
			signalled[signal] = true
			if err := syscall.Kill(pid, signal); err != nil && !errors.Is(err, syscall.ESRCH) {
				return false, fmt.Errorf("stop the simulator (pid %d): %w", pid, err)
			}
		}
		return false, nil
	})
}

func describeLogTail(path string) string {
	data, err := os.ReadFile(filepath.Clean(path))
	if err != nil {
		return "its log cannot be read: " + err.Error()
	}
	if len(data) > logTailBytes {
		data = data[len(data)-logTailBytes:]
	}
	return "last log output: " + strings.TrimSpace(string(data))
}
