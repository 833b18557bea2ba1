package binaries

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"
)

func testSources() fstest.MapFS {
	sources := fstest.MapFS{"go.sum": {Data: []byte{}}}
	for _, name := range (ContainersRuntime{}).recipe().sources {
		sources[name] = &fstest.MapFile{Data: []byte("module x\n")}
	}
	sources["controlplane/main.go"] = &fstest.MapFile{Data: []byte("package main\n")}
	return sources
}

func TestCacheKeyDependsOnSources(t *testing.T) {
	first, err := LocateInCache("/cache", testSources())
	if err != nil {
		t.Fatal(err)
	}
	again, err := LocateInCache("/cache", testSources())
	if err != nil || again != first {
		t.Errorf("the same sources gave %v and %v (%v)", first, again, err)
	}
	changed := testSources()
	changed["controlplane/main.go"].Data = append(changed["controlplane/main.go"].Data, '\n')
	if other, err := LocateInCache("/cache", changed); err != nil || other == first {
		t.Errorf("other sources gave the same directory %v (%v)", other, err)
	}
	if _, err := LocateInCache("/cache", fstest.MapFS{}); err == nil {
		t.Error("expected an error for missing sources")
	}
}

// installFakeGoCommand puts a fake go command first in PATH. The command logs each call to the returned file, then creates the requested
// outputs or fails.
func installFakeGoCommand(t *testing.T, fails bool) (calls string) {
	t.Helper()
	dir := t.TempDir()
	calls = filepath.Join(dir, "calls")
	script := "#!/bin/sh\necho \"$CGO_ENABLED $*\" >> " + calls + "\n"
	if fails {
		script += "echo 'main.go:1: it does not compile' >&2; exit 1\n"
	} else {
		script += "case \"$1\" in\n" +
			"build) while [ $# -gt 0 ]; do [ \"$1\" = -o ] && out=$2; last=$1; shift; done; case \"$out\" in\n" +
			"*/etcd-*) mkdir -p \"${out%/*}\"; echo > \"$out\" ;; */) echo > \"$out${last##*/}\" ;; *) echo > \"$out\" ;; esac ;;\n" +
			"install) for p; do case \"$p\" in *@*) p=${p%@*}; p=${p%/v5}; echo > \"$GOBIN/${p##*/}\" ;; esac; done ;;\nesac\n"
	}
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	return calls
}

// readBuildCalls returns the logged calls, except those of `go list`.
func readBuildCalls(t *testing.T, calls string) []string {
	t.Helper()
	data, err := os.ReadFile(calls)
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(strings.TrimSpace(string(data)), "\n"), func(call string) bool {
		return strings.HasPrefix(call, "0 list")
	})
}

func TestEnsureBuildsOnceForConcurrentCallers(t *testing.T) {
	calls, cache := installFakeGoCommand(t, false), t.TempDir()
	var group sync.WaitGroup
	failures := make(chan error, 5)
	for range 5 {
		group.Go(func() {
			_, err := Ensure(context.Background(), cache, testSources(), io.Discard)
			failures <- err
		})
	}
	group.Wait()
	close(failures)
	for err := range failures {
		if err != nil {
			t.Error(err)
		}
	}
	lines := readBuildCalls(t, calls)
	if len(lines) != 2 {
		t.Errorf("five callers made %d builds: %q", len(lines), lines)
	}
	if !strings.Contains(lines[0], "gitVersion="+KubernetesVersion) || !strings.HasPrefix(lines[0], "0 build") {
		t.Errorf("the control plane was built by: %s", lines[0])
	}
	set, err := LocateInCache(cache, testSources())
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(multiCallComponentNames(), "kustomize") {
		if _, err := os.Stat(set.Path(name)); err != nil {
			t.Errorf("%s was not built: %v", name, err)
		}
	}
}

func TestFailedBuildReportsOutputAndCleansUp(t *testing.T) {
	installFakeGoCommand(t, true)
	cache := t.TempDir()
	var progressOut strings.Builder
	set, err := Ensure(context.Background(), cache, testSources(), &progressOut)
	if err == nil || !strings.Contains(err.Error(), "it does not compile") {
		t.Errorf("the compiler output is missing: %v", err)
	}
	if !strings.Contains(progressOut.String(), controlPlaneRecipe().typicalDuration) {
		t.Errorf("the build duration was not announced: %q", progressOut.String())
	}
	entries, err := os.ReadDir(filepath.Dir(set.Dir))
	if err != nil || len(entries) != 0 {
		t.Errorf("left in the cache: %v, %v", entries, err)
	}
}

