package architecture

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// planExecutionFuncs lists the functions that check and run a plan. A command that called them directly could omit a check.
func planExecutionFuncs() []string {
	return []string{"RequirePermissions", "CheckReceivers", "RunPlan"}
}

// findPlanExecutionOutsideChange reports files other than change.go that check or run a plan.
func findPlanExecutionOutsideChange(sources []sourceFile) []string {
	var found []string
	for _, s := range sources {
		for _, name := range planExecutionFuncs() {
			if slices.Contains(s.tokens, name) && path.Base(s.file) != "change.go" {
				found = append(found, fmt.Sprintf("%s uses %s: pass a plan to app.change instead", s.file, name))
			}
		}
	}
	return found
}

func TestOnlyChangeFileExecutesPlans(t *testing.T) {
	t.Parallel()
	sources := mustScanRepo(t, func(file string) bool {
		return path.Dir(file) == "cmd/internal/cli" && !strings.HasSuffix(file, "_test.go")
	})
	for _, v := range findPlanExecutionOutsideChange(sources) {
		t.Error(v)
	}
	at := slices.IndexFunc(sources, func(s sourceFile) bool { return path.Base(s.file) == "change.go" })
	assert.Assert(t, at >= 0)
	for _, name := range planExecutionFuncs() {
		assert.Assert(t, slices.Contains(sources[at].tokens, name), "change.go does not use %s any more: was it renamed?", name)
	}
	own := mustScanSnippet(t, "cmd/internal/cli/adopt.go", "func f(a *app) { a.session.RunPlan() }")
	assert.Equal(t, len(findPlanExecutionOutsideChange(own)), 1)
}
