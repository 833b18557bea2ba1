package session

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"gotest.tools/v3/assert"
)

func TestLoadingTopologyNeverUsesNetworkOrGit(t *testing.T) {
	const (
		inline = "transformers:\n- |-\n  apiVersion: builtin\n  kind: PatchTransformer\n  metadata: {name: t}\n  target: {kind: " +
			"StatefulSet}\n  path: URL\n"
		file = "apiVersion: builtin\nkind: ConfigMapGenerator\nmetadata: {name: g}\nfiles: [x=URL]\n"
		git  = "resources: ['git@localhost:a/b.git']\n"
	)
	component := strings.TrimSuffix(fileEmbeddingComponent, "configMapGenerator: [{name: m, files: [x]}]\n")
	topology := strings.Replace(customBaseTopologyYAML, "BASE", "k", 1)
	for name, files := range map[string]map[string]string{
		"inline in a base": {"t.yaml": topology, "k/kustomization.yaml": minimalKustomization + inline},
		"in a file of a base": {
			"t.yaml": topology, "k/kustomization.yaml": minimalKustomization + "generators: [g.yaml]\n",
			"k/g.yaml": file,
		},
		"a repository in a base": {"t.yaml": topology, "k/kustomization.yaml": git},
		"inline in a component":  {"t.yaml": patchedTopologyYAML + "  components: [p]\n", "p/kustomization.yaml": component + inline},
		"in a file of a component": {
			"t.yaml": patchedTopologyYAML + "  components: [p]\n", "p/kustomization.yaml": component + "generators: [g.yaml]\n",
			"p/g.yaml": file,
		},
		"a repository in a component": {"t.yaml": patchedTopologyYAML + "  components: [p]\n", "p/kustomization.yaml": component + git},
		"a repository of a component's own": {
			"t.yaml": patchedTopologyYAML + "  components: [p]\n", "p/kustomization.yaml": component +
				"generators: ['ssh://git@localhost/a/b']\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				requests.Add(1)
				_, _ = w.Write([]byte("- {op: add, path: /metadata/annotations, value: {got: it}}\n"))
			}))
			defer server.Close()
			programs := writeFileTree(t, map[string]string{"git": "#!/bin/sh\n: >\"${0%/*}/called\"\nexit 1\n"})
			assert.NilError(t, os.Chmod(filepath.Join(programs, "git"), 0o700))
			t.Setenv("PATH", programs)
			tree := map[string]string{"k/db.yaml": statefulSetYAML}
			for file, text := range files {
				tree[file] = strings.ReplaceAll(text, "URL", server.URL)
			}
			objects, _, err := loadFromFileTree(t, "t.yaml", tree)
			assert.Assert(t, err != nil, objects)
			assert.Equal(t, requests.Load(), int32(0))
			_, err = os.Stat(filepath.Join(programs, "called"))
			assert.ErrorIs(t, err, os.ErrNotExist)
		})
	}
}
