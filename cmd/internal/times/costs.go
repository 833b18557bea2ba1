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

// costs is what is kept of the list, in costs.yaml, all in seconds. People write the shares and the reasons.
type costs struct {
	Stages []stageCost
	Tests  []testCost
}

// stageCost is what a stage of continuous integration took, and the processor time of all processes meanwhile; of that,
// compilers took Compiling. Its tests may take Share together.
type stageCost struct {
	Stage                             string
	Share, Took, Processor, Compiling int
}

// testCost is what a test took in a stage, without the pauses in which it waited for others.
type testCost struct {
	Test            string // package below the repository's root, dot, name
	Stage           string
	Took, Processor int
	Why             string `yaml:",omitempty"` // it is worth that
}

const costsHead = `# Test costs in seconds, measured with empty caches and written by "make test-times RECORD=1".
# took: wall-clock time. processor: CPU time of all processes. compiling: the part of that CPU time used by compilers.
# Edit these by hand. share: the CPU time budget for all tests of a stage. why: the reason a test is worth its cost.
`

func readCosts(file string) (c costs, err error) {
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

// with takes over the shares and reasons of what is there.
func (c costs) with(former costs) costs {
	for i, s := range c.Stages {
		if at := slices.IndexFunc(former.Stages, func(f stageCost) bool { return f.Stage == s.Stage }); at >= 0 {
			c.Stages[i].Share = former.Stages[at].Share
		}
	}
	for i, t := range c.Tests {
		if at := slices.IndexFunc(former.Tests, func(f testCost) bool { return f.Test == t.Test && f.Stage == t.Stage }); at >= 0 {
			c.Tests[i].Why = former.Tests[at].Why
		}
	}
	return c
}

// dearest puts the tests that cost the most first.
func dearest(a, b testCost) int {
	return cmp.Or(cmp.Compare(b.Processor, a.Processor), cmp.Compare(b.Took, a.Took), cmp.Compare(a.Test, b.Test))
}

// text has a line for each stage and each test.
func (c costs) text() []byte {
	var out bytes.Buffer
	out.WriteString(costsHead + "stages:\n")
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

func rounded(seconds float64) int { return int(math.Round(seconds)) }
