package build_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"quorate.dev/quorate/kustomize/build"
)

// startFakeRemotes starts a loopback HTTP server and puts only a fake git on PATH. contacted returns which of them were used.
func startFakeRemotes(t *testing.T) (url string, contacted func() []string) {
	t.Helper()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = w.Write([]byte("- {op: add, path: /data, value: {got: it}}\n"))
	}))
	t.Cleanup(server.Close)
	programs := t.TempDir()
	called := filepath.Join(programs, "called")
	if err := os.WriteFile(filepath.Join(programs, "git"), []byte("#!/bin/sh\necho called >'"+called+"'\nexit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", programs)
	return server.URL, func() (reached []string) {
		if requests.Load() > 0 {
			reached = append(reached, "the server")
		}
		if _, err := os.Stat(called); err == nil {
			reached = append(reached, "git")
		}
		return reached
	}
}

const (
	configMapYAML        = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {url: URL}\n"
	patchTransformerYAML = "apiVersion: builtin\nkind: PatchTransformer\nmetadata: {name: t}\ntarget: {kind: ConfigMap}\npath: URL\n"
)

func TestBuildNeverFetchesRemoteResources(t *testing.T) {
	indented := func(text string) string {
		return "  " + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n  ") + "\n"
	}
	for name, files := range map[string]map[string]string{
		"a transformer":        {"kustomization.yaml": "resources: [a.yaml]\ntransformers:\n- |-\n" + indented(patchTransformerYAML)},
		"a transformer's file": {"kustomization.yaml": "resources: [a.yaml]\ntransformers: [t.yaml]", "t.yaml": patchTransformerYAML},
		"a validator's file":   {"kustomization.yaml": "resources: [a.yaml]\nvalidators: [t.yaml]", "t.yaml": patchTransformerYAML},
		"a generator's file": {
			"kustomization.yaml": "generators: [g.yaml]", "g.yaml": "apiVersion: builtin\nkind: ConfigMapGenerator\nmetadata: {name: " +
				"g}\nfiles: [x=URL]\n",
		},
		"a generator's envs": {
			"kustomization.yaml": "generators: [g.yaml]", "g.yaml": "apiVersion: builtin\nkind: SecretGenerator\nmetadata: {name: " +
				"g}\nenvs: [URL]\n",
		},
		"a replacement's file": {
			"kustomization.yaml": "resources: [a.yaml]\ntransformers: [t.yaml]",
			"t.yaml":             "apiVersion: builtin\nkind: ReplacementTransformer\nmetadata: {name: t}\nreplacements: [{path: URL}]\n",
		},
		"a path that is patched": {
			"kustomization.yaml": "resources: [a.yaml]\ntransformers: [made]",
			"made/kustomization.yaml": "resources: [t.yaml]\npatches: [{target: {kind: PatchTransformer}, patch: '- {op: replace, path: " +
				"/path, value: \"URL\"}'}]", "made/t.yaml": strings.Replace(patchTransformerYAML, "URL", "none", 1),
		},
		"a component": {
			"kustomization.yaml":   "resources: [a.yaml]\ncomponents: [c]",
			"c/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\ntransformers: [t.yaml]",
			"c/t.yaml":             patchTransformerYAML,
		},
		"a patch":             {"kustomization.yaml": "resources: [a.yaml]\npatches: [{path: URL, target: {kind: ConfigMap}}]"},
		"a schema":            {"kustomization.yaml": "resources: [a.yaml]\nopenapi: {path: URL}"},
		"a configuration":     {"kustomization.yaml": "resources: [a.yaml]\nconfigurations: [URL]"},
		"a resource":          {"kustomization.yaml": "resources: [URL]"},
		"a repository":        {"kustomization.yaml": "resources: ['git@localhost:a/b.git']"},
		"a component's own":   {"kustomization.yaml": "resources: [a.yaml]\ncomponents: ['git::ssh://git@localhost/a/b.git//c?ref=main']"},
		"a transformer's own": {"kustomization.yaml": "resources: [a.yaml]\ntransformers: ['ssh://git@localhost/a/b']"},
	} {
		t.Run(name, func(t *testing.T) {
			url, contacted := startFakeRemotes(t)
			given := map[string][]byte{"k/a.yaml": []byte(strings.ReplaceAll(configMapYAML, "URL", url))}
			for file, text := range files {
				given["k/"+file] = []byte(strings.ReplaceAll(text, "URL", url))
			}
			out, err := build.Build(given, "k")
			if err == nil {
				t.Errorf("the build succeeded:\n%s", out)
			}
			if reached := contacted(); reached != nil {
				t.Errorf("the build contacted %v", reached)
			}
		})
	}
}

func TestRepositoryLikeDirectoryIsReadLocally(t *testing.T) {
	_, contacted := startFakeRemotes(t)
	out, err := build.Build(map[string][]byte{
		"k/kustomization.yaml":                []byte("resources: [github.com/a/b]"),
		"k/github.com/a/b/kustomization.yaml": []byte("resources: [a.yaml]"), "k/github.com/a/b/a.yaml": []byte(configMapYAML),
	}, "k")
	if err != nil || string(out) == "" || contacted() != nil {
		t.Errorf("got %q, %v; asked %v", out, err, contacted())
	}
}
