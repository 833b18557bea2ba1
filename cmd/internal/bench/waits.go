package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// wait is a development or CI command that is timed in a fresh clone.
type wait struct {
	what, when string // the first two cells, which identify the table row
	command    []string
	after      []string // not timed
	changed    string   // package to modify before the command runs
}

// waits returns the group of scenarios that `make bench-build WHAT=name` selects. They run in order and share caches, which start empty.
func waits(name string) []wait {
	demo, down, test, ci := []string{"make", "demo"}, []string{"make", "demo-down"}, []string{"make", "test"}, []string{".ci/run"}
	switch name {
	case "demo":
		return []wait{
			{what: "`make demo`", when: "cold cache", command: demo, after: down},
			{what: "`make demo`", when: "warm cache", command: demo, after: down},
			{what: "`make test`", when: "after `make demo`", command: test},
		}
	case "test":
		return []wait{{what: "`make test`", when: "cold cache", command: test}, {what: "`make test`", when: "warm cache", command: test}}
	case "ci":
		return []wait{
			{what: "`.ci/run`", when: "cold cache", command: ci},
			{what: "`.ci/run`", when: "after a change to `planner`", command: ci, changed: "planner"},
			{what: "`.ci/run`", when: "warm cache", command: ci},
		}
	}
	return nil
}

// measureWaits records each result immediately, because all scenarios together take hours.
func measureWaits(o options, _, narration io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	for name := range strings.FieldsSeq(o.waits) {
		if waits(name) == nil {
			return fmt.Errorf("unknown -waits name %q; use demo, test or ci", name)
		}
	}
	for name := range strings.FieldsSeq(o.waits) {
		if err := o.wait(ctx, name, narration); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (o options) wait(ctx context.Context, name string, narration io.Writer) (err error) {
	dir, err := os.MkdirTemp("", "quorate-waits-")
	if err != nil {
		return err
	}
	// Go's module cache is read-only, so it needs chmod before removal.
	defer func() { _ = exec.Command("sh", "-c", `chmod -R u+w "$0"; rm -rf "$0"`, dir).Run() }()
	clone := filepath.Join(dir, "quorate")
	if out, err := exec.CommandContext(ctx, "git", "clone", "--quiet", ".", clone).CombinedOutput(); err != nil {
		return fmt.Errorf("clone the repository: %w: %s", err, out)
	}
	cache := filepath.Join(dir, "cache")
	env := append(os.Environ(), "XDG_CACHE_HOME="+cache, "GOCACHE="+filepath.Join(cache, "go-build"), "QUORATE_CACHE=", "MAKEFLAGS=",
		"MAKELEVEL=")
	if o.modules {
		env = append(env, "GOMODCACHE="+filepath.Join(dir, "modules"))
	}
	var failed error // one failed test does not invalidate the timing
	for _, w := range waits(name) {
		fmt.Fprintf(narration, "bench: %s, %s\n", w.what, w.when)
		if err := w.change(clone); err != nil {
			return err
		}
		before := machine() + loadAverage()
		line, err := w.measure(ctx, clone, env, narration)
		env = append(env, "TIMES=") // only the first scenario is profiled
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s, %s: %w", w.what, w.when, err))
		}
		if line == nil {
			break
		}
		if err := recordWait(o.record, append(line, o.version+", "+before)); err != nil {
			return err
		}
	}
	return failed
}

// change adds a file to the package, which forces a rebuild of every binary that includes it.
func (w wait) change(clone string) error {
	if w.changed == "" {
		return nil
	}
	text := fmt.Sprintf("package %s\n\nimport \"strings\"\n\nvar changed = strings.Repeat(\"changed\", 2) "+
		"//nolint:gochecknoglobals,unused // it is a change to be measured\n", filepath.Base(w.changed))
	return os.WriteFile(filepath.Join(clone, w.changed, "changed.go"), []byte(text), 0o644) //nolint:gosec // others may read it
}

// measure runs the command and returns its table cells, even if it exited with an error.
func (w wait) measure(ctx context.Context, dir string, env []string, narration io.Writer) ([]string, error) {
	cmd := exec.CommandContext(ctx, w.command[0], w.command[1:]...)
	cmd.Dir, cmd.Env = dir, env
	// Signal the whole process group, or make's compilers would keep running.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Stderr = cmd.Stdout
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	steps := follow(out, narration, func() time.Duration { return time.Since(began) })
	err = cmd.Wait()
	took := time.Since(began)
	if w.after != nil {
		after := exec.Command(w.after[0], w.after[1:]...) //nolint:noctx // also when the run was interrupted
		after.Dir, after.Env = dir, env
		if out, err := after.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("%s: %w: %s", strings.Join(w.after, " "), err, out)
		}
	}
	if cmd.ProcessState == nil || ctx.Err() != nil {
		return nil, cmp.Or(err, ctx.Err())
	}
	worked, ended := cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), whole(took)
	if err != nil {
		ended += " (failed)"
	}
	return []string{w.what, w.when, ended, whole(worked), steps}, err
}

// follow copies a command's output and returns the duration of each section, from one heading to the next.
func follow(out io.Reader, narration io.Writer, since func() time.Duration) string {
	var steps []string
	name, from := "before the first heading", time.Duration(0)
	end := func() {
		now := since()
		if now-from >= time.Second {
			steps = append(steps, name+" "+whole(now-from))
		}
		from = now
	}
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20) //nolint:mnd // a mebibyte, for lines of JSON
	for lines.Scan() {
		fmt.Fprintln(narration, lines.Text())
		if next, ok := heading(lines.Text()); ok {
			end()
			name = next
		}
	}
	end()
	return strings.Join(steps, " · ")
}

// ended matches the line that .ci/stages prints after a stage.
var ended = regexp.MustCompile(`: \d+s$`)

// heading recognises "== name" from .ci/stages and "── name" from a demo.
func heading(line string) (string, bool) {
	for _, mark := range []string{"== ", "── "} {
		if name, ok := strings.CutPrefix(line, mark); ok {
			return strings.ReplaceAll(name, "|", "/"), !ended.MatchString(name)
		}
	}
	return "", false
}

func whole(d time.Duration) string { return fmt.Sprintf("%.0f s", d.Seconds()) }

// The table of build times is updated one row at a time.
const (
	waitsBegin = "<!-- table: written by make bench-build -->"
	waitsEnd   = "<!-- end of that table -->"
)

var waitsHead = [...]string{ //nolint:gochecknoglobals // constant
	"| Command | Scenario | Duration | CPU time | Steps | Version and machine |", "|---|---|---|---|---|---|",
}

// recordWait replaces the row of the same scenario, or appends a new row.
func recordWait(file string, line []string) error {
	return rewrite(file, waitsBegin, waitsEnd, func(part string) string {
		rows := strings.Split(strings.TrimSpace(part), "\n")
		if len(rows) < len(waitsHead) {
			rows = waitsHead[:]
		}
		row := "| " + strings.Join(line, " | ") + " |"
		at := slices.IndexFunc(rows, func(old string) bool { return strings.HasPrefix(old, "| "+line[0]+" | "+line[1]+" |") })
		if at < 0 {
			return strings.Join(append(rows, row), "\n")
		}
		rows[at] = row
		return strings.Join(rows, "\n")
	})
}
