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

// buildStep is one build command.
type buildStep struct {
	description   string // what is built, and how long it usually takes
	progressLabel string // enables progress reports; the command must be `go build -v` of one package
	dir           string // relative to the temporary directory
	env           []string
	command       []string
}

// Ensure returns the binaries of the simulated runtime, and builds them if they are not cached. Concurrent calls are safe: one builds
// while the others wait. A failed or killed build leaves no partial result under the final name.
func Ensure(ctx context.Context, cache string, sources fs.FS, progressOut io.Writer) (Set, error) {
	return controlPlaneRecipe().ensureBuilt(ctx, cache, sources, progressOut)
}

// EnsureStorageEtcd returns the binaries of base, a result of [Selector.SelectWithNodes], with a compiled etcd. conda-forge's etcd 3.4.16
// sends no progress notifications, so the API server cannot start a watch at the most recent revision while other resources change.
func EnsureStorageEtcd(ctx context.Context, base Set, cache string, sources fs.FS, progressOut io.Writer) (Set, error) {
	version := EtcdVersions()[0]
	return buildRecipe{
		name: "storage", description: "etcd for the API servers", typicalDuration: "about 2 minutes",
		sources: moduleFiles(etcdModuleName(version)), versions: []string{filepath.Base(base.Dir)},
		steps: func(out string) []buildStep { return etcdBuildSteps(out, version)[:1] },
		postBuild: func(out string) error {
			if err := os.Rename(filepath.Join(out, "etcd-"+version, "etcd"), filepath.Join(out, "etcd")); err != nil {
				return fmt.Errorf("move etcd next to the downloaded binaries: %w", err)
			}
			return errors.Join(os.Remove(filepath.Join(out, "etcd-"+version)), symlinkBaseBinaries(base, out))
		},
	}.ensureBuilt(ctx, cache, sources, progressOut)
}

// EnsureKustomize returns a set with kustomize and the binaries of base, a result of [EnsureStorageEtcd].
func EnsureKustomize(ctx context.Context, base Set, cache string, progressOut io.Writer) (Set, error) {
	return buildRecipe{
		name: "kustomize", description: "kustomize", typicalDuration: "half a minute",
		versions:  []string{filepath.Base(base.Dir), KustomizeVersion},
		steps:     func(out string) []buildStep { return []buildStep{kustomizeBuildStep(out)} },
		postBuild: func(out string) error { return symlinkBaseBinaries(base, out) },
	}.ensureBuilt(ctx, cache, nil, progressOut)
}

// ContainersRuntime selects a variant of the containers runtime.
type ContainersRuntime struct {
	Kubernetes Set  // a result of [Ensure] or [EnsureStorageEtcd]
	Light      bool // omit kube-router, and all etcd images but the first
}

// Ensure builds the runtime if it is not cached. The result includes the Kubernetes binaries. A cached full runtime replaces a light one.
func (r ContainersRuntime) Ensure(ctx context.Context, cache string, sources fs.FS, progressOut io.Writer) (Set, error) {
	full, err := ContainersRuntime{Kubernetes: r.Kubernetes}.recipe().locateInCache(cache, sources)
	if err != nil || full.isBuilt() {
		return full, err
	}
	return r.recipe().ensureBuilt(ctx, cache, sources, progressOut)
}

func (r buildRecipe) ensureBuilt(ctx context.Context, cache string, sources fs.FS, progressOut io.Writer) (Set, error) {
	set, err := r.locateInCache(cache, sources)
	if err != nil || set.isBuilt() {
		return set, err
	}
	lock := filepath.Join(cache, "locks", "build.lock")
	if held, err := state.IsFileLocked(lock); err == nil && held {
		fmt.Fprintln(progressOut, "sandbox: waiting for another `sandbox build` to finish, which may take several minutes")
	}
	unlock, err := state.AcquireFileLock(ctx, lock, "another `sandbox build`")
	if err != nil {
		return set, err
	}
	defer unlock()
	if set.isBuilt() {
		return set, nil
	}
	return set, r.build(ctx, set, sources, progressOut)
}

// isBuilt only checks that the directory exists, because a build creates it with an atomic rename.
func (s Set) isBuilt() bool {
	_, err := os.Stat(s.Dir)
	return err == nil
}

// build builds the binaries in a temporary directory, then renames it to set.Dir.
func (r buildRecipe) build(ctx context.Context, set Set, sources fs.FS, progressOut io.Writer) error {
	started := time.Now()
	fmt.Fprintf(progressOut, "sandbox: building %s into %s: %s on two cores the first time, less when Go's build cache is warm\n",
		r.description,
		set.Dir, r.typicalDuration)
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
		if err := step.run(ctx, temp, progressOut); err != nil {
			return err
		}
	}
	if r.postBuild != nil {
		if err := r.postBuild(out); err != nil {
			return err
		}
	}
	if err := os.Rename(out, set.Dir); err != nil {
		return fmt.Errorf("move the binaries into the cache: %w", err)
	}
	fmt.Fprintf(progressOut, "sandbox: built in %s\n", time.Since(started).Round(time.Second))
	return nil
}

