package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// testEvent is a line of `go test -json` (go doc test2json).
type testEvent struct {
	Time                  time.Time
	Action, Package, Test string
}

func readTestEvents(in io.Reader) (events []testEvent, err error) {
	for decoder := json.NewDecoder(in); ; {
		var e testEvent
		switch err := decoder.Decode(&e); {
		case errors.Is(err, io.EOF):
			return events, nil
		case err != nil:
			return nil, fmt.Errorf("read gotestsum events: %w", err)
		case e.Test != "" && e.Action != "output":
			events = append(events, e)
		}
	}
}

// attributedCost is a test's wall-clock time, excluding pauses, and the machine's CPU time during it, which includes the test's servers.
// Concurrent tests share the CPU time evenly.
type attributedCost struct{ wallTime, cpuTime float64 }

// attributeCostsToTests returns the cost of each top-level test, including its subtests.
func attributeCostsToTests(events []testEvent, p cpuSamples) map[testID]attributedCost {
	slices.SortStableFunc(events, func(a, b testEvent) int { return a.Time.Compare(b.Time) })
	costs, started := map[testID]attributedCost{}, map[testID]bool{} // unfinished tests → whether they are running
	var last float64
	for _, e := range events {
		now, running := unixSeconds(e.Time), runningLeafTests(started)
		for _, t := range running {
			c := costs[t.topLevelTest()]
			costs[t.topLevelTest()] = attributedCost{c.wallTime + now - last, c.cpuTime + p.cpuTimeBetween(last, now)/float64(len(running))}
		}
		last = now
		switch t := (testID{e.Package, e.Test}); e.Action {
		case "run", "cont":
			started[t] = true
		case "pause":
			started[t] = false
		default: // pass, fail, skip
			delete(started, t)
		}
	}
	return costs
}

// testID identifies a test or subtest.
type testID struct{ pkg, name string }

func (t testID) topLevelTest() testID {
	name, _, _ := strings.Cut(t.name, "/")
	return testID{t.pkg, name}
}

// runningLeafTests returns the running tests that are not waiting for a subtest.
func runningLeafTests(started map[testID]bool) (out []testID) {
	waiting := map[testID]bool{}
	for t := range started {
		for at := strings.LastIndex(t.name, "/"); at > 0; at = strings.LastIndex(t.name[:at], "/") {
			waiting[testID{t.pkg, t.name[:at]}] = true
		}
	}
	for t, runs := range started {
		if runs && !waiting[t] {
			out = append(out, t)
		}
	}
	return out
}
