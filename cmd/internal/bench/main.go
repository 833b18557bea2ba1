// Command bench measures quorate's time and memory use, compares them with other tools in the same run, and prints a table. `make bench`
// runs it. Start with allBenchmarks.
//
// It starts a sandbox with three real control planes and stops it afterwards. It reports the median of repeated measurements, or the
// minimum where background load can only add to the cost (start-up, plans, memory). It has no pass or fail thresholds: the tests count
// round trips and compare bytes instead of measuring time.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

type options struct {
	quorate, sandbox string // paths of the binaries
	record           string // Markdown file for the results; optional
	version          string
	only             string // benchmark name; empty runs all
	waits            string // if set, measure these build times instead
	modules          bool   // build times include module downloads
}

func main() {
	var o options
	flag.StringVar(&o.quorate, "quorate", "bin/quorate", "path to the quorate `binary`")
	flag.StringVar(&o.sandbox, "sandbox", "bin/sandbox", "path to the sandbox `binary`")
	flag.StringVar(&o.record, "record", "", "replace the results table in this Markdown `file`")
	flag.StringVar(&o.version, "version", "dev", "`version` to record with the results")
	flag.StringVar(&o.only, "only", "", "run only this `benchmark`: start-up, build, apply, plan, rollout, load, update or names")
	flag.StringVar(&o.waits, "waits", "", "measure build times instead, for these space-separated `names`: demo, test, ci")
	flag.BoolVar(&o.modules, "modules", false, "with -waits: include the download of Go modules")
	names := flag.Int("serve-names", 0, "serve this many DNS names until standard input is closed (used internally by the DNS benchmarks)")
	flag.Parse()
	if *names > 0 {
		if err := serveNames(context.Background(), *names, os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, "bench:", err)
			os.Exit(1) //nolint:forbidigo // this is main
		}
		return
	}
	measure := run
	if o.waits != "" {
		measure = measureWaits
	}
	if err := measure(o, os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1) //nolint:forbidigo // this is main
	}
}

const limit = 15 * time.Minute

func run(o options, out, narration io.Writer) (err error) {
	if o.record != "" && o.only != "" {
		return errors.New("-record cannot be combined with -only, because it replaces the whole table")
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	dir, err := os.MkdirTemp("", "quorate-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	b, err := newBench(ctx, o, dir, narration)
	if err != nil {
		return err
	}
	defer func() {
		if downErr := b.down(); err == nil {
			err = downErr
		}
	}()
	t := table{machine: machine()}
	for _, m := range measurements() {
		if o.only != "" && o.only != m.name {
			continue
		}
		fmt.Fprintf(narration, "bench: %s\n", m.says)
		rows, err := m.measure(ctx, b)
		if err != nil {
			return fmt.Errorf("%s: %w", m.says, err)
		}
		t.rows = append(t.rows, rows...)
	}
	fmt.Fprint(out, t.text())
	if o.record == "" {
		return nil
	}
	return record(o.record, t, o.version, time.Now())
}

// measurement produces one group of result rows.
type measurement struct {
	name, says string
	measure    func(context.Context, *bench) ([]row, error)
}

func measurements() []measurement {
	return []measurement{
		{"start-up", "start-up of quorate version", startUp},
		{"build", "render and build of 3, 30 and 200 clusters", builds},
		{"apply", "no-op apply to 3 clusters", reapply},
		{"plan", "plan for 3, 30 and 100 clusters at 100 ms RTT", plans},
		{"rollout", "rollout across 3 clusters", rolloutTime},
		{"load", "DNS queries per second, compared with other DNS servers", load},
		{"update", "DNS updates to BIND, compared with nsupdate", updates},
		{"names", "DNS server with 100,000 names", manyNames},
	}
}

// absolute makes the paths of the binaries absolute and checks that they exist.
func (o *options) absolute() (err error) {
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
