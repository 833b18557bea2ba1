package architecture

import (
	"fmt"
	"go/ast"
	"go/token"
	"strings"
	"testing"
	"unicode/utf8"
)

// maxColumns is the maximum line width, with a tab counted as four columns. Raw string literals are exempt.
const maxColumns = 140

func wideLineNumbers(fset *token.FileSet, file *ast.File, data []byte) []int {
	quoted := map[int]bool{}
	ast.Inspect(file, func(node ast.Node) bool {
		if text, ok := node.(*ast.BasicLit); ok && strings.HasPrefix(text.Value, "`") {
			for line := fset.Position(text.Pos()).Line; line <= fset.Position(text.End()).Line; line++ {
				quoted[line] = true
			}
		}
		return true
	})
	var found []int
	for i, line := range strings.Split(string(data), "\n") {
		if columns := utf8.RuneCountInString(line) + 3*strings.Count(line, "\t"); columns > maxColumns && !quoted[i+1] {
			found = append(found, i+1)
		}
	}
	return found
}

func findWideLines(sources []sourceFile) []string {
	var found []string
	for _, s := range sources {
		for _, line := range s.wideLines {
			found = append(found, fmt.Sprintf("%s:%d is wider than %d columns", s.file, line, maxColumns))
		}
	}
	return found
}

func TestLineWidthLimit(t *testing.T) {
	for _, v := range findWideLines(mustScanRepo(t, func(string) bool { return true })) {
		t.Error(v)
	}
	long := strings.Repeat("x", maxColumns)
	for body, want := range map[string]int{"// " + long: 1, "var _ = `" + long + "\n" + long + "`": 0, "var _ = 1": 0} {
		if found := findWideLines(mustScanSnippet(t, "regions/a.go", body)); len(found) != want {
			t.Errorf("%q: %v, want %d", body, found, want)
		}
	}
}
