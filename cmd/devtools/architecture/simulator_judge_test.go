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
	var found []string
	for _, s := range sources {
		for _, name := range survivalArithmeticNames() {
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

// A simulator that shared the planner's arithmetic would share its mistakes.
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

func survivalArithmeticNames() []string {
	return []string{
		"Layout", "DeclaredLayout", "LiveLayout", "Membership", "ObservedMembership", "DisplayedFaultTolerance", "WorstFaultTolerance",
		"CanSpreadVoters", "DatabaseHasData", "LifecycleEvidence", "Lifecycle", "Applies", "DisruptionOf",
	}
}

// A renamed function would otherwise escape the check above.
func TestSurvivalArithmeticNamesExist(t *testing.T) {
	t.Parallel()
	sources := scanProductFiles(t)
	for _, name := range survivalArithmeticNames() {
		assert.Check(t, slices.ContainsFunc(sources, func(s sourceFile) bool { return slices.Contains(s.tokens, name) }), name)
	}
}

func TestJudgeSharesNoCodeWithThePlanner(t *testing.T) {
	t.Parallel()
	for _, p := range goList(t, "-deps", "-json=ImportPath", "./planner/simulator/judge") {
		own, isOwn := strings.CutPrefix(p.ImportPath, modulePath+"/")
		assert.Check(t, !isOwn || own == "planner/simulator/judge" || own == "internal/lists", own)
	}
}
