package binaries

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func writeScript(t *testing.T, path, body string) string {
	t.Helper()
	assert.NilError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+body+"\n"), 0o755))
	return path
}

// newComponents returns a directory of programs that print their version.
func newComponents(t *testing.T, kubernetes, etcd string) string {
	t.Helper()
	set := Set{Dir: t.TempDir()}
	writeScript(t, set.Path("etcd"), "echo etcd Version: "+etcd+"; echo Go Version: go1.13.15")
	for _, name := range multiCallComponentNames()[1:] {
		writeScript(t, set.Path(name), "echo Kubernetes "+kubernetes)
	}
	writeScript(t, set.Path("kubectl"), `[ "$1 $2" = "version --client" ] && echo Client Version: `+kubernetes)
	return set.Dir
}

// newInstaller returns a program that installs valid components in $bin, and then runs a script.
func newInstaller(t *testing.T, script string) string {
	t.Helper()
	return writeScript(t, filepath.Join(t.TempDir(), "conda"),
		fmt.Sprintf(`bin=$3/bin; mkdir -p "$bin" "$CONDA_PKGS_DIRS"; cp %q/* "$bin"; %s`, newComponents(t, "v1.34.3", "3.4.16"), script))
}

func newSelector(t *testing.T, installers ...string) Selector {
	t.Helper()
	return Selector{Cache: t.TempDir(), Sources: testSources(), Installers: installers, DownloadTimeout: time.Minute, Progress: t.Output()}
}

func assertSelects(t *testing.T, s Selector, dir string) {
	t.Helper()
	selected, err := s.Select(t.Context())
	assert.NilError(t, err)
	assert.Equal(t, selected.Dir, dir)
}

func assertNothingDownloaded(t *testing.T, s Selector) {
	t.Helper()
	files, err := filepath.Glob(s.downloadDir() + "*")
	assert.Assert(t, err == nil && len(files) == 0, "%v, %v", files, err)
}

func TestInspectPrebuiltChecksVersions(t *testing.T) {
	for _, tt := range []struct{ kubernetes, etcd, want string }{
		{"v1.29.0", "3.4.16", "v1.29.0"},
		{"v1.34.3-eks-1", "3.10.0", "v1.34.3"},
		{minorVersion(KubernetesVersion) + ".99", "3.7.3", minorVersion(KubernetesVersion) + ".99"},
		{"v1.28.15", "3.5.0", ""},
		{"v1.3.0", "3.5.0", ""},
		{"v1.99.0", "3.5.0", ""},
		{"v1.34.3", "3.4.9", ""},
		{"unknown", "3.5.0", ""},
	} {
		found, err := InspectPrebuilt(t.Context(), newComponents(t, tt.kubernetes, tt.etcd))
		assert.Check(t, found.Version == tt.want && (err != nil) == (tt.want == ""), "%v: %v, %v", tt, found, err)
	}
}

func TestSelectTriesEachSourceInTurn(t *testing.T) {
	s := newSelector(t, newInstaller(t, "exit 1"), newInstaller(t, ""))
	dir := newComponents(t, "v1.35.0", "3.6.0")
	t.Chdir(dir)
	s.Dir = "."
	assertSelects(t, s, dir)
	assertNothingDownloaded(t, s)
	s.Failed = []string{dir}
	assertSelects(t, s, s.downloadDir())
	s.Dir, s.Installers = t.TempDir(), nil
	assertSelects(t, s, s.downloadDir())
	s.Failed = []string{s.downloadDir()}
	assertSelects(t, s, "")
	assertSelects(t, newSelector(t), "")
}

func TestCachedSourceBuildNeedsNoDownload(t *testing.T) {
	s := newSelector(t, newInstaller(t, ""))
	set, err := controlPlaneRecipe().locateInCache(s.Cache, s.Sources)
	assert.NilError(t, errors.Join(err, os.MkdirAll(set.Dir, 0o755)))
	assertSelects(t, s, "")
	assertNothingDownloaded(t, s)
	s.Dir = newComponents(t, "v1.35.0", "3.6.0")
	assertSelects(t, s, s.Dir)
}

func TestUnusableDownloadSelectsSourceBuild(t *testing.T) {
	for name, script := range map[string]string{
		"installer fails":    "exit 1",
		"incomplete":         `rm "$bin/kube-scheduler"`,
		"not executable":     `chmod -x "$bin/etcd"`,
		"wrong architecture": `printf '\177ELF' > "$bin/kube-apiserver"`,
		"mixed versions":     `printf '#!/bin/sh\necho Kubernetes v1.33.0' > "$bin/kube-scheduler"`,
		"hangs":              "sleep 3600",
	} {
		t.Run(name, func(t *testing.T) {
			s := newSelector(t, newInstaller(t, script))
			if name == "hangs" {
				s.DownloadTimeout = 100 * time.Millisecond
			}
			assertSelects(t, s, "")
			assertNothingDownloaded(t, s)
		})
	}
}

