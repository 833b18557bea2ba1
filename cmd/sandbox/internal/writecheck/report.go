package writecheck

import (
	"maps"
	"slices"
	"time"
)

// Report summarizes a time range of a log.
type Report struct {
	Acknowledged    int           `json:"acknowledged"`   // writes
	Failed          int           `json:"failed"`         // writes that timed out or were rejected
	FailedReads     int           `json:"failed_reads"`   // reads that timed out or were rejected
	Lost            []int         `json:"lost"`           // acknowledged writes that a later read did not find
	LongestGap      time.Duration `json:"longest_gap_ns"` // between two acknowledged writes, or to either end of the range
	LongestGapStart time.Time     `json:"gap_at"`
	Verified        bool          `json:"checked"` // all keys were read back after the last write
}

// PhaseReport summarizes the log from one phase mark to the next.
type PhaseReport struct {
	Name string `json:"name"`
	Report
}

// AnalyzePhases returns a report for each phase, in order. A lost write is attributed to the phase in which it was written.
func AnalyzePhases(entries []LogEntry) []PhaseReport {
	var phases []PhaseReport
	var from time.Time
	written := map[int]int{} // sequence number → phase index
	for _, entry := range entries {
		switch {
		case entry.Op == OpMarkPhase:
			phases = append(phases, PhaseReport{Name: entry.Phase})
		case entry.Op == OpWrite && entry.Error == "" && len(phases) > 0:
			written[entry.Sequence] = len(phases) - 1
		}
	}
	allLost, next := findLostWrites(entries), 0
	for i, entry := range entries {
		if entry.Op != OpMarkPhase {
			continue
		}
		from = entry.At
		phases[next].Report = Analyze(entries, from, phaseEndTime(entries[i+1:]))
		phases[next].Lost = slices.DeleteFunc(slices.Clone(allLost), func(n int) bool { return written[n] != next })
		next++
	}
	return phases
}

// phaseEndTime returns the time of the next phase mark, or else of the last write, so that the final read does not count as a gap.
func phaseEndTime(entries []LogEntry) time.Time {
	var last time.Time
	for _, entry := range entries {
		switch entry.Op {
		case OpMarkPhase:
			return entry.At
		case OpWrite:
			last = entry.At
		}
	}
	return last
}

// Analyze summarizes the entries between from and to; a zero time leaves that end unbounded. Lost writes always cover the whole log,
// because a loss is detected after it happens.
func Analyze(entries []LogEntry, from, to time.Time) Report {
	report := Report{Lost: findLostWrites(entries), Verified: hasFinalReadAll(entries)}
	var last time.Time
	for _, entry := range entries {
		if entry.At.Before(from) || !to.IsZero() && entry.At.After(to) {
			continue
		}
		if last.IsZero() {
			last = entry.At
			if !from.IsZero() {
				last = from
			}
		}
		report.countEntry(entry)
		if entry.Op == OpWrite && entry.Error == "" {
			report.recordGap(last, entry.At)
			last = entry.At
		}
	}
	if !to.IsZero() && !last.IsZero() {
		report.recordGap(last, to)
	}
	return report
}

func (r *Report) countEntry(entry LogEntry) {
	switch {
	case entry.Op == OpWrite && entry.Error == "":
		r.Acknowledged++
	case entry.Op == OpWrite:
		r.Failed++
	case entry.Op == OpRead && entry.Error != "":
		r.FailedReads++
	}
}

func (r *Report) recordGap(from, to time.Time) {
	if gap := to.Sub(from); gap > r.LongestGap {
		r.LongestGap, r.LongestGapStart = gap, from
	}
}

// findLostWrites returns the acknowledged writes that a later linearizable read did not find.
func findLostWrites(entries []LogEntry) []int {
	missing := map[int]bool{}
	var acknowledged []int
	for _, entry := range entries {
		switch {
		case entry.Error != "":
		case entry.Op == OpWrite:
			acknowledged = append(acknowledged, entry.Sequence)
		case entry.Op == OpRead && entry.Missing:
			missing[entry.Sequence] = true
		case entry.Op == OpReadAll:
			for _, n := range acknowledged {
				if _, found := slices.BinarySearch(entry.Found, n); !found {
					missing[n] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(missing))
}

// hasFinalReadAll reports whether all keys were read successfully after the last write.
func hasFinalReadAll(entries []LogEntry) bool {
	for _, entry := range slices.Backward(entries) {
		switch {
		case entry.Op == OpReadAll && entry.Error == "":
			return true
		case entry.Op == OpWrite:
			return false
		}
	}
	return false
}
