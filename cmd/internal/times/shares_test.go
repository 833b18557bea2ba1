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
	root = "../../.."
	dear = 20 // this many tests must justify their cost
)

// To keep CI fast, a new end-to-end test needs an entry in costs.yaml and must fit its stage's budget.
func TestStagesKeepToTheirShares(t *testing.T) {
	t.Parallel()
	c, err := readCosts("costs.yaml")
	assert.NilError(t, err)
	for _, s := range c.Stages {
		took := 0
		for _, test := range c.Tests {
			if test.Stage == s.Stage {
				took += test.Processor
			}
		}
		assert.Assert(t, took <= s.Share, "the tests of %s take %d s of CPU time, with a budget of %d s: make one cheaper, or move its "+
			"variants to make soak", s.Stage, took, s.Share)
	}
	for _, test := range c.Tests[:dear] {
		assert.Assert(t, test.Why != "", "%s is among the most expensive tests: explain why it is worth %d s", test.Test, test.Processor)
	}
	assert.Assert(t, slices.IsSortedFunc(c.Tests, dearest), "the most expensive tests must come first")
}

func TestCostsNameAllStories(t *testing.T) {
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
		assert.DeepEqual(t, listed, testsIn(t, dir))
	}
}

var declared = regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)

// testsIn returns the sorted names of a package's tests, except soak tests.
func testsIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, dir, "*_test.go"))
	assert.NilError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		assert.NilError(t, err)
		if strings.HasPrefix(string(text), "//go:build soak") {
			continue
		}
		for _, match := range declared.FindAllSubmatch(text, -1) {
			names = append(names, string(match[1]))
		}
	}
	slices.Sort(names)
	return names
}
