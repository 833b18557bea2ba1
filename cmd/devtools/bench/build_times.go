package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// buildScenario is a development or CI command that is timed in a fresh clone.
type buildScenario struct {
	title, condition string // the first two cells, which identify the table row
	command          []string
	cleanup          []string // not timed
	modifiedPackage  string   // package to modify before the command runs
}

// buildScenarios returns the group of scenarios that `make bench-build WHAT=name` selects. They run in order and share caches, which
// start empty.
func buildScenarios(name string) []buildScenario {
	demo, down, test, ci := []string{"make", "demo"}, []string{"make", "demo-down"}, []string{"make", "test"}, []string{".ci/run"}
	switch name {
	case "demo":
		return []buildScenario{
			{title: "`make demo`", condition: "cold cache" + describeCondaInstaller(), command: demo, cleanup: down},
			{title: "`make demo`", condition: "warm cache", command: demo, cleanup: down},
			{title: "`make test`", condition: "after `make demo`", command: test},
		}
	case "postgres":
		return []buildScenario{{
			title: "`make demo-postgres`", condition: "cold cache" + describeCondaInstaller(),
			command: []string{"make", "demo-postgres"}, cleanup: []string{"make", "demo-postgres-down"},
		}}
	case "test":
		return []buildScenario{{title: "`make test`", condition: "cold cache", command: test}, {
			title:     "`make test`",
			condition: "warm cache", command: test,
		}}
	case "ci":
		return []buildScenario{
			{title: "`.ci/run`", condition: "cold cache", command: ci},
			{title: "`.ci/run`", condition: "after a change to `planner`", command: ci, modifiedPackage: "planner"},
			{title: "`.ci/run`", condition: "warm cache", command: ci},
		}
	}
	return nil
}

// describeCondaInstaller gives the demo a separate row if it can download Kubernetes instead of compiling it.
func describeCondaInstaller() string {
	for _, name := range []string{"micromamba", "mamba", os.Getenv("MAMBA_EXE"), "conda", os.Getenv("CONDA_EXE")} {
		if _, err := exec.LookPath(name); err == nil {
			return ", with " + filepath.Base(name)
		}
	}
	return ""
}

// measureBuildTimes records each result immediately, because all scenarios together take hours.
func measureBuildTimes(o benchOptions, _, progress io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	for name := range strings.FieldsSeq(o.buildScenarios) {
		if buildScenarios(name) == nil {
			return fmt.Errorf("unknown -waits name %q; use demo, postgres, test or ci", name)
		}
	}
	for name := range strings.FieldsSeq(o.buildScenarios) {
		if err := o.measureScenarioGroup(ctx, name, progress); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (o benchOptions) measureScenarioGroup(ctx context.Context, name string, progress io.Writer) (err error) {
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
	if o.downloadModules {
		env = append(env, "GOMODCACHE="+filepath.Join(dir, "modules"))
	}
	var failed error // one failed test does not invalidate the timing
	for _, w := range buildScenarios(name) {
		fmt.Fprintf(progress, "bench: %s, %s\n", w.title, w.condition)
		if err := w.modifyPackage(clone); err != nil {
			return err
		}
		line, err := w.timeCommand(ctx, clone, env, progress)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s, %s: %w", w.title, w.condition, err))
		}
		if line == nil {
			break
		}
		if err := recordBuildTime(o.recordFile, append(line, describeMachine())); err != nil {
			return err
		}
	}
	return failed
}

// modifyPackage adds a file to the package, which forces a rebuild of every binary that includes it.
func (w buildScenario) modifyPackage(clone string) error {
	if w.modifiedPackage == "" {
		return nil
	}
	text := fmt.Sprintf("package %s\n\nimport \"strings\"\n\nvar changed = strings.Repeat(\"changed\", 2) "+
		"//nolint:gochecknoglobals,unused // it is a change to be measured\n", filepath.Base(w.modifiedPackage))
	return os.WriteFile(filepath.Join(clone, w.modifiedPackage, "changed.go"), []byte(text), 0o644) //nolint:gosec // the file is not secret
}

// timeCommand runs the command and returns its table cells, even if it exited with an error.
func (w buildScenario) timeCommand(ctx context.Context, dir string, env []string, progress io.Writer) ([]string, error) {
	cmd := exec.CommandContext(ctx, w.command[0], w.command[1:]...)
	cmd.Dir, cmd.Env = dir, env
	// Signal the whole process group, or make's compilers would keep running.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.Stdout, cmd.Stderr = progress, progress
	start := time.Now()
	err := cmd.Run()
	elapsed := time.Since(start)
	if w.cleanup != nil {
		after := exec.Command(w.cleanup[0], w.cleanup[1:]...) //nolint:noctx // also when the run was interrupted
		after.Dir, after.Env = dir, env
		if out, err := after.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("%s: %w: %s", strings.Join(w.cleanup, " "), err, out)
		}
	}
	if cmd.ProcessState == nil || ctx.Err() != nil {
		return nil, cmp.Or(err, ctx.Err())
	}
	cpuTime, duration := cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), formatWholeSeconds(elapsed)
	if err != nil {
		duration += " (failed)"
	}
	return []string{w.title, w.condition, duration, formatWholeSeconds(cpuTime)}, err
}

func formatWholeSeconds(d time.Duration) string { return fmt.Sprintf("%.0f s", d.Seconds()) }

// The table of build times is updated one row at a time.
const (
	buildTimesStartMarker = "<!-- table: written by make bench-build -->"
	buildTimesEndMarker   = "<!-- end of that table -->"
)

var buildTimesHeader = [...]string{ //nolint:gochecknoglobals // constant
	"| Command | Scenario | Duration | CPU time | Machine |", "|---|---|---|---|---|",
}

// recordBuildTime replaces the row of the same scenario, or appends a new row.
func recordBuildTime(file string, line []string) error {
	return replaceBetweenMarkers(file, buildTimesStartMarker, buildTimesEndMarker, func(part string) string {
		rows := strings.Split(strings.TrimSpace(part), "\n")
		if len(rows) < len(buildTimesHeader) {
			rows = buildTimesHeader[:]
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
