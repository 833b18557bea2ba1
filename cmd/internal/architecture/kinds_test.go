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

// tablesOfKinds lists the only files that may compare step kinds. Any other comparison would need a review for each new kind.
func tablesOfKinds() []string { return []string{"planner/kinds.go", "planner/rollout/steps.go"} }

var aKind = regexp.MustCompile(`^(Kind|Hook)[A-Z]\w*$`)

// comparedKinds reports uses of a step kind other than as a field value or a call argument.
func comparedKinds(file, body string, kinds []string) []string {
	places := token.NewFileSet()
	parsed, err := parser.ParseFile(places, file, body, parser.SkipObjectResolution)
	if err != nil {
		return []string{err.Error()}
	}
	made := map[ast.Node]bool{}
	var found []string
	ast.Inspect(parsed, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.KeyValueExpr: // Kind: KindSoak
			made[n.Value] = true
		case *ast.CallExpr: // plan.runs(HookHold)
			for _, argument := range n.Args {
				made[argument] = true
			}
		case *ast.SelectorExpr:
			made[n.Sel] = made[n] || made[n.Sel]
		case *ast.Ident:
			if slices.Contains(kinds, n.Name) && !made[n] {
				found = append(found, fmt.Sprintf("%s: compares %s: use the step's traits, defined in planner/kinds.go",
					places.Position(n.Pos()), n.Name))
			}
		}
		return true
	})
	return found
}

// stepKinds returns the names of the planner's step kind and hook constants.
func stepKinds(t *testing.T) []string {
	t.Helper()
	var found []string
	parsed, err := parser.ParseFile(token.NewFileSet(), repository+"/"+tablesOfKinds()[0], nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(parsed, func(node ast.Node) bool {
		if spec, ok := node.(*ast.ValueSpec); ok && aKind.MatchString(spec.Names[0].Name) {
			found = append(found, spec.Names[0].Name)
		}
		return true
	})
	return found
}

func TestKindsOfStepsAreComparedInTheirTables(t *testing.T) {
	kinds := stepKinds(t)
	if len(kinds) < 30 {
		t.Fatalf("only %v were found", kinds)
	}
	for _, s := range product(t) {
		if row, _ := layerOf(layers(), s.pkg()); row.kind == support || slices.Contains(tablesOfKinds(), s.file) {
			continue
		}
		body, err := os.ReadFile(repository + "/" + s.file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(body), "Kind") && !strings.Contains(string(body), "Hook") {
			continue
		}
		for _, v := range comparedKinds(s.file, string(body), kinds) {
			t.Error(v)
		}
	}
}

func TestComparedKindsAreNoticed(t *testing.T) {
	for body, want := range map[string]int{
		"var _ = s.Kind == KindSoak":                            1,
		"var _ = s.Payload.Hook != planner.HookHold":            1,
		"func f() { switch s.Kind { case planner.KindSoak: } }": 1,
		"var _ = Step{Kind: planner.KindSoak}":                  0,
		"var _ = p.runs(HookHold)":                              0,
	} {
		if found := comparedKinds("a.go", "package a\n"+body+"\n", []string{"KindSoak", "HookHold"}); len(found) != want {
			t.Errorf("%q: %q, want %d", body, found, want)
		}
	}
}
