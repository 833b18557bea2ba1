package podtools

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"quorate.dev/quorate/internal/timers"
)

// waitUntilIdle is the main process of a helper pod. It exits on SIGTERM, or once it has been the container's only process for the
// idle timeout.
func waitUntilIdle(_ streams, args []string) error {
	idle, err := time.ParseDuration(args[0])
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return waitWhileBusy(ctx, idle, func() bool {
		processes, _ := filepath.Glob("/proc/[0-9]*")
		return len(processes) > 1
	})
}

func waitWhileBusy(ctx context.Context, idle time.Duration, isBusy func() bool) error {
	for last := time.Now(); time.Since(last) < idle; {
		if !timers.Sleep(ctx, min(time.Second, idle)) {
			return nil
		}
		if isBusy() {
			last = time.Now()
		}
	}
	return fmt.Errorf("no command has run for %s", idle)
}

// sleep is a preStop hook in quorate's own image.
func sleep(_ streams, args []string) error {
	duration, err := time.ParseDuration(args[0])
	time.Sleep(duration) //nolint:forbidigo // the delay is the purpose
	return err
}

// runChild runs a program with a timeout.
func runChild(s streams, args []string) error {
	timeout, err := time.ParseDuration(args[0])
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err = execute(ctx, s, args[1:]); err != nil && ctx.Err() != nil {
		return exitError{fmt.Errorf("timed out after %s", timeout), ExitSignalled + int(syscall.SIGKILL)}
	}
	return err
}

// upload runs a schedule's uploader, unless the directory is empty. It writes the uploader's error to a file instead of failing, so that
// the pod's next container can record it.
func upload(s streams, args []string) error {
	files, err := os.ReadDir(args[0])
	if err != nil || len(files) == 0 {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	problem := ""
	if err := execute(ctx, s, append(os.Environ(), args[2:]...)); err != nil {
		problem = err.Error()
	}
	return os.WriteFile(args[1], []byte(problem), 0o600)
}

// serveChild runs a program, and kills it when standard input delivers a byte or ends. That is not a failure.
func serveChild(s streams, args []string) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		_, _ = s.in.Read(make([]byte, 1)) // any result means stop
		cancel()
	}()
	if err := execute(ctx, s, args); ctx.Err() == nil {
		return err
	}
	return nil
}

// execute runs the command after "--", with only the environment variables before it. A database may read any variable as a flag.
func execute(ctx context.Context, s streams, args []string) error {
	at := slices.Index(args, "--")
	if at < 0 || at == len(args)-1 {
		return errors.New("no command follows --")
	}
	child := exec.CommandContext(ctx, args[at+1], args[at+2:]...)
	child.Env, child.Stdout, child.Stderr = append([]string{}, args[:at]...), s.out, s.err
	err := child.Run()
	exit, exited := errors.AsType[*exec.ExitError](err)
	if !exited {
		if err != nil {
			return exitError{err, ExitNotStarted}
		}
		return nil
	}
	if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return exitError{err, ExitSignalled + int(status.Signal())}
	}
	return exitError{err, exit.ExitCode()}
}
