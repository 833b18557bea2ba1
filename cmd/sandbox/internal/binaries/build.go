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
	short   string // what a long build calls itself while it says how far it is; it is a `go build -v` of one package
	dir     string // relative to the temporary directory
	env     []string
	command []string
}

// Ensure gives the built binaries of the simulated runtime, building them first if they are missing.
// Several callers at once are safe: one builds, the others wait. A build that fails or is killed leaves
// nothing in the cache's place. Progress goes to narrate.
func Ensure(ctx context.Context, cache string, sources fs.FS, narrate io.Writer) (Set, error) {
	return controlPlane().ensure(ctx, cache, sources, narrate)
}

// EnsureLight gives what the demo runs: the control plane with fewer controllers, which is built sooner. Where the
// whole one was built already, that is it.
func EnsureLight(ctx context.Context, cache string, sources fs.FS, narrate io.Writer) (Set, error) {
	whole, err := controlPlane().locate(cache, sources)
	if err != nil || whole.complete() {
		return whole, err
	}
	return light().ensure(ctx, cache, sources, narrate)
}

// EnsureContainers does what Ensure does for the containers runtime, whose set holds that of the simulated one.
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

// complete tells whether the set was built: the directory appears in one rename.
func (s Set) complete() bool {
	_, err := os.Stat(s.Dir)
	return err == nil
}

// build makes the binaries beside their place and moves them there at the end.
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

// writeSources lays out the modules that are built from, and makes out.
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

// flags are for all builds: those with which `make` compiles, so that nothing that both need is compiled twice.
const flags = "-buildvcs=false -trimpath -gcflags=all=" + noDebugger

// watched keeps the caller's -toolexec, by which it learns what is compiled; with it the same comes out.
func watched(goflags string) string {
	for flag := range strings.FieldsSeq(goflags) {
		if strings.HasPrefix(flag, "-toolexec=") {
			return " " + flag
		}
	}
	return ""
}

// few processors are kept busy by as many compilers.
const few = 2

// alone has each compiler use one processor, where there are few: together they then take a tenth less time.
func alone(processors int) []string {
	if processors > few {
		return nil
	}
	return []string{"GOMAXPROCS=1"}
}

// noDebugger leaves out what only a debugger needs.
const noDebugger = "-dwarf=false"

// interruptGrace is how long an interrupted build may take to clear away after itself.
const interruptGrace = 10 * time.Second

// run executes the step below temp, says how far it is, and repeats the end of what it wrote in the error.
func (s step) run(ctx context.Context, temp string, narrate io.Writer) error {
	fmt.Fprintf(narrate, "sandbox: building %s\n", s.what)
	cmd := exec.CommandContext(ctx, s.command[0], s.command[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // Go then removes its work directory, of hundreds of megabytes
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

// tail keeps the last bytes written to it: enough of a compiler's output to see what went wrong.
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
