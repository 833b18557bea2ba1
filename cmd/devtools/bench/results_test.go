package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/planner/rollout"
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
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, version := range []string{"v1", "v2"} {
		if err := recordResults(file, resultTable{machine: "2 cores", rows: []resultRow{{name: "a row", result: "1 ms"}}}, version,
			now); err != nil {
			t.Fatal(err)
		}
	}
	for part, n := range map[string]int{
		"| a row     |": 1, "Version v1": 0, "Version v2, 2026-01-02. Machine: 2 cores.": 1, resultsEndMarker: 1, "\n## Methods\n": 1,
	} {
		if got := strings.Count(text(), part); got != n {
			t.Errorf("%q appears %d times, want %d:\n%s", part, got, n, text())
		}
	}
	if err := os.WriteFile(file, []byte("# no place for it"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := recordResults(file, resultTable{}, "v3", now); err == nil {
		t.Error("expected an error for a page without a results marker")
	}
}

func TestRecordSelectedResultsKeepsOtherRows(t *testing.T) {
	file, text := copyDocsPage(t, "benchmarks.md")
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	all := resultTable{machine: "m", rows: []resultRow{{name: "a", result: "1 ms"}, {name: "b", result: "2 ms", target: "≤ 3"}}}
	if err := recordResults(file, all, "v1", now); err != nil {
		t.Fatal(err)
	}
	for _, version := range []string{"v2", "v3"} {
		some := resultTable{machine: "n", rows: []resultRow{{name: "c", result: version}, {name: "a", result: version}}}
		if err := recordSelectedResults(file, some, "x, y", version, now); err != nil {
			t.Fatal(err)
		}
	}
	merged := resultTable{rows: []resultRow{{name: "a", result: "v3"}, all.rows[1], {name: "c", result: "v3"}}}
	want := resultsStartMarker + "\n\nVersion v1, 2026-01-02. Machine: m.\n\n" +
		"Measured separately (x, y): version v3, 2026-01-02. Machine: n.\n\n" + merged.formatRows() + "\n" + resultsEndMarker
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

func TestMissingBaselineCommitIsReported(t *testing.T) {
	b := &benchRun{dir: t.TempDir(), progress: io.Discard}
	_, err := b.buildCommit(t.Context(), strings.Repeat("1", 40))
	if err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("got %v", err)
	}
}

func TestRecordBuildTimeReplacesSameScenario(t *testing.T) {
	file, text := copyDocsPage(t, "build-times.md")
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

func TestOutputSectionsAreTimedBetweenHeadings(t *testing.T) {
	now := time.Duration(0)
	output, copied := "go build\n== unit\nok\n== unit: 20s\n== short\n== lint\nfine\n", &strings.Builder{}
	steps := timeOutputSections(strings.NewReader(output), copied, func() time.Duration { return now })
	if steps != "" || copied.String() != output {
		t.Errorf("%q, %q", steps, copied)
	}
	steps = timeOutputSections(strings.NewReader(output), io.Discard, func() time.Duration { now += 5 * time.Second; return now })
	if want := "before the first heading 5 s · unit 5 s · short 5 s · lint 5 s"; steps != want {
		t.Errorf("got %q, want %q", steps, want)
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