// writeSources writes the recipe's sources to dir and creates the directory out.
func (r buildRecipe) writeSources(sources fs.FS, dir, out string) error {
	if err := os.MkdirAll(out, 0o755); err != nil {
		return fmt.Errorf("create the build directory: %w", err)
	}
	for _, name := range r.sources {
		data, err := fs.ReadFile(sources, name)
		if err != nil {
			return fmt.Errorf("read the sources of %s: %w", r.description, err)
		}
		target := filepath.Join(dir, filepath.FromSlash(sourcePathInBuildDir(name)))
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return fmt.Errorf("create the build directory: %w", err)
		}
		if err := os.WriteFile(target, data, 0o644); err != nil {
			return fmt.Errorf("write the sources of %s: %w", r.description, err)
		}
	}
	return nil
}

// commonGoFlags returns the GOFLAGS of every build. They include the Makefile's flags, so that shared packages are compiled only once.
func commonGoFlags() string {
	flags := []string{"-buildvcs=false", "-trimpath", "-gcflags=all=" + noDWARFFlag}
	for _, module := range append(sharedModulesWithoutInlining(), componentModulesWithoutInlining()...) {
		flags = append(flags, "'"+noInliningFlag(module)+"'")
	}
	return strings.Join(flags, " ")
}

// noInliningFlag cuts the compile time of a module's packages by 10 to 50%, which matters more than the speed of the components.
func noInliningFlag(module string) string { return "-gcflags=" + module + "/...=-l " + noDWARFFlag }

// sharedModulesWithoutInlining returns the modules of the Makefile's NO_INLINING that the components import too.
func sharedModulesWithoutInlining() []string {
	return []string{"k8s.io/api", "k8s.io/client-go", "github.com/google/gnostic-models"}
}

// componentModulesWithoutInlining returns large modules that the Makefile does not build.
func componentModulesWithoutInlining() []string {
	return []string{
		"k8s.io/kubernetes", "k8s.io/kube-aggregator", "k8s.io/cloud-provider", "k8s.io/kubectl", "k8s.io/dynamic-resource-allocation",
		"go.etcd.io/etcd/server/v3", "github.com/google/cadvisor", "github.com/containerd/containerd/v2", "github.com/coredns",
		"github.com/cloudnativelabs", "github.com/nats-io",
	}
}

// inheritedToolexecFlag returns the caller's -toolexec flag, if any. Callers use it to trace compilation; it does not change the output.
func inheritedToolexecFlag(goflags string) string {
	for flag := range strings.FieldsSeq(goflags) {
		if strings.HasPrefix(flag, "-toolexec=") {
			return " " + flag
		}
	}
	return ""
}

// lowCPUCount is the highest CPU count at which one single-threaded compiler per CPU keeps the machine busy.
const lowCPUCount = 2

// compilerGOMAXPROCSEnv limits each compiler to one CPU on small machines, which shortens the build by about 10%.
func compilerGOMAXPROCSEnv(cpus int) []string {
	if cpus > lowCPUCount {
		return nil
	}
	return []string{"GOMAXPROCS=1"}
}

const noDWARFFlag = "-dwarf=false"

// interruptGracePeriod is how long an interrupted build may take to clean up.
const interruptGracePeriod = 10 * time.Second

// run executes the step under temp and reports its progress. On failure, the error includes the end of the output.
func (s buildStep) run(ctx context.Context, temp string, progressOut io.Writer) error {
	fmt.Fprintf(progressOut, "sandbox: building %s\n", s.description)
	cmd := exec.CommandContext(ctx, s.command[0], s.command[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets Go remove its large work directory
	cmd.WaitDelay = interruptGracePeriod
	cmd.Dir = filepath.Join(temp, s.dir)
	cmd.Env = append(os.Environ(), append([]string{
		"CGO_ENABLED=0", "GOWORK=off",
		fmt.Sprintf("GOFLAGS=%s -p=%d%s", commonGoFlags(), runtime.NumCPU(), inheritedToolexecFlag(os.Getenv("GOFLAGS"))),
	}, s.env...)...)
	cmd.Env = append(cmd.Env, compilerGOMAXPROCSEnv(runtime.NumCPU())...)
	output := &progressWriter{label: s.progressLabel, out: progressOut, now: time.Now, lastReport: time.Now()}
	if s.progressLabel != "" {
		output.total = countStalePackages(ctx, cmd)
	}
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Run(); err != nil {
		return errors.Join(fmt.Errorf("build %s: %s: %w", s.description, strings.Join(s.command, " "), err), errors.New(output.String()))
	}
	return nil
}

// tailBuffer keeps the last bytes written to it, which are enough to diagnose a failed build.
type tailBuffer struct{ data []byte }

const tailBufferSize = 4096

// Write never fails.
func (t *tailBuffer) Write(data []byte) (int, error) {
	t.data = append(t.data, data...)
	if len(t.data) > tailBufferSize {
		t.data = t.data[len(t.data)-tailBufferSize:]
	}
	return len(data), nil
}
