package build_test

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions/load"
)

// renderTestdata renders ../testdata/<name>.yaml.
func renderTestdata(t *testing.T, name string) kustomize.Rendering {
	t.Helper()
	data, err := os.ReadFile("../testdata/" + name + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	top, problems := load.Parse(data, name)
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	p, err := kustomize.LoadProfile(top.Spec.Profile)
	if err != nil {
		t.Fatal(err)
	}
	var r kustomize.Rendering
	if top.Spec.Base == "" {
		r, err = kustomize.Render(top, p, nil)
	} else {
		r, err = kustomize.Render(top, p, os.DirFS(filepath.Join("../testdata", top.Spec.Base)))
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func writeToTempDir(t *testing.T, files map[string][]byte) string {
	t.Helper()
	dir := t.TempDir()
	for name, data := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Environment variables name the binaries. A subtest is skipped if its variable is unset.
func TestBuildMatchesKubectlAndKustomize(t *testing.T) {
	tools := []struct {
		variable string
		args     []string
	}{
		{"QUORATE_KUBECTL", []string{"kustomize"}},
		{"QUORATE_KUSTOMIZE", []string{"build"}},
	}
	for _, tool := range tools {
		t.Run(tool.variable, func(t *testing.T) {
			binary := os.Getenv(tool.variable)
			if binary == "" {
				t.Skipf("%s names no binary to compare with", tool.variable)
			}
			for _, name := range []string{"one", "three", "streams", "inside"} {
				r := renderTestdata(t, name)
				assertOverlaysMatchTool(t, r.Files, r.Overlays, binary, tool.args...)
			}
			r := renderTestdata(t, "three")
			assertOverlaysMatchTool(t, withCustomSchema(r.Files), r.Overlays, binary, tool.args...)
		})
	}
}

func assertOverlaysMatchTool(t *testing.T, files map[string][]byte, overlays []kustomize.Overlay, binary string, args ...string) {
	t.Helper()
	dir := writeToTempDir(t, files)
	for _, o := range overlays {
		assertBuildMatchesTool(t, files, o.Dir, exec.CommandContext(t.Context(), binary, append(args, filepath.Join(dir, o.Dir))...))
	}
}

func assertBuildMatchesTool(t *testing.T, files map[string][]byte, dir string, tool *exec.Cmd) {
	t.Helper()
	got, err := build.Build(files, dir)
	if err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	tool.Stderr = &stderr
	want, err := tool.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s", tool, err, stderr.String())
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s differs from %s:\n--- ours\n%s\n--- theirs\n%s", dir, tool, got, want)
	}
}

func TestPVCTemplatesHaveNoLabels(t *testing.T) {
	r := renderTestdata(t, "three")
	for _, o := range r.Overlays {
		stream, err := build.Build(r.Files, o.Dir)
		if err != nil {
			t.Fatal(err)
		}
		_, pvcs, found := strings.Cut(string(stream), "volumeClaimTemplates:")
		if !found {
			t.Fatalf("%s has no volumeClaimTemplates", o.Dir)
		}
		pvcs, _, _ = strings.Cut(pvcs, "\n---")
		if strings.Contains(pvcs, "labels:") || strings.Contains(pvcs, "annotations:") {
			t.Errorf("%s: volumeClaimTemplates are labelled:\n%s", o.Dir, pvcs)
		}
	}
}

// customOpenAPISchema makes a StatefulSet's containers be replaced instead of merged by name.
const customOpenAPISchema = `{"definitions": {"set": {
  "x-kubernetes-group-version-kind": [{"group": "apps", "kind": "StatefulSet", "version": "v1"}], "type": "object",
  "properties": {"spec": {"type": "object", "properties": {"template": {"type": "object", "properties": {"spec": {"type": "object",
    "properties": {"containers": {"type": "array", "items": {"type": "object"}}}}}}}}}}}}`

// kustomize keeps a custom schema in global state, which would change how concurrent builds merge lists.
func TestConcurrentBuildsDoNotShareSchemas(t *testing.T) {
	r := renderTestdata(t, "three")
	want, err := build.Build(r.Files, "overlays/use1")
	if err != nil {
		t.Fatal(err)
	}
	custom := withCustomSchema(r.Files)
	wantCustom, err := build.Build(custom, "overlays/use1")
	if err != nil || bytes.Equal(want, wantCustom) {
		t.Fatalf("the schema has no effect: %v", err)
	}
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			if got, err := build.Build(custom, "overlays/use1"); err != nil || !bytes.Equal(got, wantCustom) {
				t.Errorf("a schema of its own is mixed with another: %v", err)
			}
		})
		wg.Go(func() {
			if got, err := build.Build(r.Files, "overlays/use1"); err != nil || !bytes.Equal(got, want) {
				t.Errorf("another build's schema has an effect: %v", err)
			}
		})
	}
	wg.Wait()
}

