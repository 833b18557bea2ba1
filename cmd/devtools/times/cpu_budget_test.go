package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

const (
	repoRoot           = "../../.."
	costliestTestCount = 20 // this many tests must justify their cost
)

// To keep CI fast, a new end-to-end test needs an entry in costs.yaml and must fit its stage's budget.
func TestStagesStayWithinCPUBudget(t *testing.T) {
	t.Parallel()
	c, err := readCosts("costs.yaml")
	assert.NilError(t, err)
	for _, s := range c.Stages {
		cpuTime := 0
		for _, test := range c.Tests {
			if test.Stage == s.Stage {
				cpuTime += test.Processor
			}
		}
		assert.Assert(t, cpuTime <= s.Share, "the tests of %s take %d s of CPU time, with a budget of %d s: make one cheaper, or move its "+
			"variants to make soak", s.Stage, cpuTime, s.Share)
	}
	for _, test := range c.Tests[:costliestTestCount] {
		assert.Assert(t, test.Why != "", "%s is among the most expensive tests: explain why it is worth %d s", test.Test, test.Processor)
	}
	assert.Assert(t, slices.IsSortedFunc(c.Tests, compareCostliestFirst), "the most expensive tests must come first")
}

func TestCostsFileListsAllE2ETests(t *testing.T) {
	t.Parallel()
	c, err := readCosts("costs.yaml")
	assert.NilError(t, err)
	for _, dir := range []string{"cmd/internal/e2e", "cmd/internal/e2e/containers"} {
		var listed []string
		for _, test := range c.Tests {
			if name, found := strings.CutPrefix(test.Test, dir+"."); found {
				listed = append(listed, name)
			}
		}
		slices.Sort(listed)
		assert.DeepEqual(t, listed, listCITests(t, dir))
	}
}

var testFuncPattern = regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)

// listCITests returns the sorted names of a package's tests, except soak tests.
func listCITests(t *testing.T, dir string) (names []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(repoRoot, dir, "*_test.go"))
	assert.NilError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		assert.NilError(t, err)
		if strings.HasPrefix(string(text), "//go:build soak") {
			continue
		}
		for _, match := range testFuncPattern.FindAllSubmatch(text, -1) {
			names = append(names, string(match[1]))
		}
	}
	slices.Sort(names)
	return names
}
