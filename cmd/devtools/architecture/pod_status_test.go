package architecture

import (
	"encoding/json"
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

	"gotest.tools/v3/assert"
)

// findRawStatusReads type-checks a package, because PVCs and load balancers have fields of the same names.
func findRawStatusReads(t *testing.T, pkg string) (found []string) {
	t.Helper()
	allowed := []string{
		"ID", "UID", "ResourceVersion", "Revision", "Created", "IPs", "Node", "Zone", "Image", "Orphaned", "Return", "ReturnUpdated",
		"IsUp", "Running",
	}
	out, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-json=ImportPath,Export,Dir,GoFiles", pkg).Output()
	assert.NilError(t, err)
	var listed struct {
		ImportPath, Export, Dir string
		GoFiles                 []string
	}
	exports := map[string]string{}
	for decoder := json.NewDecoder(strings.NewReader(string(out))); decoder.More(); exports[listed.ImportPath] = listed.Export {
		assert.NilError(t, decoder.Decode(&listed)) // pkg comes last
	}
	fset, files := token.NewFileSet(), []*ast.File{}
	for _, name := range listed.GoFiles {
		file, err := parser.ParseFile(fset, filepath.Join(listed.Dir, name), nil, parser.SkipObjectResolution)
		assert.NilError(t, err)
		files = append(files, file)
	}
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})}
	info := &types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}
	_, err = config.Check(pkg, fset, files, info)
	assert.NilError(t, err)
	for expr, selection := range info.Selections {
		owner, name := strings.TrimPrefix(strings.TrimPrefix(selection.Recv().String(), "*"), modulePath+"/"), expr.Sel.Name
		if owner == "regions.PodState" && !slices.Contains(allowed, name) || owner == "regions.ClusterState" && name == "Pods" {
			found = append(found, fset.Position(expr.Sel.Pos()).String()+" reads "+owner+"."+name)
		}
	}
	return found
}

func TestPlannerAndEngineReadNoRawPodStatus(t *testing.T) {
	t.Parallel()
	for _, pkg := range []string{"/planner", "/planner/rollout"} {
		for _, read := range findRawStatusReads(t, modulePath+pkg) {
			t.Error(read + ": use replicas.Of for a pod's status; list pods with MemberPods, or with AllPods to include the read replicas")
		}
	}
	assert.Assert(t, len(findRawStatusReads(t, modulePath+"/regions/replicas")) > 0)
}