// A package that the Makefile and the sandbox compile with different flags is compiled twice, and so is every package that imports it.
func TestInliningFlagsMatchMakefile(t *testing.T) {
	makefile, err := os.ReadFile("testdata/Makefile") // a symlink, because Go's test cache ignores paths outside the module
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(makefile), "\nNO_INLINING ")
	line, _, _ := strings.Cut(rest, "\n")
	for _, module := range sharedModulesWithoutInlining() {
		if !slices.Contains(strings.Fields(line), module) {
			t.Errorf("the Makefile's NO_INLINING lacks %s", module)
		}
	}
	if flag := "'" + noInliningFlag("$(module)") + "'"; !strings.Contains(rest, flag) {
		t.Errorf("the Makefile does not use the flag %s", flag)
	}
}

func TestBuildReportsProgress(t *testing.T) {
	var progressOut strings.Builder
	now := time.Unix(0, 0)
	p := &progressWriter{label: "it", total: 40, out: &progressOut, now: func() time.Time { return now }, lastReport: now}
	for i := range 30 {
		now = now.Add(time.Second)
		fmt.Fprintf(p, "example.com/package%d\n", i)
	}
	fmt.Fprint(p, "# example.com/broken\nbroken.go:1:2: it does not com")
	fmt.Fprint(p, "pile\n")
	if got := progressOut.String(); got != "sandbox: building it: 15 of 40 packages\nsandbox: building it: 30 of 40 packages\n" {
		t.Errorf("output: %q", got)
	}
	if got := p.String(); got != "# example.com/broken\nbroken.go:1:2: it does not compile" {
		t.Errorf("retained error output: %q", got)
	}
}

func TestTailBufferKeepsLastBytes(t *testing.T) {
	buffer := &tailBuffer{}
	for i := range 2000 {
		fmt.Fprintf(buffer, "line %d\n", i)
	}
	if got := string(buffer.data); len(got) > tailBufferSize || !strings.HasSuffix(got, "line 1999\n") {
		t.Errorf("kept %d bytes, ending in %q", len(got), got[len(got)-20:])
	}
}

func TestEnsureContainersPutsAllBinariesInOneDirectory(t *testing.T) {
	calls, cache := installFakeGoCommand(t, false), t.TempDir()
	base, err := Ensure(t.Context(), cache, testSources(), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	set, err := ContainersRuntime{Kubernetes: base}.Ensure(t.Context(), cache, testSources(), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(multiCallComponentNames(), "ctr", "runc", "host-local", "coredns", "kube-router", "pause", "kustomize") {
		if _, err := os.Stat(set.Path(name)); err != nil {
			t.Errorf("%s is missing: %v", name, err)
		}
	}
	for _, image := range set.ImageArchives() {
		if info, err := os.Stat(image.Path); err != nil || info.Size() == 0 {
			t.Errorf("image %s is missing: %v", image.Ref, err)
		}
	}
	for _, line := range readBuildCalls(t, calls) {
		if cgo := strings.HasPrefix(line, "1 "); cgo != strings.HasSuffix(line, "opencontainers/runc") {
			t.Errorf("only runc is built with CGO: %s", line)
		}
	}
}

func TestVersionConstantsMatchModuleFiles(t *testing.T) {
	pins := map[string]string{
		"containerd":  "github.com/containerd/containerd/v2 " + ContainerdVersion,
		"runc":        "github.com/opencontainers/runc " + RuncVersion,
		"cni":         "github.com/containernetworking/plugins " + CNIVersion,
		"coredns":     "github.com/coredns/coredns " + CoreDNSVersion,
		"kube-router": "github.com/cloudnativelabs/kube-router/v2 " + KubeRouterVersion,
	}
	pins["metallb"] = metalLBModule + " " + MetalLBVersion
	pins["nats"] = natsServerModule + " " + NATSVersion
	pins["nats-previous"] = natsServerModule + " " + NATSPreviousVersion
	for _, version := range append(EtcdVersions(), OlderEtcdVersion) {
		pins[etcdModuleName(version)] = "go.etcd.io/etcd/server/v3 " + version
	}
	for _, version := range OlderKubernetesVersions() {
		pins["kubernetes-"+minorVersion(version)] = "k8s.io/kubernetes " + version + " "
	}
	for component, pin := range pins {
		data, err := os.ReadFile(filepath.Join("..", "..", "components", component+".mod"))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(data), pin) {
			t.Errorf("components/%s.mod does not require %s", component, pin)
		}
	}
	data, err := os.ReadFile(filepath.Join("..", "..", "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(data), "k8s.io/kubernetes "+KubernetesVersion+"\n") {
		t.Errorf("go.mod does not require Kubernetes %s", KubernetesVersion)
	}
}
