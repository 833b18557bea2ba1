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

// page copies a real page from docs, so that the tests also check its markers.
func page(t *testing.T, name string) (file string, text func() string) {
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

func TestTheNewestRunTakesThePlaceOfTheOneBefore(t *testing.T) {
	file, text := page(t, "benchmarks.md")
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, version := range []string{"v1", "v2"} {
		if err := record(file, table{machine: "2 cores", rows: []row{{what: "a row", ours: "1 ms"}}}, version, now); err != nil {
			t.Fatal(err)
		}
	}
	for part, n := range map[string]int{
		"| a row     |": 1, "Version v1": 0, "Version v2, 2026-01-02. Machine: 2 cores.": 1, tableEnds: 1, "\n## Methods\n": 1,
	} {
		if got := strings.Count(text(), part); got != n {
			t.Errorf("%q appears %d times, want %d:\n%s", part, got, n, text())
		}
	}
	if err := os.WriteFile(file, []byte("# no place for it"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := record(file, table{}, "v3", now); err == nil {
		t.Error("expected an error for a page without a results marker")
	}
}

func TestAWaitTakesThePlaceOfTheSameWait(t *testing.T) {
	file, text := page(t, "build-times.md")
	for _, line := range [][]string{
		{"`make x`", "cold cache", "9 s"}, {"`make x`", "warm cache", "2 s"}, {"`make x`", "cold cache", "8 s"},
	} {
		if err := recordWait(file, line); err != nil {
			t.Fatal(err)
		}
	}
	if want := "| `make x` | cold cache | 8 s |\n| `make x` | warm cache | 2 s |\n\n" + waitsEnd; !strings.Contains(text(), want) {
		t.Errorf("want\n%s\nin\n%s", want, text())
	}
}

func TestStepsLastFromHeadingToHeading(t *testing.T) {
	now := time.Duration(0)
	said, copied := "go build\n== unit\nok\n== unit: 20s\n== short\n== lint\nfine\n", &strings.Builder{}
	steps := follow(strings.NewReader(said), copied, func() time.Duration { return now })
	if steps != "" || copied.String() != said {
		t.Errorf("%q, %q", steps, copied)
	}
	steps = follow(strings.NewReader(said), io.Discard, func() time.Duration { now += 5 * time.Second; return now })
	if want := "before the first heading 5 s · unit 5 s · short 5 s · lint 5 s"; steps != want {
		t.Errorf("got %q, want %q", steps, want)
	}
}

func TestTable(t *testing.T) {
	got := table{machine: "m", rows: []row{{what: "a", ours: "1 µs", aim: "≤ 1"}}}.text()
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
	seen := &podWatch{times: map[string][]time.Time{"c/db-1": {at(0), at(4)}}}
	wall, path, err := criticalPath(events, entries, seen.ready)
	if err != nil || wall != 14*time.Second || path != 2*time.Second+gateInterval+soak {
		t.Errorf("%s, %s, %v", wall, path, err)
	}
	if _, _, err := criticalPath(events, nil, seen.ready); err == nil {
		t.Error("a step without a write has a path")
	}
	if _, _, err := criticalPath(events, entries, (&podWatch{}).ready); err == nil {
		t.Error("an unobserved pod has a path")
	}
}

func TestAWatchTellsWhenAPodBecameReady(t *testing.T) {
	w, ready := &podWatch{times: map[string][]time.Time{}}, map[string]bool{}
	for _, line := range []string{
		"db-0 uid1 /True", "db-0 uid1 /True", "db-0 uid1 2026-01-01T00:00:00Z/True", "db-0 uid2 /", "db-0 uid2 /False", "db-0 uid2 /True",
		"", "odd",
	} {
		w.line("c", line, ready)
	}
	if n := len(w.times["c/db-0"]); n != 2 {
		t.Errorf("became ready %d times, want 2", n)
	}
}

type interrupter func()

func (i interrupter) Write(p []byte) (int, error) {
	i()
	return len(p), nil
}

func TestAnInterruptEndsAllThatAWaitStarted(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	endless := wait{command: []string{"sh", "-c", "echo begun; sleep 86400 & wait"}}
	if _, err := endless.measure(ctx, t.TempDir(), os.Environ(), interrupter(stop)); err == nil {
		t.Error("an interrupted wait was measured")
	}
}

// A command that exits with an error has a duration; one that cannot start has none.
func TestAFailedWaitIsMeasured(t *testing.T) {
	for command, lines := range map[string]int{"echo == step; exit 2": 1, "": 0} {
		w := wait{what: "x", when: "warm cache", command: []string{"sh", "-c", command}}
		if command == "" {
			w.command = []string{filepath.Join(t.TempDir(), "missing")}
		}
		line, err := w.measure(t.Context(), t.TempDir(), nil, io.Discard)
		if err == nil || min(len(line), 1) != lines || lines == 1 && !strings.Contains(line[2], "failed") {
			t.Errorf("%q: %q, %v", command, line, err)
		}
	}
}
