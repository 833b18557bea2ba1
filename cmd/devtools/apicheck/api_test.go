package apicheck

import (
	"flag"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"gotest.tools/v3/assert"
)

const (
	baselineFile  = "testdata/released.api"
	additionsFile = "testdata/additions.txt"
)

var baselineCheckout = flag.String("record-baseline", "", "record the API of the checkout in this `directory` as the baseline")

func TestPublicAPI(t *testing.T) {
	if *baselineCheckout != "" {
		assert.NilError(t, os.WriteFile(baselineFile, []byte(mergePackages(loadPublicPackages(t, *baselineCheckout))), 0o600))
	}
	baseline, err := os.ReadFile(baselineFile)
	assert.NilError(t, err)
	listed, err := os.ReadFile(additionsFile)
	assert.NilError(t, err)
	allowed := strings.Fields(string(listed))

	incompatible, added := compareAPIs(t, string(baseline), mergePackages(loadPublicPackages(t, "../../..")))
	for _, change := range incompatible {
		t.Errorf("incompatible change: %s. Keep the released name in the package's deprecated.go", change)
	}
	for _, name := range added {
		if !slices.Contains(allowed, name) {
			t.Errorf("new exported name %s: move it under internal/, or add it to %s", name, additionsFile)
		}
	}
	for _, name := range allowed {
		if !slices.Contains(added, name) {
			t.Errorf("%s no longer exists: remove it from %s", name, additionsFile)
		}
	}
}

func TestCompareAPIsFollowsAliasesAcrossPackages(t *testing.T) {
	const (
		declaration = "type T struct{ N int }; func (T) M() {}; const C = 1"
		user        = `import "` + modulePrefix + `a"; func F(a.T) {}`
		moved       = `import "` + modulePrefix + `internal/x"; type T = x.U; const C = 1`
	)
	for name, test := range map[string]struct {
		internal, public string
		incompatible     bool
		added            []string
	}{
		"unchanged":            {public: declaration},
		"renamed with alias":   {public: "type U struct{ N int }; func (U) M() {}; type T = U; const C = 1", added: []string{"A_U"}},
		"moved with alias":     {internal: "type U struct{ N int }; func (U) M() {}", public: moved},
		"moved, field lost":    {internal: "type U struct{}; func (U) M() {}", public: moved, incompatible: true},
		"moved, method lost":   {internal: "type U struct{ N int }", public: moved, incompatible: true},
		"constant changed":     {public: strings.Replace(declaration, "C = 1", "C = 2", 1), incompatible: true},
		"field type changed":   {public: strings.Replace(declaration, "N int", "N string", 1), incompatible: true},
		"no longer comparable": {public: strings.Replace(declaration, "N int", "N int; s []int", 1), incompatible: true},
		"pointer receiver":     {public: strings.Replace(declaration, "(T)", "(*T)", 1), incompatible: true},
		"method added":         {public: declaration + "; func (T) New() {}", added: []string{"A_T.New"}},
		"field added":          {public: strings.Replace(declaration, "N int", "N, New int", 1), added: []string{"A_T.New"}},
	} {
		t.Run(name, func(t *testing.T) {
			merge := func(internal, public string) string {
				known := packageMap{}
				for _, p := range [][2]string{{"internal/x", "package x;" + internal}, {"a", "package a;" + public}, {
					"b",
					"package b;" + user,
				}} {
					known[modulePrefix+p[0]] = typeCheck(t, modulePrefix+p[0], p[1], known)
				}
				return mergePackages([]*types.Package{known[modulePrefix+"a"], known[modulePrefix+"b"]})
			}
			incompatible, added := compareAPIs(t, merge("", declaration), merge(test.internal, test.public))
			assert.Equal(t, len(incompatible) > 0, test.incompatible, "%v", incompatible)
			assert.DeepEqual(t, added, test.added)
		})
	}
}

// compareAPIs runs apidiff on two results of mergePackages.
func compareAPIs(t *testing.T, before, after string) (incompatible, added []string) {
	t.Helper()
	for _, change := range apidiff.Changes(typeCheck(t, "api", before, nil), typeCheck(t, "api", after, nil)).Changes {
		switch name, isAddition := strings.CutSuffix(change.Message, ": added"); {
		case strings.HasPrefix(name, externalTypePrefix):
		case !change.Compatible:
			incompatible = append(incompatible, change.Message)
		case isAddition:
			added = append(added, strings.NewReplacer("(", "", "*", "", ")", "").Replace(name))
		}
	}
	slices.Sort(added)
	return incompatible, slices.Compact(added)
}

// loadPublicPackages compiles the public packages of the module in dir, and reads their export data.
func loadPublicPackages(t *testing.T, dir string) []*types.Package {
	t.Helper()
	goList := func(args ...string) []string {
		cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
		cmd.Dir, cmd.Stderr = dir, t.Output()
		out, err := cmd.Output()
		assert.NilError(t, err)
		return strings.Split(strings.TrimSpace(string(out)), "\n")
	}
	// Go's test cache does not see the files that `go list` reads. Listing a directory makes the result depend on all its entries.
	for _, line := range goList("-f", "{{.Dir}}\t{{.Module.Dir}}", "./...") {
		source, root, _ := strings.Cut(line, "\t")
		for ; len(source) > len(root); source = filepath.Dir(source) {
			_, err := os.ReadDir(source)
			assert.NilError(t, err)
		}
	}
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	assert.NilError(t, err)
	paths := slices.DeleteFunc(goList("./..."), func(path string) bool { return !isPublic(path) })
	exportFiles := map[string]string{}
	for _, line := range goList(append([]string{"-export", "-f", "{{.ImportPath}} {{.Export}}"}, paths...)...) {
		path, file, _ := strings.Cut(line, " ")
		exportFiles[path] = file
	}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser,
		error,
	) {
		return os.Open(exportFiles[path])
	})
	var packages []*types.Package
	for _, path := range paths {
		p, err := compiled.Import(path)
		assert.NilError(t, err)
		packages = append(packages, p)
	}
	return packages
}

type packageMap map[string]*types.Package

func (m packageMap) Import(path string) (*types.Package, error) { return m[path], nil }

func typeCheck(t *testing.T, path, source string, imports packageMap) *types.Package {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, 0)
	assert.NilError(t, err)
	p, err := (&types.Config{Importer: imports}).Check(path, files, []*ast.File{file}, nil)
	assert.NilError(t, err)
	return p
}
