package architecture

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// findSurvivalArithmetic reports files that use the planner's fault tolerance calculation or its other safety facts. They may use the
// calculation's result type.
func findSurvivalArithmetic(sources []sourceFile) []string {
	calculation := []string{
		"Layout", "DeclaredLayout", "LiveLayout", "Membership", "ObservedMembership", "DisplayedFaultTolerance", "WorstFaultTolerance",
		"CanSpreadVoters", "HasPlacesFor", "DatabaseHasData", "LifecycleEvidence", "Lifecycle", "Applies", "DisruptionOf",
	}
	var found []string
	for _, s := range sources {
		for _, name := range calculation {
			if slices.Contains(s.tokens, name) {
				found = append(found, fmt.Sprintf("%s uses %s: use planner/simulator/judge instead", s.file, name))
			}
		}
		for _, imported := range []string{
			"internal/survival", "planner/database/quorum", "regions/lifecycle", "regions/replicas", "planner/safety/disruption",
		} {
			if slices.Contains(s.imports, modulePath+"/"+imported) {
				found = append(found, fmt.Sprintf("%s imports %s: use planner/simulator/judge instead", s.file, imported))
			}
		}
	}
	return found
}

// A simulator that shared the planner's arithmetic would share its mistakes. The layer table keeps planner/simulator/judge free of imports.
func TestSimulatorDoesNotUseSurvivalArithmetic(t *testing.T) {
	t.Parallel()
	sources := mustScanRepo(t, func(file string) bool {
		return (path.Dir(file) == "planner/simulator" || path.Dir(file) == "planner/simulator/judge") &&
			!strings.HasSuffix(file, "_test.go")
	})
	assert.Assert(t, len(sources) > 0)
	for _, v := range findSurvivalArithmetic(sources) {
		t.Error(v)
	}
	own := mustScanSnippet(t, "planner/simulator/db_judge.go", "func f() { regions.ObservedMembership() }")
	assert.Equal(t, len(findSurvivalArithmetic(own)), 1)
}
