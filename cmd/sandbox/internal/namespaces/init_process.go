//go:build linux

package namespaces

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/cmd/sandbox/internal/processes"
)

// InitCommandName is the hidden sandbox command that runs as PID 1 of an emulated host. It is also the name in the machine's process list.
const InitCommandName = "node-init"

// ProceedMessage is the line on stdin that tells a launched init process to continue.
const ProceedMessage = "proceed\n"

// InitProcess is a launched PID 1 that waits for SignalProceed.
type InitProcess struct {
	PID         int
	proceedPipe io.WriteCloser
}

// LaunchInit starts this executable as PID 1 of new namespaces, in its own session. The new process waits for SignalProceed, and exits if
// this process exits first. If cgroupDir is set, the process starts in that v2 cgroup, which is the root of its new cgroup namespace.
func LaunchInit(configFile, log, cgroupDir string, env []string) (*InitProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("locate the sandbox executable to start an emulated host: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(log), 0o700); err != nil {
		return nil, fmt.Errorf("create the log directory: %w", err)
	}
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open a log: %w", err)
	}
	defer func() { _ = out.Close() }()
	cmd := exec.Command(self)
	cmd.Args = []string{InitCommandName, InitCommandName, "--file", configFile}
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = filepath.Dir(configFile), env, out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Setsid:     true,
		Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC,
	}
	if cgroupDir != "" {
		cgroup, err := os.Open(cgroupDir)
		if err != nil {
			return nil, fmt.Errorf("open the host's cgroup (run `sandbox preflight`): %w", err)
		}
		defer func() { _ = cgroup.Close() }()
		cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, int(cgroup.Fd())
		cmd.SysProcAttr.Cloneflags |= unix.CLONE_NEWCGROUP
	}
	proceed, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("create the pipe to the host's init process: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start a process in new namespaces (run `sandbox preflight`): %w", err)
	}
	go func() { _ = cmd.Wait() }() // Reap the child if it exits before this process.
	return &InitProcess{cmd.Process.Pid, proceed}, nil
}

// SignalProceed tells the init process to continue.
func (i *InitProcess) SignalProceed() error {
	_, err := io.WriteString(i.proceedPipe, ProceedMessage)
	if err = errors.Join(err, i.proceedPipe.Close()); err != nil {
		return fmt.Errorf("signal the host's init process (pid %d) to continue: %w", i.PID, err)
	}
	return nil
}

// FindInitProcesses returns the init processes whose configuration is under dir, regardless of which process started them.
func FindInitProcesses(dir string) ([]processes.Process, error) {
	return processes.FindByArgsUnderDir(dir, InitCommandName)
}

// InitConfigPath returns the configuration file with which an init process was started.
func InitConfigPath(init processes.Process) string {
	if len(init.Args) < 4 {
		return ""
	}
	return init.Args[3]
}

// killPollMillis limits each poll for a killed process, so that the context is checked regularly.
const killPollMillis = 50

// KillInitProcesses kills init processes and waits for them to exit. By then, all processes and mounts of their hosts are gone: the
// kernel kills the rest of a PID namespace before it reports the exit of PID 1 (pid_namespaces(7)).
//
// A failure to kill one process does not stop the others from being killed. A reused PID counts as exited.
func KillInitProcesses(ctx context.Context, inits ...processes.Process) error {
	var pidfds []int
	var failures []error
	defer func() {
		for _, fd := range pidfds {
			_ = unix.Close(fd)
		}
	}()
	for _, process := range inits {
		fd, err := killViaPidfd(process)
		if fd >= 0 {
			pidfds = append(pidfds, fd)
		}
		failures = append(failures, err)
	}
	for _, fd := range pidfds {
		if err := waitForProcessExit(ctx, fd); err != nil {
			failures = append(failures, fmt.Errorf("wait for %d killed hosts to exit: %w", len(inits), err))
			break
		}
	}
	return errors.Join(failures...)
}

// killViaPidfd sends SIGKILL and returns a pidfd to wait on, or -1 if the process has already exited. It opens the pidfd before checking
// the command line, so that it never kills a process that reused the PID.
func killViaPidfd(process processes.Process) (int, error) {
	fd, err := unix.PidfdOpen(process.PID, 0)
	if errors.Is(err, unix.ESRCH) {
		return -1, nil
	}
	if err != nil {
		return -1, fmt.Errorf("open pid %d: %w", process.PID, err)
	}
	if !process.MayBeRunning() {
		return -1, unix.Close(fd)
	}
	if err := unix.PidfdSendSignal(fd, unix.SIGKILL, nil, 0); err != nil && !errors.Is(err, unix.ESRCH) {
		return fd, fmt.Errorf("kill pid %d (%s): %w", process.PID, InitConfigPath(process), err)
	}
	return fd, nil
}

// waitForProcessExit waits until the pidfd becomes readable (pidfd_open(2)).
func waitForProcessExit(ctx context.Context, fd int) error {
	for {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, killPollMillis)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
		if ready > 0 {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
}
