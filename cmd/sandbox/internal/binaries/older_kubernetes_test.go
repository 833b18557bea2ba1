package binaries

import (
	"io"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestOlderControlPlaneIsBuiltFromPinnedModule(t *testing.T) {
	for _, version := range OlderKubernetesVersions() {
		calls, cache := installFakeGoCommand(t, false), t.TempDir()
		module := "components/kubernetes-" + minorVersion(version)
		sources := fstest.MapFS{module + ".mod": {Data: []byte("module x\n")}, module + ".sum": {}}
		set, err := EnsureKubernetesVersion(t.Context(), cache, sources, version, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range coreComponentNames() {
			if _, err := os.Stat(set.Path(name)); err != nil {
				t.Errorf("%s of %s was not built: %v", name, version, err)
			}
		}
		for _, line := range readBuildCalls(t, calls) {
			if !strings.Contains(line, "gitVersion="+version+" ") || !strings.HasPrefix(line, "0 build") {
				t.Errorf("a component of %s was built by: %s", version, line)
			}
		}
	}
}

func TestResolveOlderVersion(t *testing.T) {
	for requested, want := range map[string]string{
		"": "", KubernetesVersion: "", minorVersion(KubernetesVersion): "", "v1.35": "v1.35.3", "v1.35.3": "v1.35.3",
	} {
		if got, err := ResolveOlderVersion(requested); err != nil || got != want {
			t.Errorf("%q: %q, %v; want %q", requested, got, err, want)
		}
	}
	for _, requested := range []string{"v1", "v1.3", "v1.35.4", "1.35.3", "v1.28", "latest"} {
		got, err := ResolveOlderVersion(requested)
		if err == nil {
			t.Errorf("%q was resolved to %q", requested, got)
			continue
		}
		for _, version := range append(OlderKubernetesVersions(), KubernetesVersion) {
			if !strings.Contains(err.Error(), version) {
				t.Errorf("%q: the refusal does not name %s: %v", requested, version, err)
			}
		}
	}
}
