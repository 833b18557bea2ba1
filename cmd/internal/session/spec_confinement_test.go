package session

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// secretMarker is in every file outside the work tree, and must never appear in output.
const secretMarker = "hunter2"

const (
	customBaseTopologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: generic
  base: BASE
  regions: [{name: r, clusters: [{name: c, replicas: 1}]}]
`
	statefulSetYAML = `apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "example.com/db:1"}]}
`
	// fileEmbeddingKustomization puts the base's file x into a ConfigMap, which a plan prints.
	fileEmbeddingKustomization = "resources: [db.yaml]\nconfigMapGenerator: [{name: m, files: [x]}]\n"
	minimalKustomization       = "resources: [db.yaml]\n"
	fileEmbeddingComponent     = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n" +
		"configMapGenerator: [{name: m, files: [x]}]\n"
)

// writeFileTree writes files into a temporary directory. The content "-> TARGET" creates a symlink, in which DIR stands for that directory.
func writeFileTree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	assert.NilError(t, err)
	for name, text := range files {
		name = filepath.Join(dir, name)
		assert.NilError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		if to, isLink := strings.CutPrefix(text, "-> "); isLink {
			assert.NilError(t, os.Symlink(strings.ReplaceAll(to, "DIR", dir), name))
			continue
		}
		assert.NilError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	return dir
}

// loadFromFileTree writes the files, loads the topology, and returns the built objects or the error as text.
func loadFromFileTree(t *testing.T, topology string, files map[string]string) (objects, errText string, err error) {
	t.Helper()
	d, err := (&Session{File: filepath.Join(writeFileTree(t, files), topology)}).LoadDeployment(t.Context())
	if err != nil {
		return "", err.Error(), err
	}
	return fmt.Sprint(d.Desired), "", nil
}

func TestFilesOutsideWorkTreeAreNotRead(t *testing.T) {
	withBase := func(base string) string { return strings.Replace(customBaseTopologyYAML, "BASE", base, 1) }
	withExtra := func(more string) string { return patchedTopologyYAML + more }
	for name, files := range map[string]map[string]string{
		"a symlink to a symlink": {
			"w/t.yaml": withBase("k"), "w/k/kustomization.yaml": fileEmbeddingKustomization,
			"w/k/d": "-> DIR/out", "w/k/x": "-> d/x",
		},
		"a symlink behind a relative symlink": {
			"w/t.yaml": withBase("k"), "w/k/kustomization.yaml": fileEmbeddingKustomization, "w/k/d": "-> ../../out", "w/k/x": "-> d/x",
		},
		"a link": {
			"w/t.yaml": withBase("k"), "w/k/kustomization.yaml": fileEmbeddingKustomization,
			"w/k/x": "-> DIR/out/x",
		},
		"a base":                 {"w/t.yaml": withBase("../out")},
		"a base that is a link":  {"w/t.yaml": withBase("k"), "w/k": "-> DIR/out"},
		"a dependency of a base": {"w/t.yaml": withBase("k"), "w/k/kustomization.yaml": "resources: [../../out]\n"},
		"the target of a symlink in a base": {
			"w/t.yaml": withBase("k"), "w/k/kustomization.yaml": "resources: [../o]\n",
			"w/o": "-> ../out",
		},
		"a file in .git": {
			"w/t.yaml": withBase("."), "w/kustomization.yaml": fileEmbeddingKustomization, "w/db.yaml": statefulSetYAML,
			"w/x": "-> .git/x",
		},
		"a file in .git, via a directory": {
			"w/t.yaml": withBase("a/b/k"), "w/a/b/k/kustomization.yaml": "resources: [../../../zz]\n", "w/zz": "-> .git/zz",
			"w/.git/zz/kustomization.yaml": fileEmbeddingKustomization, "w/.git/zz/db.yaml": statefulSetYAML, "w/.git/zz/x": secretMarker,
		},
		"a component's link": {
			"w/t.yaml": withExtra("  components: [p]\n"), "w/p/kustomization.yaml": fileEmbeddingComponent, "w/p/d": "-> ../../out",
			"w/p/x": "-> d/x",
		},
		"a component's link to git": {
			"w/t.yaml": withExtra("  components: [p]\n"), "w/p/kustomization.yaml": fileEmbeddingComponent,
			"w/p/x": "-> ../.git/x",
		},
		"a patch":         {"w/t.yaml": withExtra("    - {path: p}\n"), "w/p": "-> ../out/x"},
		"a patch in .git": {"w/t.yaml": withExtra("    - {path: .git/x}\n")},
		"the topology":    {"w/t.yaml": "-> ../out/x"},
	} {
		t.Run(name, func(t *testing.T) {
			files["w/.git/x"] = secretMarker + ": 1"
			files["out/x"], files["out/kustomization.yaml"], files["out/db.yaml"] = secretMarker, fileEmbeddingKustomization,
				statefulSetYAML
			if _, own := files["w/k/kustomization.yaml"]; own {
				files["w/k/db.yaml"] = statefulSetYAML
			}
			objects, errText, err := loadFromFileTree(t, "w/t.yaml", files)
			assert.Assert(t, err != nil, objects)
			assert.Assert(t, !strings.Contains(errText, secretMarker), errText)
		})
	}
}

// Common layouts work both with and without a git work tree.
func TestFilesInsideWorkTreeAreRead(t *testing.T) {
	withBase := func(base string) string { return strings.Replace(customBaseTopologyYAML, "BASE", base, 1) }
	for name, files := range map[string]map[string]string{
		"a base in a parent directory, and its dependencies": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": withBase("../../k/prod"), "w/k/prod/kustomization.yaml": "resources: [../base]\n",
			"w/k/base/kustomization.yaml": minimalKustomization, "w/k/base/db.yaml": statefulSetYAML,
		},
		"the same without a work tree": {
			"w/a/b/t.yaml": withBase("../../k/prod"), "w/k/prod/kustomization.yaml": "resources: [../base]\n",
			"w/k/base/kustomization.yaml": minimalKustomization, "w/k/base/db.yaml": statefulSetYAML,
		},
		"another work tree or a submodule": {
			"w/a/.git": "gitdir: elsewhere", "w/a/b/t.yaml": withBase("../k"), "w/a/k/kustomization.yaml": minimalKustomization,
			"w/a/k/db.yaml": statefulSetYAML,
		},
		"a link to the base": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": withBase("now"), "w/a/b/now": "-> ../../k/prod",
			"w/k/prod/kustomization.yaml": "resources: [../base]\n", "w/k/base/kustomization.yaml": minimalKustomization,
			"w/k/base/db.yaml": statefulSetYAML,
		},
		"an absolute link to the base": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": withBase("now"), "w/a/b/now": "-> DIR/w/k", "w/k/kustomization.yaml": minimalKustomization,
			"w/k/db.yaml": statefulSetYAML,
		},
		"a checkout behind a link": {
			"w/a": "-> ../real/a", "real/.git/HEAD": "", "real/a/b/t.yaml": withBase("../k"),
			"real/a/k/kustomization.yaml": minimalKustomization,
			"real/a/k/db.yaml":            statefulSetYAML,
		},
		"a link to the topology": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": "-> ../../t.yaml", "w/t.yaml": withBase("k"),
			"w/a/b/k/kustomization.yaml": minimalKustomization,
			"w/a/b/k/db.yaml":            statefulSetYAML,
		},
		"links within a base": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": withBase("k"), "w/a/b/k/kustomization.yaml": fileEmbeddingKustomization,
			"w/a/b/k/db.yaml": statefulSetYAML,
			"w/a/b/k/x":       "-> d/y", "w/a/b/k/d": "-> e", "w/a/b/k/e/y": "",
		},
		"a link out of a base and back": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": withBase("k"), "w/a/b/k/kustomization.yaml": "resources: [all.yaml]\n",
			"w/a/b/k/all.yaml": "-> ../k/d/all.yaml", "w/a/b/k/d/all.yaml": statefulSetYAML,
		},
		"the same link without a work tree": {
			"w/a/b/t.yaml": withBase("k"), "w/a/b/k/kustomization.yaml": "resources: [all.yaml]\n",
			"w/a/b/k/all.yaml":   "-> ../k/d/all.yaml",
			"w/a/b/k/d/all.yaml": statefulSetYAML,
		},
		"a mounted ConfigMap": {
			"w/a/b/..1/t.yaml": withBase("."), "w/a/b/..1/kustomization.yaml": minimalKustomization,
			"w/a/b/..1/db.yaml": statefulSetYAML, "w/a/b/..data": "-> ..1",
			"w/a/b/t.yaml": "-> ..data/t.yaml", "w/a/b/kustomization.yaml": "-> ..data/kustomization.yaml",
			"w/a/b/db.yaml": "-> ..data/db.yaml",
		},
		"a ConfigMap with directories": {
			"w/a/b/..1/t.yaml": withBase("k"), "w/a/b/..1/k/kustomization.yaml": minimalKustomization,
			"w/a/b/..1/k/db.yaml": statefulSetYAML, "w/a/b/..data": "-> ..1",
			"w/a/b/t.yaml": "-> ..data/t.yaml", "w/a/b/k": "-> ..data/k",
		},
		"a component in a ConfigMap": {
			"w/a/b/t.yaml": patchedTopologyYAML + "  components: [p]\n", "w/a/b/p/..1/kustomization.yaml": fileEmbeddingComponent,
			"w/a/b/p/..1/x":              "",
			"w/a/b/p/..data":             "-> ..1",
			"w/a/b/p/kustomization.yaml": "-> ..data/kustomization.yaml", "w/a/b/p/x": "-> ..data/x",
		},
	} {
		t.Run(name, func(t *testing.T) {
			objects, _, err := loadFromFileTree(t, "w/a/b/t.yaml", files)
			assert.NilError(t, err)
			assert.Assert(t, strings.Contains(objects, "StatefulSet"), objects)
		})
	}
}

// A pipe exposes no file contents, so a symlink to it is allowed anywhere.
func TestPipedTopologyIsReadInWorkTree(t *testing.T) {
	from, to, err := os.Pipe()
	assert.NilError(t, err)
	defer func() { _ = from.Close() }()
	_, err = to.WriteString(patchedTopologyYAML)
	assert.NilError(t, errors.Join(err, to.Close()))
	_, _, err = loadFromFileTree(t, "t.yaml", map[string]string{".git/HEAD": "", "t.yaml": fmt.Sprintf("-> /dev/fd/%d", from.Fd())})
	assert.NilError(t, err)
}

// Without a work tree, a path may point anywhere, but a symlink may not.
func TestEscapingSymlinksAreRejectedWithoutWorkTree(t *testing.T) {
	_, errText, err := loadFromFileTree(t, "w/t.yaml", map[string]string{
		"w/t.yaml": strings.Replace(customBaseTopologyYAML, "BASE", "../k", 1), "k/kustomization.yaml": fileEmbeddingKustomization,
		"k/db.yaml": statefulSetYAML, "k/d": "-> DIR/out",
		"k/x": "-> d/x", "out/x": secretMarker,
	})
	assert.Assert(t, err != nil && !strings.Contains(errText, secretMarker), errText)
}

// The error does not reveal whether the path exists.
func TestBaseOutsideWorkTreeIsRejected(t *testing.T) {
	for _, base := range []string{"../out", "../none", "there", "nowhere"} {
		_, errText, err := loadFromFileTree(t, "w/t.yaml", map[string]string{
			"w/.git/HEAD": "", "w/t.yaml": strings.Replace(customBaseTopologyYAML, "BASE", base, 1),
			"out/kustomization.yaml": minimalKustomization,
			"w/there":                "-> DIR/out", "w/nowhere": "-> DIR/none",
		})
		var invalid InvalidTopologyError
		assert.Assert(t, err != nil)
		assert.Assert(t, errors.As(err, &invalid), errText)
		p := invalid.Problems[0]
		assert.Assert(t, p.Code == load.CodeInvalidBase && p.Path == "spec.base" && p.Line == 6 &&
			p.Severity == regions.SeverityError, errText)
	}
}
