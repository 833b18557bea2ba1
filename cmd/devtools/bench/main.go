// Command bench measures quorate's time and memory use, compares them with other tools in the same run, and prints a table. `make bench`
// runs it. Start with allBenchmarks.
//
// It starts a sandbox with three real control planes and stops it afterwards. It reports the median of repeated measurements, or the
// minimum where background load can only add to the cost (start-up, plans with latency). It has no pass or fail thresholds: the tests count
// round trips and compare bytes instead of measuring time.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"quorate.dev/quorate/internal/lists"
)

type benchOptions struct {
	quorate, sandbox string // paths of the binaries
	recordFile       string // Markdown file for the results; optional
	only             string // benchmark names, separated by commas or spaces; empty runs all
	buildScenarios   string // if set, measure these build times instead
	downloadModules  bool   // build times include module downloads
}

func main() {
	var o benchOptions
	flag.StringVar(&o.quorate, "quorate", "bin/quorate", "path to the quorate `binary`")
	flag.StringVar(&o.sandbox, "sandbox", "bin/sandbox", "path to the sandbox `binary`")
	flag.StringVar(&o.recordFile, "record", "", "replace the results table in this Markdown `file`")
	flag.StringVar(&o.only, "only", "", "run and record only these comma-separated `benchmarks`: "+namesOf(allBenchmarks()))
	flag.StringVar(&o.buildScenarios, "waits", "", "measure build times instead, for these space-separated `names`: demo, test, ci")
	flag.BoolVar(&o.downloadModules, "modules", false, "with -waits: include the download of Go modules")
	names := flag.Int("serve-names", 0, "serve this many DNS names until standard input is closed (used internally by the DNS benchmarks)")
	flag.Parse()
	if *names > 0 {
		if err := runChildDNSServer(context.Background(), *names, os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, "bench:", err)
			os.Exit(1) //nolint:forbidigo // this is main
		}
		return
	}
	measure := run
	if o.buildScenarios != "" {
		measure = measureBuildTimes
	}
	if err := measure(o, os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1) //nolint:forbidigo // this is main
	}
}

const runTimeout = 20 * time.Minute

func run(o benchOptions, out, progress io.Writer) (err error) {
	selected, err := selectBenchmarks(o.only)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	dir, err := os.MkdirTemp("", "quorate-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	b, err := newBenchRun(ctx, o, dir, progress)
	if err != nil {
		return err
	}
	defer func() {
		if downErr := b.stopSandbox(ctx); err == nil {
			err = downErr
		}
	}()
	t := resultTable{machine: describeMachine()}
	for _, m := range selected {
		fmt.Fprintf(progress, "bench: %s\n", m.description)
		rows, err := m.measure(ctx, b)
		if err != nil {
			fmt.Fprint(out, t.formatMarkdown()) // the results so far
			return fmt.Errorf("%s: %w", m.description, err)
		}
		t.rows = append(t.rows, rows...)
	}
	fmt.Fprint(out, t.formatMarkdown())
	switch {
	case o.recordFile == "":
		return nil
	case o.only != "":
		return recordSelectedResults(o.recordFile, t, namesOf(selected))
	}
	return recordResults(o.recordFile, t)
}

// benchmark produces one group of result rows.
type benchmark struct {
	name, description string
	measure           func(context.Context, *benchRun) ([]resultRow, error)
}

func allBenchmarks() []benchmark {
	return []benchmark{
		{"start-up", "start-up of quorate version", benchmarkStartup},
		{"build", "render and build of 3, 30 and 200 clusters", benchmarkRenderAndBuild},
		{"validate", "validate of PostgreSQL with all features in 3 to 200 clusters", benchmarkValidate},
		{"apply", "no-op apply to 3 clusters", benchmarkNoOpApply},
		{"plan", "plan for 3, 30 and 100 clusters at 100 ms RTT", benchmarkPlan},
		{"status", "status with an unreachable cluster or a dead replica", benchmarkStatus},
		{"rollout", "rollout across 3 clusters", benchmarkRollingUpdate},
		{"replicas", "routine commands with 3, 27 and 270 replicas", benchmarkReplicaGrowth},
		{"load", "DNS queries per second, compared with other DNS servers", benchmarkDNSQueryRate},
		{"update", "DNS updates to BIND, compared with nsupdate", benchmarkDNSUpdates},
		{"names", "DNS server with 100,000 names", benchmarkLargeDNSZone},
	}
}

func namesOf(benchmarks []benchmark) string {
	return strings.Join(lists.Map(benchmarks, func(m benchmark) string { return m.name }), ", ")
}

// selectBenchmarks returns the named benchmarks in their usual order, or all of them if there are no names.
func selectBenchmarks(only string) ([]benchmark, error) {
	all, names := allBenchmarks(), strings.Fields(strings.ReplaceAll(only, ",", " "))
	for _, name := range names {
		if !slices.ContainsFunc(all, func(m benchmark) bool { return m.name == name }) {
			return nil, fmt.Errorf("unknown benchmark %q; choose from %s", name, namesOf(all))
		}
	}
	return lists.Filter(all, func(m benchmark) bool { return len(names) == 0 || slices.Contains(names, m.name) }), nil
}

// resolveBinaryPaths makes the paths of the binaries absolute and checks that they exist.
func (o *benchOptions) resolveBinaryPaths() (err error) {
	for _, binary := range []*string{&o.quorate, &o.sandbox} {
		if *binary, err = filepath.Abs(*binary); err != nil {
			return err
		}
		if _, err := os.Stat(*binary); err != nil {
			return fmt.Errorf("%w; run `make build` first", err)
		}
	}
	return nil
}