func TestInterruptedDownloadStopsInstallerAndCachesNothing(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	assert.NilError(t, syscall.Mkfifo(fifo, 0o600))
	s := newSelector(t, newInstaller(t, fmt.Sprintf("sleep 120 > %q & wait", fifo)))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	childExited := make(chan struct{})
	go func() {
		if file, err := os.Open(fifo); err == nil { // blocks until the installer's child runs
			cancel()
			_, _ = file.Read(make([]byte, 1))
			_ = file.Close()
			close(childExited)
		}
	}()
	_, err := s.Select(ctx)
	assert.ErrorIs(t, err, context.Canceled)
	assertNothingDownloaded(t, s)
	select {
	case <-childExited:
	case <-time.After(30 * time.Second):
		t.Error("the installer's child is still running")
	}
}

func TestDamagedDownloadIsReplaced(t *testing.T) {
	s := newSelector(t, newInstaller(t, ""))
	assertSelects(t, s, s.downloadDir())
	assert.NilError(t, os.Truncate(filepath.Join(s.downloadDir(), "etcd"), 0))
	assertSelects(t, s, s.downloadDir())
	_, err := InspectPrebuilt(t.Context(), s.downloadDir())
	assert.NilError(t, err)
}

func TestTestsGetPinnedVersionDespitePrebuiltBinaries(t *testing.T) {
	s := newSelector(t, newInstaller(t, ""))
	assertSelects(t, s, s.downloadDir())
	t.Setenv("CONTROL_PLANE_DIR", s.downloadDir())
	t.Setenv("CONDA_EXE", s.Installers[0])
	installFakeGoCommand(t, false)
	full, err := EnsureKubernetesVersion(t.Context(), s.Cache, s.Sources, "", t.Output())
	assert.NilError(t, err)
	assert.Check(t, strings.Contains(full.Dir, KubernetesVersion), full)
}

func TestContainersRuntimeUsesDownloadedKubernetes(t *testing.T) {
	s := newSelector(t, newInstaller(t, `case "$*" in *kubernetes-node=*kubernetes-client=*) ;; *) rm "$bin/kubelet" ;; esac`))
	assertSelects(t, s, s.downloadDir()) // the demo's download has no kubelet
	calls := installFakeGoCommand(t, false)
	_, err := Ensure(t.Context(), s.Cache, s.Sources, t.Output())
	assert.NilError(t, errors.Join(err, os.Remove(calls)))
	downloaded, err := s.SelectWithNodes(t.Context())
	assert.NilError(t, err)
	assert.Equal(t, downloaded.Version, "v1.34.3", "a cached source build must not change the version")

	ensure := func(light bool) Set {
		set, err := ContainersRuntime{Kubernetes: downloaded.Set, Light: light}.Ensure(t.Context(), s.Cache, s.Sources, t.Output())
		assert.NilError(t, err)
		found, err := inspectComponents(t.Context(), set.Dir, multiCallComponentNames())
		assert.NilError(t, err)
		assert.Equal(t, found.Version, downloaded.Version)
		return set
	}
	light := ensure(true)
	assert.Equal(t, light.ImageArchives()[len(light.ImageArchives())-1].Ref, EtcdImage(EtcdVersions()[0]))
	for _, call := range readBuildCalls(t, calls) {
		assert.Check(t, !strings.Contains(call, "controlplane") && !strings.Contains(call, "kube-router"), call)
	}
	full := ensure(false)
	assert.Equal(t, len(full.ImageArchives()), len(light.ImageArchives())+len(EtcdVersions())-1)
	assert.Equal(t, ensure(true), full)
}

func TestCompiledEtcdReplacesDownloadedOne(t *testing.T) {
	s := newSelector(t, newInstaller(t, ""))
	downloaded, err := s.SelectWithNodes(t.Context())
	assert.NilError(t, err)
	installFakeGoCommand(t, false)
	set, err := EnsureStorageEtcd(t.Context(), downloaded.Set, s.Cache, s.Sources, t.Output())
	assert.NilError(t, err)
	set, err = EnsureKustomize(t.Context(), set, s.Cache, t.Output())
	assert.NilError(t, err)
	for _, name := range append(multiCallComponentNames(), "kustomize") {
		path, err := filepath.EvalSymlinks(set.Path(name))
		assert.NilError(t, err)
		isDownloaded := filepath.Base(filepath.Dir(path)) == filepath.Base(downloaded.Dir)
		assert.Check(t, isDownloaded == (name != "etcd" && name != "kustomize"), path)
	}
}

func TestUnusableNodeComponentsSelectSourceBuild(t *testing.T) {
	for name, installers := range map[string][]string{
		"no installer":   nil,
		"no kubelet":     {newInstaller(t, `rm "$bin/kubelet"`)},
		"mixed versions": {newInstaller(t, `printf '#!/bin/sh\necho Kubernetes v1.33.0' > "$bin/kube-proxy"`)},
	} {
		s := newSelector(t, installers...)
		selected, err := s.SelectWithNodes(t.Context())
		assert.Check(t, err == nil && selected == Prebuilt{}, "%s: %v, %v", name, selected, err)
		assertNothingDownloaded(t, s)
	}
}

func TestFindCondaInstallersIncludesShellHooks(t *testing.T) {
	micromamba, conda := writeScript(t, filepath.Join(t.TempDir(), "micromamba"), ""), newInstaller(t, "")
	t.Setenv("PATH", filepath.Dir(micromamba))
	env := map[string]string{"MAMBA_EXE": micromamba, "CONDA_EXE": conda}
	found := FindCondaInstallers(func(name string) string { return env[name] })
	assert.Check(t, slices.Equal(found, []string{micromamba, conda}), "%v", found)
}
