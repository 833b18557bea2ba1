package binaries

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Prebuilt is a control plane that the sandbox did not compile.
type Prebuilt struct {
	Set
	Version string // of Kubernetes, such as v1.34.3
}

// Selector finds a control plane that does not have to be compiled.
type Selector struct {
	Dir             string   // named by the user; may be empty
	Failed          []string // directories of earlier results that did not start
	Cache           string
	Sources         fs.FS
	Installers      []string // see FindCondaInstallers
	DownloadTimeout time.Duration
	Progress        io.Writer

	withNodes bool // also download kubelet, kube-proxy and kubectl
}

// DefaultDownloadTimeout limits the download from conda-forge, after which Kubernetes is compiled instead.
const DefaultDownloadTimeout = 5 * time.Minute

// Select tries Dir, a cached source build and conda-forge, in that order, and reports its choice and each rejection to Progress. A zero
// result selects [Ensure]. It fails only if ctx is done.
func (s Selector) Select(ctx context.Context) (Prebuilt, error) {
	if s.Dir != "" && len(s.Failed) == 0 { // after any failure, Dir has already been tried
		found, err := InspectPrebuilt(ctx, s.Dir)
		if ctx.Err() != nil || s.reportCandidate(s.Dir, found, err) {
			return found, ctx.Err()
		}
	}
	if set, err := controlPlaneRecipe().locateInCache(s.Cache, s.Sources); err == nil && set.isBuilt() {
		fmt.Fprintf(s.Progress, "sandbox: using Kubernetes %s from the cached source build\n", KubernetesVersion)
		return Prebuilt{}, nil
	}
	return s.selectDownload(ctx)
}

// SelectWithNodes returns conda-forge's control plane with kubelet, kube-proxy and kubectl. Unlike Select, it ignores Dir and any cached
// source build, so that the version under test does not depend on what ran before. A zero result selects [Ensure].
func (s Selector) SelectWithNodes(ctx context.Context) (Prebuilt, error) {
	s.withNodes = true
	return s.selectDownload(ctx)
}

func (s Selector) selectDownload(ctx context.Context) (Prebuilt, error) {
	if found, err := s.ensureDownloaded(ctx); ctx.Err() != nil || s.reportCandidate(condaChannel, found, err) {
		return found, ctx.Err()
	}
	fmt.Fprintf(s.Progress, "sandbox: using Kubernetes %s, compiled from source\n", KubernetesVersion)
	return Prebuilt{}, nil
}

func (s Selector) reportCandidate(source string, found Prebuilt, err error) (usable bool) {
	if err != nil {
		fmt.Fprintf(s.Progress, "sandbox: cannot use %s: %s\n", source, strings.ReplaceAll(err.Error(), "\n", "\n  "))
		return false
	}
	fmt.Fprintf(s.Progress, "sandbox: using Kubernetes %s from %s\n", found.Version, source)
	return true
}

// oldestEtcdVersion is the oldest release that was tested as the API server's storage.
const oldestEtcdVersion = "3.4.16"

// InspectPrebuilt checks that dir has all control plane components, that they run on this machine, and that their versions are supported.
// The result has the absolute path of dir.
func InspectPrebuilt(ctx context.Context, dir string) (Prebuilt, error) {
	return inspectComponents(ctx, dir, coreComponentNames())
}

// inspectComponents is like InspectPrebuilt for the given components, of which the first is etcd.
func inspectComponents(ctx context.Context, dir string, names []string) (Prebuilt, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return Prebuilt{}, err
	}
	set, versions := Set{Dir: dir}, map[string]string{}
	var problems error
	for _, name := range names {
		versions[name], err = readVersion(ctx, set.Path(name))
		problems = errors.Join(problems, err)
	}
	if problems != nil {
		return Prebuilt{}, problems
	}
	version := versions["kube-apiserver"]
	minor, oldest, newest := minorVersion(version), minorVersion(OlderKubernetesVersions()[0]), minorVersion(KubernetesVersion)
	if isOlder(minor, oldest) || isOlder(newest, minor) {
		return Prebuilt{}, fmt.Errorf("kube-apiserver %s is not supported: use %s to %s", version, oldest, newest)
	}
	if isOlder(versions["etcd"], oldestEtcdVersion) {
		return Prebuilt{}, fmt.Errorf("etcd %s is not supported: use v%s or newer", versions["etcd"], oldestEtcdVersion)
	}
	for _, name := range names[1:] {
		if minorVersion(versions[name]) != minor {
			return Prebuilt{}, fmt.Errorf("%s is %s, but kube-apiserver is %s: use the same minor version", name, versions[name], version)
		}
	}
	return Prebuilt{Set: set, Version: version}, nil
}

const versionTimeout = 30 * time.Second

var versionPattern = regexp.MustCompile(`(?m)^(?:Kubernetes v|Client Version: v|etcd Version: )(\d+\.\d+\.\d+)`)

// readVersion runs a component, and returns its version with a leading "v" and without a vendor's suffix.
func readVersion(ctx context.Context, path string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	if _, err := exec.LookPath(path); err != nil {
		return "", fmt.Errorf("%s is missing or not executable", filepath.Base(path))
	}
	args := []string{"--version"}
	if filepath.Base(path) == "kubectl" {
		args = []string{"version", "--client", "--kubeconfig", os.DevNull}
	}
	output, err := runProcessGroup(ctx, nil, path, args...)
	if err != nil {
		return "", fmt.Errorf("%s does not run on %s/%s: %w", filepath.Base(path), runtime.GOOS, runtime.GOARCH, err)
	}
	match := versionPattern.FindStringSubmatch(output)
	if match == nil {
		return "", fmt.Errorf("`%s %s` printed no version: %.80q", filepath.Base(path), args[0], output)
	}
	return "v" + match[1], nil
}

// isOlder compares versions that consist of numbers and dots, with an optional leading "v".
func isOlder(a, b string) bool {
	split := func(version string) []string { return strings.Split(strings.TrimPrefix(version, "v"), ".") }
	return slices.CompareFunc(split(a), split(b), func(a, b string) int {
		x, _ := strconv.Atoi(a)
		y, _ := strconv.Atoi(b)
		return cmp.Compare(x, y)
	}) < 0
}

// runProcessGroup runs a program with additional environment variables, and returns the end of its output. When ctx is done, it kills the
// program's children too.
func runProcessGroup(ctx context.Context, env []string, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	tail := &tailBuffer{}
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Environ(), env...), tail, tail
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = interruptGracePeriod
	err := cmd.Run()
	output := strings.TrimSpace(string(tail.data))
	if err == nil {
		return output, nil
	}
	if err = cmp.Or(context.Cause(ctx), err); output != "" {
		const maxLines = 10
		lines := strings.Split(output, "\n")
		err = fmt.Errorf("%w\n%s", err, strings.Join(lines[max(0, len(lines)-maxLines):], "\n"))
	}
	return "", err
}
