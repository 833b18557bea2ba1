package binaries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// step is one build command.
type step struct {
	what    string // what is built, and how long it usually takes
	short   string // enables progress reports; the command must be `go build -v` of one package
	dir     string // relative to the temporary directory
	env     []string
	command []string
}

// Ensure returns the binaries of the simulated runtime, and builds them if they are not cached. Concurrent calls are safe: one builds
// while the others wait. A failed or killed build leaves no partial result under the final name.
func Ensure(ctx context.Context, cache string, sources fs.FS, narrate io.Writer) (Set, error) {
	return controlPlane().ensure(ctx, cache, sources, narrate)
}

// EnsureLight returns the light control plane, which has fewer controllers and builds faster. If the full control plane is already
// cached, it returns that instead.
func EnsureLight(ctx context.Context, cache string, sources fs.FS, narrate io.Writer) (Set, error) {
	whole, err := controlPlane().locate(cache, sources)
	if err != nil || whole.complete() {
		return whole, err
	}
	return light().ensure(ctx, cache, sources, narrate)
}

// EnsureContainers is like Ensure for the containers runtime. The result includes the binaries of the simulated runtime.
func EnsureContainers(ctx context.Context, cache string, sources fs.FS, narrate io.Writer) (Set, error) {
	base, err := Ensure(ctx, cache, sources, narrate)
	if err != nil {
		return Set{}, err
	}
	return containers(base).ensure(ctx, cache, sources, narrate)
}

func (r recipe) ensure(ctx context.Context, cache string, sources fs.FS, narrate io.Writer) (Set, error) {
	set, err := r.locate(cache, sources)
	if err != nil || set.complete() {
		return set, err
	}
	lock := filepath.Join(cache, "locks", "build.lock")
	if held, err := state.Held(lock); err == nil && held {
		fmt.Fprintln(narrate, "sandbox: waiting for another `sandbox build` to finish, which may take several minutes")
	}
	unlock, err := state.LockFile(ctx, lock, "another `sandbox build`")
	if err != nil {
		return set, err
	}
	defer unlock()
	if set.complete() {
		return set, nil
	}
	return set, r.build(ctx, set, sources, narrate)
}

// complete only checks that the directory exists, because a build creates it with an atomic rename.
func (s Set) complete() bool {
	_, err := os.Stat(s.Dir)
	return err == nil
}

// build builds the binaries in a temporary directory, then renames it to set.Dir.
func (r recipe) build(ctx context.Context, set Set, sources fs.FS, narrate io.Writer) error {
	started := time.Now()
	fmt.Fprintf(narrate, "sandbox: building %s into %s: %s on two cores the first time, less when Go's build cache is warm\n", r.what,
		set.Dir, r.duration)
	temp := set.Dir + ".building"
	if err := os.RemoveAll(temp); err != nil {
		return fmt.Errorf("remove the files of an interrupted build: %w", err)
	}
	defer func() { _ = os.RemoveAll(temp) }()
	out := filepath.Join(temp, "bin")
	if err := r.writeSources(sources, filepath.Join(temp, "src"), out); err != nil {
		return err
	}
	for _, step := range r.steps(out) {
		if err := step.run(ctx, temp, narrate); err != nil {
			return err
		}
	}
	if err := r.finish(out); err != nil {
		return err
	}
	if err := os.Rename(out, set.Dir); err != nil {
		return fmt.Errorf("move the binaries into the cache: %w", err)
	}
	fmt.Fprintf(narrate, "sandbox: built in %s\n", time.Since(started).Round(time.Second))
	return nil
}

// writeSources writes the recipe's sources to dir and creates the directory out.
func (r recipe) writeSources(sources fs.FS, dir, out string) error {
	if err := os.MkdirAll(out, 0o755); err != nil {
		return fmt.Errorf("create the build directory: %w", err)
	}
	for _, name := range r.sources {
		data, err := fs.ReadFile(sources, name)
		if err != nil {
			return fmt.Errorf("read the sources of %s: %w", r.what, err)
		}
		target := filepath.Join(dir, filepath.FromSlash(laidOut(name)))
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return fmt.Errorf("create the build directory: %w", err)
		}
		if err := os.WriteFile(target, data, 0o644); err != nil {
			return fmt.Errorf("write the sources of %s: %w", r.what, err)
		}
	}
	return nil
}

// flags match the Makefile's flags, so that shared packages are compiled only once.
const flags = "-buildvcs=false -trimpath -gcflags=all=" + noDebugger

// watched returns the caller's -toolexec flag, if any. Callers use it to trace compilation; it does not change the output.
func watched(goflags string) string {
	for flag := range strings.FieldsSeq(goflags) {
		if strings.HasPrefix(flag, "-toolexec=") {
			return " " + flag
		}
	}
	return ""
}

// few is the highest CPU count at which one single-threaded compiler per CPU keeps the machine busy.
const few = 2

// alone limits each compiler to one CPU on small machines, which shortens the build by about 10%.
func alone(processors int) []string {
	if processors > few {
		return nil
	}
	return []string{"GOMAXPROCS=1"}
}

const noDebugger = "-dwarf=false"

// interruptGrace is how long an interrupted build may take to clean up.
const interruptGrace = 10 * time.Second

// run executes the step under temp and reports its progress. On failure, the error includes the end of the output.
func (s step) run(ctx context.Context, temp string, narrate io.Writer) error {
	fmt.Fprintf(narrate, "sandbox: building %s\n", s.what)
	cmd := exec.CommandContext(ctx, s.command[0], s.command[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets Go remove its large work directory
	cmd.WaitDelay = interruptGrace
	cmd.Dir = filepath.Join(temp, s.dir)
	cmd.Env = append(os.Environ(), append([]string{
		"CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=" + flags + fmt.Sprintf(" -p=%d", runtime.NumCPU()) + watched(os.Getenv("GOFLAGS")),
	}, s.env...)...)
	cmd.Env = append(cmd.Env, alone(runtime.NumCPU())...)
	said := &progress{what: s.short, narrate: narrate, now: time.Now, said: time.Now()}
	if s.short != "" {
		said.of = toCompile(ctx, cmd)
	}
	cmd.Stdout, cmd.Stderr = said, said
	if err := cmd.Run(); err != nil {
		return errors.Join(fmt.Errorf("build %s: %s: %w", s.what, strings.Join(s.command, " "), err), errors.New(said.String()))
	}
	return nil
}

// tail keeps the last bytes written to it, which are enough to diagnose a failed build.
type tail struct{ kept []byte }

const tailBytes = 4096

// Write never fails.
func (t *tail) Write(data []byte) (int, error) {
	t.kept = append(t.kept, data...)
	if len(t.kept) > tailBytes {
		t.kept = t.kept[len(t.kept)-tailBytes:]
	}
	return len(data), nil
}
