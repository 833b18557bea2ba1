package drillprobe

import (
	"cmp"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/drill"
)

// This file finds the outages in an endpoint probe's attempts. An outage is a gap between two completed statements, as an application sees
// it, so a timeout does not blur its ends.

// attempt is one connection and one statement, which was sent at sent.
type attempt struct {
	started, sent, ended time.Time
	failure              string
}

func (a attempt) succeeded() bool        { return a.failure == "" }
func (a attempt) latency() time.Duration { return a.ended.Sub(a.started) }

const (
	// minStall is the shortest gap that counts as an outage although no attempt has failed. Outages that are closer are merged.
	minStall = time.Second
	// latencyJitter is how much longer than usual an attempt may take without showing that the service was down.
	latencyJitter = 100 * time.Millisecond
	// usualLatencyWindow is the time after an outage in which the fastest attempt shows the usual latency, which a failover changes.
	usualLatencyWindow = 3 * time.Second
	maxPause           = 3 * endpoints.ProbeInterval
)

// summariseAttempts builds the report of a probe that was meant to run from one time to another.
func summariseAttempts(report drill.ProbeReport, all []attempt, from, to time.Time) drill.ProbeReport {
	slices.SortFunc(all, func(a, b attempt) int { return a.started.Compare(b.started) })
	report.Samples = len(all)
	addPauses(&report, all, from, to)
	good := lists.Filter(all, attempt.succeeded)
	slices.SortFunc(good, func(a, b attempt) int { return a.ended.Compare(b.ended) })
	var previous attempt
	for i, current := range good {
		usual := fastest(good[i:], current.ended.Add(usualLatencyWindow))
		unserved := unservedBefore(all, current, usual.latency())
		o := newOutage(previous, unserved)
		o.Before = current.ended
		if len(unserved) > 0 { // an application gets no answer before its connection is established
			o.Failing = earliest(o.Failing.Add(usual.sent.Sub(usual.started)), current.ended)
		}
		switch {
		case o.Samples > 0 || len(unserved) > 0 && o.MinDuration() >= minStall:
			report.Outages = appendOutage(report.Outages, o)
			all = startedAfter(all, unserved[len(unserved)-1].started)
		case i > 0:
			report.Resolution = max(report.Resolution, current.ended.Sub(previous.ended)+usual.ended.Sub(usual.sent))
		}
		previous, all = current, startedAfter(all, current.started)
	}
	if len(all) > 0 {
		report.Outages = appendOutage(report.Outages, newOutage(previous, all))
	}
	return report
}

// addPauses accounts for the periods without attempts.
func addPauses(report *drill.ProbeReport, all []attempt, from, to time.Time) {
	last := from
	for _, a := range all {
		if pause := a.started.Sub(last); pause > maxPause {
			report.Skipped, report.Resolution = report.Skipped+pause, max(report.Resolution, pause)
		}
		last = a.started
	}
	if pause := to.Sub(last); pause > maxPause || len(all) == 0 {
		report.Skipped, report.Resolution, report.Stopped = report.Skipped+pause, max(report.Resolution, pause), last
	}
}

// fastest returns the fastest attempt that has ended by a time. The list is sorted by its ends.
func fastest(list []attempt, until time.Time) attempt {
	n, _ := slices.BinarySearchFunc(list, until, func(a attempt, t time.Time) int { return cmp.Or(a.ended.Compare(t), -1) })
	return slices.MinFunc(list[:n], func(a, b attempt) int { return cmp.Compare(a.latency(), b.latency()) })
}

// unservedBefore returns the attempts that have failed before one that succeeded, or that should have completed before it.
func unservedBefore(all []attempt, current attempt, usual time.Duration) (out []attempt) {
	for _, a := range all {
		if a.started.After(current.ended) {
			break
		}
		if !a.succeeded() && a.started.Before(current.started) || a.started.Add(usual+latencyJitter).Before(current.ended) {
			out = append(out, a)
		}
	}
	return out
}

// newOutage leaves the end open. previous is the last success, or zero.
func newOutage(previous attempt, unserved []attempt) drill.Outage {
	o := drill.Outage{After: previous.sent, Error: "statements did not complete"}
	if len(unserved) == 0 {
		return o
	}
	o.Failed, o.Failing = unserved[0].started.Add(previous.latency()), unserved[len(unserved)-1].started
	if failed := lists.Filter(unserved, func(a attempt) bool { return !a.succeeded() }); len(failed) > 0 {
		o.Samples, o.Error = len(failed), failed[0].failure
	}
	return o
}

func appendOutage(outages []drill.Outage, o drill.Outage) []drill.Outage {
	if n := len(outages); n > 0 && o.After.Sub(outages[n-1].Before) < minStall {
		last := &outages[n-1]
		last.Failing, last.Before, last.Samples = o.Failing, o.Before, last.Samples+o.Samples
		return outages
	}
	return append(outages, o)
}

func startedAfter(all []attempt, t time.Time) []attempt {
	for len(all) > 0 && !all[0].started.After(t) {
		all = all[1:]
	}
	return all
}

func earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
