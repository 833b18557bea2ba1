package main

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"

	"go.yaml.in/yaml/v3"
)

// costReport is the content of costs.yaml. All times are in seconds. Share and Why are edited by hand.
type costReport struct {
	Stages []stageCost
	Tests  []testCost
}

// stageCost is a CI stage's wall-clock time (Took), total CPU time (Processor), compiler CPU time, and CPU budget for tests (Share).
type stageCost struct {
	Stage                             string
	Share, Took, Processor, Compiling int
}

// testCost is a test's wall-clock and CPU time in a stage, excluding the time that it was paused.
type testCost struct {
	Test            string // package.Name, with the package relative to the repository root
	Stage           string
	Took, Processor int
	Why             string `yaml:",omitempty"` // why the test is worth its cost
}

const costsFileHeader = `# Test costs in seconds, measured with empty caches and written by "make test-times RECORD=1".
# took: wall-clock time. processor: CPU time of all processes. compiling: the part of that CPU time used by compilers.
# Edit these by hand. share: the CPU time budget for all tests of a stage. why: the reason a test is worth its cost.
`

func readCosts(file string) (c costReport, err error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return c, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	decoder.KnownFields(true)
	if err := decoder.Decode(&c); err != nil {
		return c, fmt.Errorf("read %s: %w", file, err)
	}
	return c, nil
}

// withBudgetsAndReasonsFrom copies the hand-edited budgets and reasons from the previous report.
func (c costReport) withBudgetsAndReasonsFrom(previous costReport) costReport {
	for i, s := range c.Stages {
		if at := slices.IndexFunc(previous.Stages, func(f stageCost) bool { return f.Stage == s.Stage }); at >= 0 {
			c.Stages[i].Share = previous.Stages[at].Share
		}
	}
	for i, t := range c.Tests {
		if at := slices.IndexFunc(previous.Tests, func(f testCost) bool { return f.Test == t.Test && f.Stage == t.Stage }); at >= 0 {
			c.Tests[i].Why = previous.Tests[at].Why
		}
	}
	return c
}

func compareCostliestFirst(a, b testCost) int {
	return cmp.Or(cmp.Compare(b.Processor, a.Processor), cmp.Compare(b.Took, a.Took), cmp.Compare(a.Test, b.Test))
}

// formatYAML writes one line per stage and per test.
func (c costReport) formatYAML() []byte {
	var out bytes.Buffer
	out.WriteString(costsFileHeader + "stages:\n")
	for _, s := range c.Stages {
		fmt.Fprintf(&out, "  - {stage: %s, share: %d, took: %d, processor: %d, compiling: %d}\n", s.Stage, s.Share, s.Took, s.Processor,
			s.Compiling)
	}
	out.WriteString("tests:\n")
	for _, t := range c.Tests {
		why := ""
		if t.Why != "" {
			why = fmt.Sprintf(", why: %q", t.Why)
		}
		fmt.Fprintf(&out, "  - {test: %s, stage: %s, took: %d, processor: %d%s}\n", t.Test, t.Stage, t.Took, t.Processor, why)
	}
	return out.Bytes()
}

func roundSeconds(seconds float64) int { return int(math.Round(seconds)) }
