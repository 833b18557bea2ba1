package build_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/kustomize/build"
)

func TestBuildMatchesKrusty(t *testing.T) {
	trees := map[string]map[string][]byte{}
	for _, name := range sampling.Subset(t, 1, []string{"one", "streams", "inside", "perzone"}) {
		trees[name] = renderTestdata(t, name).Files
	}
	trees["options"] = map[string][]byte{
		"overlays/a/kustomization.yaml": []byte("resources: [../../b, s.yaml]\nsortOptions: {order: fifo}\nbuildMetadata: " +
			"[managedByLabel, originAnnotations, transformerAnnotations]\nnamePrefix: x-\ngenerators: [g.yaml]\n"),
		"overlays/a/s.yaml":    []byte("apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n"),
		"overlays/a/g.yaml":    []byte("apiVersion: builtin\nkind: ConfigMapGenerator\nmetadata: {name: g}\nfiles: [s.yaml]\n"),
		"b/kustomization.yaml": []byte("resources: [n.yaml]\nopenapi: {version: v1.21.2}"),
		"b/n.yaml":             []byte("apiVersion: v1\nkind: Namespace\nmetadata: {name: n}\n"),
	}
	for name, files := range trees {
		memFS := filesys.MakeFsInMemory()
		var dirs []string
		for file, data := range files {
			if err := memFS.WriteFile("/"+file, data); err != nil {
				t.Fatal(err)
			}
			if dir := filepath.Dir(file); filepath.Dir(dir) == "overlays" && !slices.Contains(dirs, dir) {
				dirs = append(dirs, dir)
			}
		}
		for _, dir := range dirs {
			got, err := build.Build(files, dir)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			options := krusty.MakeDefaultOptions()
			options.Reorder = krusty.ReorderOptionUnspecified
			objects, err := krusty.MakeKustomizer(options).Run(memFS, "/"+dir)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if want, err := objects.AsYaml(); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: %s differs (%v):\n--- ours\n%s\n--- theirs\n%s", name, dir, err, got, want)
			}
		}
	}
}

// The compiler does not check the go:linkname declarations in kustomizer.go.
func TestLinknameSignaturesMatchUpstream(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "kustomizer.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	linked := 0
	for _, declared := range file.Decls {
		f, ok := declared.(*ast.FuncDecl)
		if !ok || f.Body != nil {
			continue
		}
		linked++
		_, target, _ := strings.Cut(strings.TrimPrefix(f.Doc.List[len(f.Doc.List)-1].Text, "//go:linkname "), " ")
		dot := strings.LastIndex(target, "/")
		dot += strings.Index(target[dot:], ".")
		if got, want := formatFuncSignature(f), formatFuncSignature(findUpstreamFunc(t, target[:dot], target[dot+1:])); got != want {
			t.Errorf("%s is declared as %s, and is %s", target, got, want)
		}
	}
	if linked != 6 {
		t.Errorf("%d functions were found, not 6", linked)
	}
}

// formatFuncSignature lists the receiver, parameter and result types. kustomize's internal types become Pointer.
func formatFuncSignature(f *ast.FuncDecl) string {
	var out strings.Builder
	for _, list := range []*ast.FieldList{f.Recv, f.Type.Params, f.Type.Results} {
		if list == nil {
			continue
		}
		for _, field := range list.List {
			name := regexp.MustCompile(`\w+\.`).ReplaceAllString(types.ExprString(field.Type), "")
			if name == "*KustTarget" || name == "*Loader" {
				name = "Pointer"
			}
			out.WriteString(strings.Repeat(name+" ", max(1, len(field.Names))))
		}
		if list != f.Recv {
			out.WriteString("| ")
		}
	}
	return out.String()
}

// findUpstreamFunc finds a function in kustomize's source by its linker name.
func findUpstreamFunc(t *testing.T, pkg, name string) *ast.FuncDecl {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-json=Dir,GoFiles,Module", pkg).Output()
	if err != nil {
		t.Fatalf("go list %s: %v", pkg, err)
	}
	var listed struct {
		Dir     string
		GoFiles []string
		Module  debug.Module
	}
	if err := json.Unmarshal(out, &listed); err != nil {
		t.Fatal(err)
	}
	if err := build.CheckKustomizeVersion(&debug.BuildInfo{Deps: []*debug.Module{&listed.Module}}); err != nil {
		t.Errorf("quorate itself would refuse to build: %v", err)
	}
	for _, file := range listed.GoFiles {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(listed.Dir, file), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, declared := range parsed.Decls {
			f, ok := declared.(*ast.FuncDecl)
			if ok && (f.Recv == nil && f.Name.Name == name || f.Recv != nil &&
				"("+types.ExprString(f.Recv.List[0].Type)+")."+f.Name.Name == name) {
				return f
			}
		}
	}
	t.Fatalf("%s has no %s any more", pkg, name)
	return nil
}

func TestUnsupportedKustomizeVersionIsRejected(t *testing.T) {
	const module = "sigs.k8s.io/kustomize/api"
	for version, supported := range map[string]bool{"v0.21.2": true, "v0.21.9": true, "v0.22.0": false, "v0.2.1": false} {
		info := &debug.BuildInfo{Deps: []*debug.Module{{Path: "example.com/a", Version: "v1.0.0"}, {Path: module, Version: version}}}
		if err := build.CheckKustomizeVersion(info); (err == nil) != supported {
			t.Errorf("%s: %v", version, err)
		}
		replaced := &debug.BuildInfo{Deps: []*debug.Module{{
			Path: module, Version: "v0.21.2", Replace: &debug.Module{Path: module, Version: version},
		}}}
		if err := build.CheckKustomizeVersion(replaced); (err == nil) != supported {
			t.Errorf("replaced by %s: %v", version, err)
		}
	}
}
