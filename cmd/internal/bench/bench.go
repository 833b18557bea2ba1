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
	"slices"
	"strings"
	"syscall"
	"time"
)

// clusters lists the sandbox's clusters in rollout order.
var clusters = []struct{ name, region string }{ //nolint:gochecknoglobals // constant
	{"usw1", "us-west1"}, {"use1", "us-east1"}, {"euw1", "europe-west1"},
}

// bench is one benchmark run with its sandbox.
type bench struct {
	options
	dir        string // temporary directory
	name       string
	kubectl    string
	kubeconfig string // empty until the sandbox is started
	narration  io.Writer
}

func newBench(ctx context.Context, o options, dir string, narration io.Writer) (*bench, error) {
	if err := o.absolute(); err != nil {
		return nil, err
	}
	b := &bench{options: o, dir: dir, name: fmt.Sprintf("bench-%d", os.Getpid()), narration: narration}
	out, err := b.exec(ctx, b.sandbox, "build", "--print-path")
	b.kubectl = filepath.Join(strings.TrimSpace(out.stdout), "kubectl")
	return b, err
}

// up starts the sandbox unless it is already running.
func (b *bench) up(ctx context.Context) error {
	if b.kubeconfig != "" {
		return nil
	}
	fmt.Fprintln(b.narration, "bench: starting three control planes")
	args := []string{"up", "--name", b.name}
	for _, c := range clusters {
		args = append(args, "--cluster", c.name+"="+c.region)
	}
	b.kubeconfig = "starting" // so that stopSandbox cleans up after a partial start
	if _, err := b.exec(ctx, b.sandbox, args...); err != nil {
		return err
	}
	out, err := b.exec(ctx, b.sandbox, "kubeconfig", "--name", b.name)
	b.kubeconfig = strings.TrimSpace(out.stdout)
	return err
}

// down stops the sandbox, even if the run was interrupted.
func (b *bench) down() error {
	if b.kubeconfig == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	_, err := b.exec(ctx, b.sandbox, "down", "--name", b.name)
	return err
}

type finished struct {
	stdout string
	wall   time.Duration
	memory int64 // bytes
	code   int
}

// exec runs a program to completion. A non-zero exit code is an error that includes the program's output.
func (b *bench) exec(ctx context.Context, program string, args ...string) (finished, error) {
	f, stderr, err := b.try(ctx, program, args...)
	if err == nil && f.code != 0 {
		err = fmt.Errorf("%s %s: exit code %d:\n%s%s", filepath.Base(program), strings.Join(args, " "), f.code, f.stdout, stderr)
	}
	return f, err
}

// try runs a program to completion and accepts any exit code.
func (b *bench) try(ctx context.Context, program string, args ...string) (f finished, stderr string, err error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+b.kubeconfig, "XDG_STATE_HOME="+filepath.Join(b.dir, "state"), "NO_COLOR=1")
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 20 * time.Second
	began := time.Now()
	err = cmd.Run()
	f.wall, f.stdout = time.Since(began), out.String()
	if _, exited := errors.AsType[*exec.ExitError](err); exited && ctx.Err() == nil {
		err = nil
	}
	if cmd.ProcessState != nil {
		f.code = cmd.ProcessState.ExitCode()
		if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
			const kibibyte = 1024 // Linux reports Maxrss in KiB
			f.memory = usage.Maxrss * kibibyte
		}
	}
	return f, errs.String(), err
}

// write writes a file in the run's directory and returns its path.
func (b *bench) write(name, text string) (string, error) {
	file := filepath.Join(b.dir, name)
	return file, os.WriteFile(file, []byte(text), 0o600)
}

// repeat returns the durations of several measurements, shortest first.
func repeat(times int, measure func() (time.Duration, error)) ([]time.Duration, error) {
	var all []time.Duration
	for range times {
		d, err := measure()
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	slices.Sort(all)
	return all, nil
}

func median(sorted []time.Duration) time.Duration { return sorted[len(sorted)/2] }

// inTurn alternates two measurements, so that background load affects both equally, and returns their medians.
func inTurn(times int, one, other func() (time.Duration, error)) (first, second time.Duration, err error) {
	var a, c []time.Duration
	for range times {
		for _, m := range []struct {
			of   func() (time.Duration, error)
			into *[]time.Duration
		}{{one, &a}, {other, &c}} {
			d, err := m.of()
			if err != nil {
				return 0, 0, err
			}
			*m.into = append(*m.into, d)
		}
	}
	slices.Sort(a)
	slices.Sort(c)
	return median(a), median(c), nil
}
