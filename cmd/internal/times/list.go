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

const module = "quorate.dev/quorate/"

// span is a stage's start and end, in Unix seconds.
type span struct {
	stage    string
	from, to float64
}

// list prints the costs from the measurements in dir. If costsFile is set, it also updates that file.
func list(dir, kept string, out io.Writer) error {
	c, err := read(dir)
	if err != nil {
		return err
	}
	if kept != "" {
		former, err := readCosts(kept)
		if err != nil && !os.IsNotExist(err) {
			return err
		}
		c = c.with(former)
		if err := os.WriteFile(kept, c.text(), 0o644); err != nil {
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

func read(dir string) (c costs, err error) {
	var p processor
	if err := opened(filepath.Join(dir, "processor"), func(in io.Reader) (err error) {
		p, err = readProcessor(in)
		return err
	}); err != nil {
		return c, err
	}
	var compiled processor // each sample is one tool invocation
	if err := opened(filepath.Join(dir, "compiled"), func(in io.Reader) (err error) {
		compiled, err = readProcessor(in)
		return err
	}); err != nil && !os.IsNotExist(err) {
		return c, err
	}
	var spans []span
	if err := opened(filepath.Join(dir, "stages"), func(in io.Reader) (err error) { spans, err = readSpans(in); return err }); err != nil {
		return c, err
	}
	for _, s := range spans {
		cost := stageCost{Stage: s.stage, Took: rounded(s.to - s.from), Processor: rounded(p.between(s.from, s.to))}
		var compiling float64
		for _, call := range compiled {
			if s.from <= call.at && call.at < s.to {
				compiling += call.used
			}
		}
		cost.Compiling = rounded(compiling)
		c.Stages = append(c.Stages, cost)
	}
	c.Tests, err = readTests(dir, p, spans)
	slices.SortFunc(c.Tests, dearest)
	return c, err
}

// readTests returns the end-to-end tests, and all other tests that took at least a second.
func readTests(dir string, p processor, spans []span) (tests []testCost, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		var events []event
		if err := opened(file, func(in io.Reader) (err error) { events, err = readEvents(in); return err }); err != nil {
			return nil, err
		}
		if len(events) == 0 {
			continue
		}
		stage := stageAt(spans, seconds(events[0].Time))
		for t, cost := range attribute(events, p) {
			if cost.took >= 1 || strings.Contains(t.pkg, "/e2e") {
				name := strings.TrimPrefix(t.pkg, module) + "." + t.name
				tests = append(tests, testCost{name, stage, rounded(cost.took), rounded(cost.processor), ""})
			}
		}
	}
	return tests, nil
}

func stageAt(spans []span, at float64) string {
	for _, s := range spans {
		if s.from <= at && at < s.to {
			return s.stage
		}
	}
	return "none"
}

// readSpans parses lines with a time, "begin" or "end", and a stage name.
func readSpans(in io.Reader) (spans []span, err error) {
	for lines := bufio.NewScanner(in); lines.Scan(); {
		var at float64
		var what, stage string
		if _, err := fmt.Sscanf(lines.Text(), "%f %s %s", &at, &what, &stage); err != nil {
			return nil, fmt.Errorf("invalid stage start or end line %q: %w", lines.Text(), err)
		}
		if what == "begin" {
			spans = append(spans, span{stage, at, at})
		} else {
			spans[len(spans)-1].to = at
		}
	}
	return spans, nil
}

func opened(file string, read func(io.Reader) error) error {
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
