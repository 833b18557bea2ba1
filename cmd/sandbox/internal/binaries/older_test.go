package binaries

import (
	"io"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestAnOlderControlPlaneIsBuiltFromItsModule(t *testing.T) {
	for _, version := range OlderKubernetes() {
		calls, cache := compiler(t, false), t.TempDir()
		module := "components/kubernetes-" + series(version)
		sources := fstest.MapFS{module + ".mod": {Data: []byte("module x\n")}, module + ".sum": {}}
		set, err := EnsureOlder(t.Context(), cache, sources, version, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range lightComponents() {
			if _, err := os.Stat(set.Path(name)); err != nil {
				t.Errorf("%s of %s was not built: %v", name, version, err)
			}
		}
		for _, line := range builds(t, calls) {
			if !strings.Contains(line, "gitVersion="+version+" ") || !strings.HasPrefix(line, "0 build") {
				t.Errorf("a component of %s was built by: %s", version, line)
			}
		}
	}
}

func TestFindOlder(t *testing.T) {
	for asked, want := range map[string]string{
		"": "", KubernetesVersion: "", series(KubernetesVersion): "", "v1.35": "v1.35.3", "v1.35.3": "v1.35.3",
	} {
		if got, err := FindOlder(asked); err != nil || got != want {
			t.Errorf("%q: %q, %v; want %q", asked, got, err, want)
		}
	}
	for _, asked := range []string{"v1", "v1.3", "v1.35.4", "1.35.3", "v1.28", "latest"} {
		got, err := FindOlder(asked)
		if err == nil {
			t.Errorf("%q was resolved to %q", asked, got)
			continue
		}
		for _, version := range append(OlderKubernetes(), KubernetesVersion) {
			if !strings.Contains(err.Error(), version) {
				t.Errorf("%q: the refusal does not name %s: %v", asked, version, err)
			}
		}
	}
}
