package rollout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strconv"
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
)

// Every event type, replica state and wait reason must be on the reference page.
func TestEventsAreDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/events.md")
	if err != nil {
		t.Fatal(err)
	}
	file, err := parser.ParseFile(token.NewFileSet(), "event.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	ast.Inspect(file, func(n ast.Node) bool {
		spec, isValue := n.(*ast.ValueSpec)
		if !isValue {
			return true
		}
		for _, value := range spec.Values {
			literal, isLiteral := value.(*ast.BasicLit)
			if !isLiteral || literal.Kind != token.STRING {
				continue
			}
			name, err := strconv.Unquote(literal.Value)
			if err != nil {
				t.Fatal(err)
			}
			found++
			if !strings.Contains(string(page), "| `"+name+"` |") {
				t.Errorf("docs/reference/events.md does not mention %q", name)
			}
		}
		return true
	})
	if found != 17 {
		t.Errorf("%d event constants in event.go, want 10 types and 7 states", found)
	}
	for _, awaited := range []planner.WaitReason{planner.AwaitResume, planner.AwaitApproval, planner.AwaitWindow} {
		if !strings.Contains(string(page), "| `"+string(awaited)+"` |") {
			t.Errorf("docs/reference/events.md does not mention %q", awaited)
		}
	}
}
