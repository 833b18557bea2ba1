package architecture

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stepKindTableFiles lists the only files that may compare step kinds. Any other comparison would need a review for each new kind.
func stepKindTableFiles() []string {
	return []string{"planner/step_kinds.go", "planner/rollout/step_registry.go"}
}

var stepKindConstPattern = regexp.MustCompile(`^(Kind|Hook)[A-Z]\w*$`)

// findStepKindComparisons reports uses of a step kind other than as a field value or a call argument.
func findStepKindComparisons(file, body string, kinds []string) []string {
	fset := token.NewFileSet()
	parsed, err := parser.ParseFile(fset, file, body, parser.SkipObjectResolution)
	if err != nil {
		return []string{err.Error()}
	}
	allowed := map[ast.Node]bool{}
	var found []string
	ast.Inspect(parsed, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.KeyValueExpr: // Kind: KindSoak
			allowed[n.Value] = true
		case *ast.CallExpr: // plan.runs(HookBlockFinalization)
			for _, argument := range n.Args {
				allowed[argument] = true
			}
		case *ast.SelectorExpr:
			allowed[n.Sel] = allowed[n] || allowed[n.Sel]
		case *ast.Ident:
			if slices.Contains(kinds, n.Name) && !allowed[n] {
				found = append(found, fmt.Sprintf("%s: compares %s: use the step's traits, defined in planner/step_kinds.go",
					fset.Position(n.Pos()), n.Name))
			}
		}
		return true
	})
	return found
}

// stepKindConstNames returns the names of the planner's step kind and hook constants.
func stepKindConstNames(t *testing.T) []string {
	t.Helper()
	var found []string
	parsed, err := parser.ParseFile(token.NewFileSet(), repoRoot+"/"+stepKindTableFiles()[0], nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(parsed, func(node ast.Node) bool {
		if spec, ok := node.(*ast.ValueSpec); ok && stepKindConstPattern.MatchString(spec.Names[0].Name) {
			found = append(found, spec.Names[0].Name)
		}
		return true
	})
	return found
}

func TestStepKindsAreComparedOnlyInTables(t *testing.T) {
	kinds := stepKindConstNames(t)
	if len(kinds) < 30 {
		t.Fatalf("only %v were found", kinds)
	}
	for _, s := range scanProductFiles(t) {
		if layerOf(s.packageDir()) == layerTestSupport || slices.Contains(stepKindTableFiles(), s.file) {
			continue
		}
		body, err := os.ReadFile(repoRoot + "/" + s.file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(body), "Kind") && !strings.Contains(string(body), "Hook") {
			continue
		}
		for _, v := range findStepKindComparisons(s.file, string(body), kinds) {
			t.Error(v)
		}
	}
}

func TestStepKindComparisonsAreDetected(t *testing.T) {
	for body, want := range map[string]int{
		"var _ = s.Kind == KindSoak":                            1,
		"var _ = s.Payload.Hook != planner.HookHold":            1,
		"func f() { switch s.Kind { case planner.KindSoak: } }": 1,
		"var _ = Step{Kind: planner.KindSoak}":                  0,
		"var _ = p.runs(HookHold)":                              0,
	} {
		if found := findStepKindComparisons("a.go", "package a\n"+body+"\n", []string{"KindSoak", "HookHold"}); len(found) != want {
			t.Errorf("%q: %q, want %d", body, found, want)
		}
	}
}
