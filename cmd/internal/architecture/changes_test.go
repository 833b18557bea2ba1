package architecture

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// changing lists the functions that check and run a plan. A command that called them directly could omit a check.
func changing() []string { return []string{"CheckRights", "CheckReceivers", "RunPlan"} }

// changedElsewhere reports files other than change.go that check or run a plan.
func changedElsewhere(sources []source) []string {
	var found []string
	for _, s := range sources {
		for _, name := range changing() {
			if slices.Contains(s.words, name) && path.Base(s.file) != "change.go" {
				found = append(found, fmt.Sprintf("%s uses %s: pass a plan to app.change instead", s.file, name))
			}
		}
	}
	return found
}

func TestOnePlaceChangesClusters(t *testing.T) {
	t.Parallel()
	sources := scanned(t, func(file string) bool {
		return path.Dir(file) == "cmd/internal/cli" && !strings.HasSuffix(file, "_test.go")
	})
	for _, v := range changedElsewhere(sources) {
		t.Error(v)
	}
	at := slices.IndexFunc(sources, func(s source) bool { return path.Base(s.file) == "change.go" })
	assert.Assert(t, at >= 0)
	for _, name := range changing() {
		assert.Assert(t, slices.Contains(sources[at].words, name), "change.go does not use %s any more: was it renamed?", name)
	}
	own := parsed(t, "cmd/internal/cli/adopt.go", "func f(a *app) { a.session.RunPlan() }")
	assert.Equal(t, len(changedElsewhere(own)), 1)
}
