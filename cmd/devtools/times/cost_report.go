package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
)

const modulePrefix = "quorate.dev/quorate/"

// stageSpan is a stage's start and end, in Unix seconds.
type stageSpan struct {
	stage    string
	from, to float64
}

// printCostReport prints the costs from the measurements in dir. If costsFile is set, it also updates that file.
func printCostReport(dir, costsFile string, out io.Writer) error {
	c, err := buildCostReport(dir)
	if err != nil {
		return err
	}
	if costsFile != "" {
		previous, err := readCosts(costsFile)
		if err != nil && !os.IsNotExist(err) {
			return err
		}
		c = c.withBudgetsAndReasonsFrom(previous)
		if err := os.WriteFile(costsFile, c.formatYAML(), 0o644); err != nil {
			return err
		}
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0) //nolint:mnd // two spaces between columns
	fmt.Fprintln(table, "STAGE\tDURATION\tCPU\tCOMPILE CPU")
	for _, s := range c.Stages {
		fmt.Fprintf(table, "%s\t%d s\t%d s\t%d s\n", s.Stage, s.Took, s.Processor, s.Compiling)
	}
	fmt.Fprintln(table, "\nTEST\tSTAGE\tDURATION\tCPU")
	for _, t := range c.Tests {
		fmt.Fprintf(table, "%s\t%s\t%d s\t%d s\n", t.Test, t.Stage, t.Took, t.Processor)
	}
	return table.Flush()
}

func buildCostReport(dir string) (c costReport, err error) {
	var p cpuSamples
	if err := withOpenFile(filepath.Join(dir, "processor"), func(in io.Reader) (err error) {
		p, err = readCPUSamples(in)
		return err
	}); err != nil {
		return c, err
	}
	var compiled cpuSamples // each sample is one tool invocation
	if err := withOpenFile(filepath.Join(dir, "compiled"), func(in io.Reader) (err error) {
		compiled, err = readCPUSamples(in)
		return err
	}); err != nil && !os.IsNotExist(err) {
		return c, err
	}
	var spans []stageSpan
	if err := withOpenFile(filepath.Join(dir, "stages"), func(in io.Reader) (err error) {
		spans,
			err = readStageSpans(in)
		return err
	}); err != nil {
		return c, err
	}
	for _, s := range spans {
		cost := stageCost{Stage: s.stage, Took: roundSeconds(s.to - s.from), Processor: roundSeconds(p.cpuTimeBetween(s.from, s.to))}
		var compiling float64
		for _, call := range compiled {
			if s.from <= call.at && call.at < s.to {
				compiling += call.used
			}
		}
		cost.Compiling = roundSeconds(compiling)
		c.Stages = append(c.Stages, cost)
	}
	c.Tests, err = readTestCosts(dir, p, spans)
	slices.SortFunc(c.Tests, compareCostliestFirst)
	return c, err
}

// readTestCosts returns the end-to-end tests, and all other tests that took at least a second.
func readTestCosts(dir string, p cpuSamples, spans []stageSpan) (tests []testCost, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		var events []testEvent
		if err := withOpenFile(file, func(in io.Reader) (err error) { events, err = readTestEvents(in); return err }); err != nil {
			return nil, err
		}
		if len(events) == 0 {
			continue
		}
		stage := stageAtTime(spans, unixSeconds(events[0].Time))
		for t, cost := range attributeCostsToTests(events, p) {
			if cost.wallTime >= 1 || strings.Contains(t.pkg, "/e2e") {
				name := strings.TrimPrefix(t.pkg, modulePrefix) + "." + t.name
				tests = append(tests, testCost{name, stage, roundSeconds(cost.wallTime), roundSeconds(cost.cpuTime), ""})
			}
		}
	}
	return tests, nil
}

func stageAtTime(spans []stageSpan, at float64) string {
	for _, s := range spans {
		if s.from <= at && at < s.to {
			return s.stage
		}
	}
	return "none"
}

// readStageSpans parses lines with a time, "begin" or "end", and a stage name.
func readStageSpans(in io.Reader) (spans []stageSpan, err error) {
	for lines := bufio.NewScanner(in); lines.Scan(); {
		var at float64
		var what, stage string
		if _, err := fmt.Sscanf(lines.Text(), "%f %s %s", &at, &what, &stage); err != nil {
			return nil, fmt.Errorf("invalid stage start or end line %q: %w", lines.Text(), err)
		}
		if what == "begin" {
			spans = append(spans, stageSpan{stage, at, at})
		} else {
			spans[len(spans)-1].to = at
		}
	}
	return spans, nil
}

func withOpenFile(file string, read func(io.Reader) error) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	if err := read(f); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}
