package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/journal"
)

// copyDocsPage copies a real page from docs, so that the tests also check its markers.
func copyDocsPage(t *testing.T, name string) (file string, text func() string) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("../../../docs", name))
	if err != nil {
		t.Fatal(err)
	}
	file = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return file, func() string {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
}

func TestRecordResultsReplacesPreviousTable(t *testing.T) {
	file, text := copyDocsPage(t, "benchmarks.md")
	for _, machine := range []string{"first", "second"} {
		if err := recordResults(file, resultTable{machine: machine, rows: []resultRow{{name: "a row", result: "1 ms"}}}); err != nil {
			t.Fatal(err)
		}
	}
	for part, n := range map[string]int{
		"| a row     |": 1, "Machine: first.": 0, "Machine: second.": 1, resultsEndMarker: 1, "\n## Methods\n": 1,
	} {
		if got := strings.Count(text(), part); got != n {
			t.Errorf("%q appears %d times, want %d:\n%s", part, got, n, text())
		}
	}
	if err := os.WriteFile(file, []byte("# no place for it"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := recordResults(file, resultTable{}); err == nil {
		t.Error("expected an error for a page without a results marker")
	}
}

func TestRecordSelectedResultsKeepsOtherRows(t *testing.T) {
	file, text := copyDocsPage(t, "benchmarks.md")
	all := resultTable{machine: "m", rows: []resultRow{{name: "a", result: "1 ms"}, {name: "b", result: "2 ms", target: "≤ 3"}}}
	if err := recordResults(file, all); err != nil {
		t.Fatal(err)
	}
	for _, version := range []string{"v2", "v3"} {
		some := resultTable{machine: "n", rows: []resultRow{{name: "c", result: version}, {name: "a", result: version}}}
		if err := recordSelectedResults(file, some, "x, y"); err != nil {
			t.Fatal(err)
		}
	}
	merged := resultTable{rows: []resultRow{{name: "a", result: "v3"}, all.rows[1], {name: "c", result: "v3"}}}
	want := resultsStartMarker + "\n\nMachine: m.\n\n" +
		"Measured separately (x, y): n.\n\n" + merged.formatRows() + "\n" + resultsEndMarker
	if !strings.Contains(text(), want) {
		t.Errorf("want\n%s\nin\n%s", want, text())
	}
}

func TestSelectBenchmarks(t *testing.T) {
	for only, want := range map[string]string{"": namesOf(allBenchmarks()), "status,apply": "apply, status", "plan load": "plan, load"} {
		if got, err := selectBenchmarks(only); err != nil || namesOf(got) != want {
			t.Errorf("%q: got %s, %v, want %s", only, namesOf(got), err, want)
		}
	}
	if _, err := selectBenchmarks("apply,aply"); err == nil {
		t.Error("a misspelt name was accepted")
	}
}

func TestRecordBuildTimeReplacesSameScenario(t *testing.T) {
	file, text := copyDocsPage(t, "benchmarks.md")
	for _, line := range [][]string{
		{"`make x`", "cold cache", "9 s"}, {"`make x`", "warm cache", "2 s"}, {"`make x`", "cold cache", "8 s"},
	} {
		if err := recordBuildTime(file, line); err != nil {
			t.Fatal(err)
		}
	}
	if want := "| `make x` | cold cache | 8 s |\n| `make x` | warm cache | 2 s |\n\n" + buildTimesEndMarker; !strings.Contains(text(),
		want) {
		t.Errorf("want\n%s\nin\n%s", want, text())
	}
}

func TestResultTableMarkdown(t *testing.T) {
	got := resultTable{machine: "m", rows: []resultRow{{name: "a", result: "1 µs", target: "≤ 1"}}}.formatMarkdown()
	want := "Machine: m.\n\n" +
		"| Benchmark | quorate | Baseline | Ratio | Target |\n" +
		"|-----------|---------|----------|-------|--------|\n" +
		"| a         | 1 µs    |          |       | ≤ 1    |\n"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestCriticalPath(t *testing.T) {
	at := func(seconds int) time.Time { return time.Unix(1000+int64(seconds), 0) }
	events := []rollout.Event{
		{Type: rollout.EventStepDone, Kind: "apply", Step: "c/apply", Time: at(1)},
		{Type: rollout.EventStepDone, Kind: "partition", Step: "c/hold/db", Time: at(1)},
		{Type: rollout.EventStepDone, Kind: "partition", Step: "c/partition/db-1", Cluster: "c", Time: at(5)},
		{Type: rollout.EventStepDone, Kind: "probe", Time: at(9)},
		{Type: rollout.EventStepDone, Kind: "soak", Time: at(13)},
		{Type: rollout.EventRunEnd, Elapsed: 14 * time.Second},
	}
	entries := []journal.Entry{{Event: journal.StepWrote, Step: "c/partition/db-1", Time: at(2)}}
	seen := &podReadinessWatch{readyTimes: map[string][]time.Time{"c/db-1": {at(0), at(4)}}}
	wall, path, err := computeCriticalPath(events, entries, seen.firstReadyAfter)
	if err != nil || wall != 14*time.Second || path != 2*time.Second+healthCheckInterval+soakDuration {
		t.Errorf("%s, %s, %v", wall, path, err)
	}
	if _, _, err := computeCriticalPath(events, nil, seen.firstReadyAfter); err == nil {
		t.Error("a step without a write has a path")
	}
	if _, _, err := computeCriticalPath(events, entries, (&podReadinessWatch{}).firstReadyAfter); err == nil {
		t.Error("an unobserved pod has a path")
	}
}

func TestPodWatchRecordsReadyTransitions(t *testing.T) {
	w, ready := &podReadinessWatch{readyTimes: map[string][]time.Time{}}, map[string]bool{}
	for _, line := range []string{
		"db-0 uid1 /True", "db-0 uid1 /True", "db-0 uid1 2026-01-01T00:00:00Z/True", "db-0 uid2 /", "db-0 uid2 /False", "db-0 uid2 /True",
		"", "odd",
	} {
		w.recordWatchLine("c", line, ready)
	}
	if n := len(w.readyTimes["c/db-0"]); n != 2 {
		t.Errorf("became ready %d times, want 2", n)
	}
}

type cancelOnWrite func()

func (i cancelOnWrite) Write(p []byte) (int, error) {
	i()
	return len(p), nil
}

func TestInterruptKillsScenarioProcessGroup(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	endless := buildScenario{command: []string{"sh", "-c", "echo begun; sleep 86400 & wait"}}
	if _, err := endless.timeCommand(ctx, t.TempDir(), os.Environ(), cancelOnWrite(stop)); err == nil {
		t.Error("an interrupted wait was measured")
	}
}

// A command that exits with an error has a duration; one that cannot start has none.
func TestFailedScenarioIsStillTimed(t *testing.T) {
	for command, lines := range map[string]int{"echo == step; exit 2": 1, "": 0} {
		w := buildScenario{title: "x", condition: "warm cache", command: []string{"sh", "-c", command}}
		if command == "" {
			w.command = []string{filepath.Join(t.TempDir(), "missing")}
		}
		line, err := w.timeCommand(t.Context(), t.TempDir(), nil, io.Discard)
		if err == nil || min(len(line), 1) != lines || lines == 1 && !strings.Contains(line[2], "failed") {
			t.Errorf("%q: %q, %v", command, line, err)
		}
	}
}

func TestParseCPUModel(t *testing.T) {
	t.Parallel()
	for cpuinfo, want := range map[string]string{
		"model\t\t: 85\nmodel name\t: Intel(R) Xeon(R) Processor @ 2.00GHz\nmodel name\t: other\n": "Intel Xeon Processor @ 2.00GHz",

		"processor\t: 0\nCPU part\t: 0xd0c\n": "",
	} {
		if got := parseCPUModel(cpuinfo); got != want {
			t.Errorf("parseCPUModel(%q) = %q, want %q", cpuinfo, got, want)
		}
	}
}
