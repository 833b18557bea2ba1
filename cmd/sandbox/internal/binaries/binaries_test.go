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
	for _, name := range containers(Set{}).sources {
		sources[name] = &fstest.MapFile{Data: []byte("module x\n")}
	}
	for _, name := range []string{
		"main.go", "light/main.go", "light/controllers.go", "light/jobs.go", "light/scheduler.go", "placement/placement.go",
	} {
		sources["controlplane/"+name] = &fstest.MapFile{Data: []byte("package main\n")}
	}
	return sources
}

func TestTheKeyFollowsTheSources(t *testing.T) {
	first, err := Locate("/cache", testSources())
	if err != nil {
		t.Fatal(err)
	}
	again, err := Locate("/cache", testSources())
	if err != nil || again != first {
		t.Errorf("the same sources gave %v and %v (%v)", first, again, err)
	}
	changed := testSources()
	changed["controlplane/main.go"].Data = append(changed["controlplane/main.go"].Data, '\n')
	if other, err := Locate("/cache", changed); err != nil || other == first {
		t.Errorf("other sources gave the same directory %v (%v)", other, err)
	}
	if _, err := Locate("/cache", fstest.MapFS{}); err == nil {
		t.Error("expected an error for missing sources")
	}
}

// compiler puts a fake go command first in PATH. The command logs each call to the returned file, then creates the requested outputs or
// fails.
func compiler(t *testing.T, fails bool) (calls string) {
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

// builds returns the logged calls, except those of `go list`.
func builds(t *testing.T, calls string) []string {
	t.Helper()
	data, err := os.ReadFile(calls)
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(strings.TrimSpace(string(data)), "\n"), func(call string) bool {
		return strings.HasPrefix(call, "0 list")
	})
}

func TestEnsureBuildsOnceForManyCallers(t *testing.T) {
	calls, cache := compiler(t, false), t.TempDir()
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
	lines := builds(t, calls)
	if len(lines) != 2 {
		t.Errorf("five callers made %d builds: %q", len(lines), lines)
	}
	if !strings.Contains(lines[0], "gitVersion="+KubernetesVersion) || !strings.HasPrefix(lines[0], "0 build") {
		t.Errorf("the control plane was built by: %s", lines[0])
	}
	set, err := Locate(cache, testSources())
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(components(), "kustomize") {
		if _, err := os.Stat(set.Path(name)); err != nil {
			t.Errorf("%s was not built: %v", name, err)
		}
	}
}

func TestAFailedBuildSaysWhyAndLeavesNothing(t *testing.T) {
	compiler(t, true)
	cache := t.TempDir()
	var narration strings.Builder
	set, err := Ensure(context.Background(), cache, testSources(), &narration)
	if err == nil || !strings.Contains(err.Error(), "it does not compile") {
		t.Errorf("the compiler output is missing: %v", err)
	}
	if !strings.Contains(narration.String(), controlPlane().duration) {
		t.Errorf("the build duration was not announced: %q", narration.String())
	}
	entries, err := os.ReadDir(filepath.Dir(set.Dir))
	if err != nil || len(entries) != 0 {
		t.Errorf("left in the cache: %v, %v", entries, err)
	}
}

func TestTheDemoBuildsLessUnlessAllIsThere(t *testing.T) {
	calls, cache := compiler(t, false), t.TempDir()
	light, err := EnsureLight(t.Context(), cache, testSources(), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range lightComponents() {
		if _, err := os.Stat(light.Path(name)); err != nil {
			t.Errorf("%s was not built: %v", name, err)
		}
	}
	whole, err := Ensure(t.Context(), cache, testSources(), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	made := builds(t, calls)
	again, err := EnsureLight(t.Context(), cache, testSources(), io.Discard)
	if err != nil || again != whole || again == light || len(builds(t, calls)) != len(made) {
		t.Errorf("with the full control plane at %s, the demo would run %s, %v", whole.Dir, again.Dir, err)
	}
	for _, flag := range quickly() {
		if !strings.Contains(made[0], flag) || !strings.Contains(made[1], flag) {
			t.Errorf("both must be compiled with %s, so that shared packages are compiled once: %q", flag, made[:2])
		}
	}
}

func TestABuildSaysHowFarItIs(t *testing.T) {
	var narration strings.Builder
	now := time.Unix(0, 0)
	p := &progress{what: "it", of: 40, narrate: &narration, now: func() time.Time { return now }, said: now}
	for i := range 30 {
		now = now.Add(time.Second)
		fmt.Fprintf(p, "example.com/package%d\n", i)
	}
	fmt.Fprint(p, "# example.com/broken\nbroken.go:1:2: it does not com")
	fmt.Fprint(p, "pile\n")
	if got := narration.String(); got != "sandbox: building it: 15 of 40 packages\nsandbox: building it: 30 of 40 packages\n" {
		t.Errorf("output: %q", got)
	}
	if got := p.String(); got != "# example.com/broken\nbroken.go:1:2: it does not compile" {
		t.Errorf("retained error output: %q", got)
	}
}

func TestTailKeepsTheEnd(t *testing.T) {
	kept := &tail{}
	for i := range 2000 {
		fmt.Fprintf(kept, "line %d\n", i)
	}
	if got := string(kept.kept); len(got) > tailBytes || !strings.HasSuffix(got, "line 1999\n") {
		t.Errorf("kept %d bytes, ending in %q", len(got), got[len(got)-20:])
	}
}

func TestEnsureContainersHasEverythingInOneDirectory(t *testing.T) {
	calls, cache := compiler(t, false), t.TempDir()
	set, err := EnsureContainers(context.Background(), cache, testSources(), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(components(), "ctr", "runc", "host-local", "coredns", "kube-router", "pause", "kustomize") {
		if _, err := os.Stat(set.Path(name)); err != nil {
			t.Errorf("%s is missing: %v", name, err)
		}
	}
	for _, image := range set.Images() {
		if info, err := os.Stat(image.Path); err != nil || info.Size() == 0 {
			t.Errorf("image %s is missing: %v", image.Ref, err)
		}
	}
	for _, line := range builds(t, calls) {
		if cgo := strings.HasPrefix(line, "1 "); cgo != strings.HasSuffix(line, "opencontainers/runc") {
			t.Errorf("only runc is built with CGO: %s", line)
		}
	}
}

func TestVersionsAreThoseOfTheModules(t *testing.T) {
	pins := map[string]string{
		"containerd":  "github.com/containerd/containerd/v2 " + ContainerdVersion,
		"runc":        "github.com/opencontainers/runc " + RuncVersion,
		"cni":         "github.com/containernetworking/plugins " + CNIVersion,
		"coredns":     "github.com/coredns/coredns " + CoreDNSVersion,
		"kube-router": "github.com/cloudnativelabs/kube-router/v2 " + KubeRouterVersion,
	}
	for _, version := range EtcdVersions() {
		pins[etcdModule(version)] = "go.etcd.io/etcd/server/v3 " + version
	}
	for _, version := range OlderKubernetes() {
		pins["kubernetes-"+series(version)] = "k8s.io/kubernetes " + version + " "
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
