package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"
)

// sandboxClusters lists the sandbox's clusters in rollout order.
var sandboxClusters = []struct{ name, region string }{ //nolint:gochecknoglobals // constant
	{"usw1", "us-west1"}, {"use1", "us-east1"}, {"euw1", "europe-west1"},
}

// benchRun is one benchmark run with its sandbox.
type benchRun struct {
	benchOptions
	dir         string // temporary directory
	sandboxName string
	kubectl     string
	kubeconfig  string // empty until the sandbox is started
	progress    io.Writer
}

func newBenchRun(ctx context.Context, o benchOptions, dir string, progress io.Writer) (*benchRun, error) {
	if err := o.resolveBinaryPaths(); err != nil {
		return nil, err
	}
	b := &benchRun{benchOptions: o, dir: dir, sandboxName: fmt.Sprintf("bench-%d", os.Getpid()), progress: progress}
	out, err := b.runCommand(ctx, b.sandbox, "build", "--print-path")
	b.kubectl = filepath.Join(strings.TrimSpace(out.stdout), "kubectl")
	return b, err
}

// startSandbox starts the sandbox unless it is already running.
func (b *benchRun) startSandbox(ctx context.Context, flags ...string) error {
	if b.kubeconfig != "" {
		return nil
	}
	fmt.Fprintln(b.progress, "bench: starting three control planes")
	args := append([]string{"up", "--name", b.sandboxName}, flags...)
	for _, c := range sandboxClusters {
		args = append(args, "--cluster", c.name+"="+c.region)
	}
	b.kubeconfig = "starting" // so that stopSandbox cleans up after a partial start
	if _, err := b.runCommand(ctx, b.sandbox, args...); err != nil {
		return err
	}
	out, err := b.runCommand(ctx, b.sandbox, "kubeconfig", "--name", b.sandboxName)
	b.kubeconfig = strings.TrimSpace(out.stdout)
	return err
}

// stopSandbox stops the sandbox, even if the run was interrupted.
func (b *benchRun) stopSandbox(ctx context.Context) error {
	if b.kubeconfig == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	_, err := b.runCommand(ctx, b.sandbox, "down", "--name", b.sandboxName)
	b.kubeconfig = ""
	return err
}

type processResult struct {
	stdout     string
	wallTime   time.Duration
	cpuTime    time.Duration
	peakMemory int64 // bytes
	exitCode   int
}

// runCommand runs a program to completion. A non-zero exit code is an error that includes the program's output.
func (b *benchRun) runCommand(ctx context.Context, program string, args ...string) (processResult, error) {
	f, stderr, err := b.runCommandUnchecked(ctx, program, args...)
	if err == nil && f.exitCode != 0 {
		err = fmt.Errorf("%s %s: exit code %d:\n%s%s", filepath.Base(program), strings.Join(args, " "), f.exitCode, f.stdout, stderr)
	}
	return f, err
}

// runCommandUnchecked runs a program to completion and accepts any exit code.
func (b *benchRun) runCommandUnchecked(ctx context.Context, program string, args ...string) (f processResult, stderr string, err error) {
	cmd := exec.CommandContext(ctx, program, args...)
	// make sets GOGC, which would override quorate's own garbage collector settings.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "GOGC=") })
	cmd.Env = append(cmd.Env, "KUBECONFIG="+b.kubeconfig, "XDG_STATE_HOME="+filepath.Join(b.dir, "state"), "NO_COLOR=1")
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 20 * time.Second
	start := time.Now()
	err = cmd.Run()
	f.wallTime, f.stdout = time.Since(start), out.String()
	if _, exited := errors.AsType[*exec.ExitError](err); exited && ctx.Err() == nil {
		err = nil
	}
	if cmd.ProcessState != nil {
		f.exitCode, f.cpuTime = cmd.ProcessState.ExitCode(), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
		if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
			const kibibyte = 1024 // Linux reports Maxrss in KiB
			f.peakMemory = usage.Maxrss * kibibyte
		}
	}
	return f, errs.String(), err
}

// resetPeakMemory lowers this process's peak resident set size to its current one. On Linux, a child's peak starts at that of its parent.
func resetPeakMemory() {
	debug.FreeOSMemory()
	_ = os.WriteFile("/proc/self/clear_refs", []byte("5"), 0) // see proc_pid_clear_refs(5); other systems have no such file
}

// writeTempFile writes a file in the run's directory and returns its path.
func (b *benchRun) writeTempFile(name, text string) (string, error) {
	file := filepath.Join(b.dir, name)
	return file, os.WriteFile(file, []byte(text), 0o600)
}

// measureRepeatedly returns the durations of several measurements, shortest first.
func measureRepeatedly(rounds int, measure func() (time.Duration, error)) ([]time.Duration, error) {
	var all []time.Duration
	for range rounds {
		d, err := measure()
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	slices.Sort(all)
	return all, nil
}

func medianDuration(sorted []time.Duration) time.Duration { return sorted[len(sorted)/2] }

// measureInterleaved alternates two measurements, so that background load affects both equally, and returns their medians.
func measureInterleaved(rounds int, one, other func() (time.Duration, error)) (first, second time.Duration, err error) {
	var a, c []time.Duration
	for range rounds {
		for _, m := range []struct {
			measure func() (time.Duration, error)
			into    *[]time.Duration
		}{{one, &a}, {other, &c}} {
			d, err := m.measure()
			if err != nil {
				return 0, 0, err
			}
			*m.into = append(*m.into, d)
		}
	}
	slices.Sort(a)
	slices.Sort(c)
	return medianDuration(a), medianDuration(c), nil
}