func withCustomSchema(files map[string][]byte) map[string][]byte {
	const overlay = "overlays/use1/kustomization.yaml"
	custom := maps.Clone(files)
	custom["overlays/use1/schema.json"] = []byte(customOpenAPISchema)
	custom[overlay] = append(bytes.Clone(files[overlay]), "openapi: {path: schema.json}\n"...)
	return custom
}

func TestBuildErrors(t *testing.T) {
	tests := []struct {
		name  string
		files map[string]string
	}{
		{"no such directory", nil},
		{"a file outside of the root", map[string]string{
			"overlays/a/kustomization.yaml": "resources: [../../secret.yaml]",
			"secret.yaml":                   "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n",
		}},
		{"a schema that cannot be parsed", map[string]string{
			"overlays/a/kustomization.yaml": "resources: [a.yaml]\nnamespace: a\nopenapi: {path: s.json}", "overlays/a/s.json": "{",
			"overlays/a/a.yaml": "apiVersion: v1\nkind: A\nmetadata: {name: a}\n",
		}},
		{"a plugin", map[string]string{
			"overlays/a/kustomization.yaml": "generators: [g.yaml]",
			"overlays/a/g.yaml": "apiVersion: v1\nkind: G\nmetadata:\n  name: g\n  annotations:\n    " +
				"config.kubernetes.io/function: |\n      exec: {path: /bin/true}\n",
		}},
	}
	var output strings.Builder
	for _, test := range tests {
		files := map[string][]byte{}
		for file, text := range test.files {
			files[file] = []byte(text)
		}
		_, err := build.Build(files, "overlays/a")
		fmt.Fprintf(&output, "%s: %v\n", test.name, err)
	}
	golden.Assert(t, output.String(), "errors-build.golden")
}

func TestObjectsDecodesYAMLStream(t *testing.T) {
	objects, err := build.Objects([]byte("---\n# nothing\n---\napiVersion: v1\nkind: A\nmetadata: {name: a}\nspec: {whole: 3, part: 0.5, " +
		"text: \"3\", list: [1]}\n---\napiVersion: v1\nkind: B\nmetadata: {name: b}\n"))
	if err != nil || len(objects) != 2 {
		t.Fatalf("got %v, %v", objects, err)
	}
	spec := objects[0]["spec"].(map[string]any)
	if spec["whole"] != int64(3) || spec["part"] != 0.5 || spec["text"] != "3" || spec["list"].([]any)[0] != int64(1) {
		t.Errorf("unexpected values %#v", spec)
	}
	var output strings.Builder
	for _, stream := range []string{
		"a: [", "a: 1\na: 2", "- a", "a: b", "apiVersion: v1\nkind: A", "kind: A\nmetadata: {name: a}",
		"apiVersion: v1\nkind: Secret\nstringData: {password: hunter2}",
		"apiVersion: v1\nkind: A\nmetadata: {name: a}\n---\napiVersion: v1\nmetadata: {name: b}",
		"apiVersion: v1\nkind: A\nmetadata: {name: 12}",
	} {
		_, err := build.Objects([]byte(stream))
		fmt.Fprintf(&output, "%q: %v\n", stream, err)
	}
	golden.Assert(t, output.String(), "errors-objects.golden")
}

func FuzzObjects(f *testing.F) {
	f.Add([]byte("apiVersion: v1\nkind: A\nmetadata: {name: a}\n---\n"))
	f.Add([]byte("a: &a [*a]"))
	f.Fuzz(func(t *testing.T, stream []byte) {
		objects, err := build.Objects(stream)
		if err == nil {
			for _, o := range objects {
				if o["kind"] == "" {
					t.Errorf("an object without a kind: %v", o)
				}
			}
		}
	})
}
