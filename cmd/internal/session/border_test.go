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
)

// hidden is in every file outside the work tree, and must never appear in output.
const hidden = "hunter2"

const (
	ownStore = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: generic
  base: BASE
  regions: [{name: r, clusters: [{name: c, replicas: 1}]}]
`
	ownSet = `apiVersion: v1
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
	// shown puts the base's file x into a ConfigMap, which a plan prints.
	shown = "resources: [db.yaml]\nconfigMapGenerator: [{name: m, files: [x]}]\n"
	only  = "resources: [db.yaml]\n"
	part  = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nconfigMapGenerator: [{name: m, files: [x]}]\n"
)

// laid writes files into a temporary directory. The content "-> TARGET" creates a symlink, in which DIR stands for that directory.
func laid(t *testing.T, files map[string]string) string {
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

// placed writes the files, loads the topology, and returns the built objects or the error as text.
func placed(t *testing.T, topology string, files map[string]string) (built, said string, err error) {
	t.Helper()
	d, err := (&Session{File: filepath.Join(laid(t, files), topology)}).Load(t.Context())
	if err != nil {
		return "", err.Error(), err
	}
	return fmt.Sprint(d.Desired), "", nil
}

func TestNothingIsReadOutOfTheWorkTree(t *testing.T) {
	store := func(base string) string { return strings.Replace(ownStore, "BASE", base, 1) }
	added := func(more string) string { return added + more }
	for name, files := range map[string]map[string]string{
		"a symlink to a symlink": {"w/t.yaml": store("k"), "w/k/kustomization.yaml": shown, "w/k/d": "-> DIR/out", "w/k/x": "-> d/x"},
		"a symlink behind a relative symlink": {
			"w/t.yaml": store("k"), "w/k/kustomization.yaml": shown, "w/k/d": "-> ../../out", "w/k/x": "-> d/x",
		},
		"a link":                            {"w/t.yaml": store("k"), "w/k/kustomization.yaml": shown, "w/k/x": "-> DIR/out/x"},
		"a base":                            {"w/t.yaml": store("../out")},
		"a base that is a link":             {"w/t.yaml": store("k"), "w/k": "-> DIR/out"},
		"a dependency of a base":            {"w/t.yaml": store("k"), "w/k/kustomization.yaml": "resources: [../../out]\n"},
		"the target of a symlink in a base": {"w/t.yaml": store("k"), "w/k/kustomization.yaml": "resources: [../o]\n", "w/o": "-> ../out"},
		"a file in .git": {"w/t.yaml": store("."), "w/kustomization.yaml": shown, "w/db.yaml": ownSet,
			"w/x": "-> .git/x"},
		"a file in .git, via a directory": {
			"w/t.yaml": store("a/b/k"), "w/a/b/k/kustomization.yaml": "resources: [../../../zz]\n", "w/zz": "-> .git/zz",
			"w/.git/zz/kustomization.yaml": shown, "w/.git/zz/db.yaml": ownSet, "w/.git/zz/x": hidden,
		},
		"a component's link": {
			"w/t.yaml": added("  components: [p]\n"), "w/p/kustomization.yaml": part, "w/p/d": "-> ../../out", "w/p/x": "-> d/x",
		},
		"a component's link to git": {"w/t.yaml": added("  components: [p]\n"), "w/p/kustomization.yaml": part, "w/p/x": "-> ../.git/x"},
		"a patch":                   {"w/t.yaml": added("    - {path: p}\n"), "w/p": "-> ../out/x"},
		"a patch in .git":           {"w/t.yaml": added("    - {path: .git/x}\n")},
		"the topology":              {"w/t.yaml": "-> ../out/x"},
	} {
		t.Run(name, func(t *testing.T) {
			files["w/.git/x"] = hidden + ": 1"
			files["out/x"], files["out/kustomization.yaml"], files["out/db.yaml"] = hidden, shown, ownSet
			if _, own := files["w/k/kustomization.yaml"]; own {
				files["w/k/db.yaml"] = ownSet
			}
			built, said, err := placed(t, "w/t.yaml", files)
			assert.Assert(t, err != nil, built)
			assert.Assert(t, !strings.Contains(said, hidden), said)
		})
	}
}

// Common layouts work both with and without a git work tree.
func TestFilesOfTheWorkTreeAreRead(t *testing.T) {
	store := func(base string) string { return strings.Replace(ownStore, "BASE", base, 1) }
	for name, files := range map[string]map[string]string{
		"a base in a parent directory, and its dependencies": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": store("../../k/prod"), "w/k/prod/kustomization.yaml": "resources: [../base]\n",
			"w/k/base/kustomization.yaml": only, "w/k/base/db.yaml": ownSet,
		},
		"the same without a work tree": {
			"w/a/b/t.yaml": store("../../k/prod"), "w/k/prod/kustomization.yaml": "resources: [../base]\n",
			"w/k/base/kustomization.yaml": only, "w/k/base/db.yaml": ownSet,
		},
		"another work tree or a submodule": {
			"w/a/.git": "gitdir: elsewhere", "w/a/b/t.yaml": store("../k"), "w/a/k/kustomization.yaml": only, "w/a/k/db.yaml": ownSet,
		},
		"a link to the base": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": store("now"), "w/a/b/now": "-> ../../k/prod",
			"w/k/prod/kustomization.yaml": "resources: [../base]\n", "w/k/base/kustomization.yaml": only, "w/k/base/db.yaml": ownSet,
		},
		"an absolute link to the base": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": store("now"), "w/a/b/now": "-> DIR/w/k", "w/k/kustomization.yaml": only,
			"w/k/db.yaml": ownSet,
		},
		"a checkout behind a link": {
			"w/a": "-> ../real/a", "real/.git/HEAD": "", "real/a/b/t.yaml": store("../k"), "real/a/k/kustomization.yaml": only,
			"real/a/k/db.yaml": ownSet,
		},
		"a link to the topology": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": "-> ../../t.yaml", "w/t.yaml": store("k"), "w/a/b/k/kustomization.yaml": only,
			"w/a/b/k/db.yaml": ownSet,
		},
		"links within a base": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": store("k"), "w/a/b/k/kustomization.yaml": shown, "w/a/b/k/db.yaml": ownSet,
			"w/a/b/k/x": "-> d/y", "w/a/b/k/d": "-> e", "w/a/b/k/e/y": "",
		},
		"a link out of a base and back": {
			"w/.git/HEAD": "", "w/a/b/t.yaml": store("k"), "w/a/b/k/kustomization.yaml": "resources: [all.yaml]\n",
			"w/a/b/k/all.yaml": "-> ../k/d/all.yaml", "w/a/b/k/d/all.yaml": ownSet,
		},
		"the same link without a work tree": {
			"w/a/b/t.yaml": store("k"), "w/a/b/k/kustomization.yaml": "resources: [all.yaml]\n", "w/a/b/k/all.yaml": "-> ../k/d/all.yaml",
			"w/a/b/k/d/all.yaml": ownSet,
		},
		"a mounted ConfigMap": {
			"w/a/b/..1/t.yaml": store("."), "w/a/b/..1/kustomization.yaml": only, "w/a/b/..1/db.yaml": ownSet, "w/a/b/..data": "-> ..1",
			"w/a/b/t.yaml": "-> ..data/t.yaml", "w/a/b/kustomization.yaml": "-> ..data/kustomization.yaml",
			"w/a/b/db.yaml": "-> ..data/db.yaml",
		},
		"a ConfigMap with directories": {
			"w/a/b/..1/t.yaml": store("k"), "w/a/b/..1/k/kustomization.yaml": only, "w/a/b/..1/k/db.yaml": ownSet, "w/a/b/..data": "-> ..1",
			"w/a/b/t.yaml": "-> ..data/t.yaml", "w/a/b/k": "-> ..data/k",
		},
		"a component in a ConfigMap": {
			"w/a/b/t.yaml": added + "  components: [p]\n", "w/a/b/p/..1/kustomization.yaml": part, "w/a/b/p/..1/x": "",
			"w/a/b/p/..data":             "-> ..1",
			"w/a/b/p/kustomization.yaml": "-> ..data/kustomization.yaml", "w/a/b/p/x": "-> ..data/x",
		},
	} {
		t.Run(name, func(t *testing.T) {
			built, _, err := placed(t, "w/a/b/t.yaml", files)
			assert.NilError(t, err)
			assert.Assert(t, strings.Contains(built, "StatefulSet"), built)
		})
	}
}

