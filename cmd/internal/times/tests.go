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

// event is a line of `go test -json` (go doc test2json).
type event struct {
	Time                  time.Time
	Action, Package, Test string
}

func readEvents(in io.Reader) (events []event, err error) {
	for decoder := json.NewDecoder(in); ; {
		var e event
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

// cost is a test's wall-clock time, excluding pauses, and the machine's CPU time during it, which includes the test's servers. Concurrent
// tests share the CPU time evenly.
type cost struct{ took, processor float64 }

// attribute returns the cost of each top-level test, including its subtests.
func attribute(events []event, p processor) map[test]cost {
	slices.SortStableFunc(events, func(a, b event) int { return a.Time.Compare(b.Time) })
	costs, begun := map[test]cost{}, map[test]bool{} // unfinished tests → whether they are running
	var last float64
	for _, e := range events {
		now, at := seconds(e.Time), busy(begun)
		for _, t := range at {
			c := costs[t.top()]
			costs[t.top()] = cost{c.took + now - last, c.processor + p.between(last, now)/float64(len(at))}
		}
		last = now
		switch t := (test{e.Package, e.Test}); e.Action {
		case "run", "cont":
			begun[t] = true
		case "pause":
			begun[t] = false
		default: // pass, fail, skip
			delete(begun, t)
		}
	}
	return costs
}

// test identifies a test or subtest.
type test struct{ pkg, name string }

func (t test) top() test {
	name, _, _ := strings.Cut(t.name, "/")
	return test{t.pkg, name}
}

// busy returns the running tests that are not waiting for a subtest.
func busy(begun map[test]bool) (out []test) {
	waiting := map[test]bool{}
	for t := range begun {
		for at := strings.LastIndex(t.name, "/"); at > 0; at = strings.LastIndex(t.name[:at], "/") {
			waiting[test{t.pkg, t.name[:at]}] = true
		}
	}
	for t, runs := range begun {
		if runs && !waiting[t] {
			out = append(out, t)
		}
	}
	return out
}
