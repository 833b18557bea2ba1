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

// cost is what a test took: from its start to its end without the pauses in which it waited for others, and the processor time of all
// processes meanwhile, its servers' too. What ran at the same time shares that evenly.
type cost struct{ took, processor float64 }

// attribute gives each top-level test what it and its parts cost.
func attribute(events []event, p processor) map[test]cost {
	slices.SortStableFunc(events, func(a, b event) int { return a.Time.Compare(b.Time) })
	costs, begun := map[test]cost{}, map[test]bool{} // those that have not ended, and whether they run now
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

// test is a test or a part of one, as Go names it.
type test struct{ pkg, name string }

// top is the test that this is a part of.
func (t test) top() test {
	name, _, _ := strings.Cut(t.name, "/")
	return test{t.pkg, name}
}

// busy are the tests that run and wait for no part of theirs.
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