// A pipe exposes no file contents, so a symlink to it is allowed anywhere.
func TestATopologyFromAPipeInAWorkTree(t *testing.T) {
	from, to, err := os.Pipe()
	assert.NilError(t, err)
	defer func() { _ = from.Close() }()
	_, err = to.WriteString(added)
	assert.NilError(t, errors.Join(err, to.Close()))
	_, _, err = placed(t, "t.yaml", map[string]string{".git/HEAD": "", "t.yaml": fmt.Sprintf("-> /dev/fd/%d", from.Fd())})
	assert.NilError(t, err)
}

// Without a work tree, a path may point anywhere, but a symlink may not.
func TestLinksLeadNowhereWithoutAWorkTree(t *testing.T) {
	_, said, err := placed(t, "w/t.yaml", map[string]string{
		"w/t.yaml": strings.Replace(ownStore, "BASE", "../k", 1), "k/kustomization.yaml": shown, "k/db.yaml": ownSet, "k/d": "-> DIR/out",
		"k/x": "-> d/x", "out/x": hidden,
	})
	assert.Assert(t, err != nil && !strings.Contains(said, hidden), said)
}

// The error does not reveal whether the path exists.
func TestABaseOutOfTheWorkTree(t *testing.T) {
	for _, base := range []string{"../out", "../none", "there", "nowhere"} {
		_, said, err := placed(t, "w/t.yaml", map[string]string{
			"w/.git/HEAD": "", "w/t.yaml": strings.Replace(ownStore, "BASE", base, 1), "out/kustomization.yaml": only,
			"w/there": "-> DIR/out", "w/nowhere": "-> DIR/none",
		})
		var invalid InvalidTopology
		assert.Assert(t, err != nil)
		assert.Assert(t, errors.As(err, &invalid), said)
		p := invalid.Problems[0]
		assert.Assert(t, p.Code == regions.CodeInvalidBase && p.Path == "spec.base" && p.Line == 6 &&
			p.Severity == regions.SeverityError, said)
	}
}
