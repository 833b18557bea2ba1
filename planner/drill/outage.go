package drill

import (
	"slices"
	"time"
)

// Outage is a period in which probes of a service failed. It started between After and Failed, and ended between Failing and Before.
type Outage struct {
	After   time.Time `json:"after,omitzero"`  // start of the last successful probe before it; zero: none
	Failed  time.Time `json:"failed"`          // earliest end of a failed probe
	Failing time.Time `json:"failing"`         // start of the last failed probe
	Before  time.Time `json:"before,omitzero"` // end of the first successful probe after it; zero: none
	Samples int       `json:"samples"`         // number of failed probes
	Error   string    `json:"error"`           // of the first failed probe
}

// MinDuration returns the lower bound on the outage's duration.
func (o Outage) MinDuration() time.Duration { return max(0, o.Failing.Sub(o.Failed)) }

// MaxDuration returns the upper bound on the outage's duration, and false if its start or end was not observed.
func (o Outage) MaxDuration() (time.Duration, bool) {
	return o.Before.Sub(o.After), !o.After.IsZero() && !o.Before.IsZero()
}

// maxObservedDuration returns the upper bound, measured from the first failure if the start was not observed.
func (o Outage) maxObservedDuration() time.Duration {
	if o.After.IsZero() {
		return o.Before.Sub(o.Failed)
	}
	return o.Before.Sub(o.After)
}

// FindOutages returns the outages in samples, which must be sorted by start time. A successful probe that overlaps a failed one does not
// end an outage, because their order is unknown.
func FindOutages(samples []Sample) []Outage {
	var out []Outage
	var ended time.Time // end of the last failed probe of the latest outage
	for i, s := range samples {
		if s.IsSkipped || s.Succeeded() {
			continue
		}
		if len(out) == 0 || hasSuccessBetween(samples[:i], ended, s.Sent) {
			closeLastOutage(out, samples[:i], ended)
			out = append(out, Outage{After: lastSuccessBefore(samples[:i], s.Sent), Failed: s.Ended, Error: s.Error})
			ended = s.Ended
		}
		o := &out[len(out)-1]
		o.Samples++
		o.Failing = s.Sent
		if s.Ended.Before(o.Failed) {
			o.Failed = s.Ended
		}
		if s.Ended.After(ended) {
			ended = s.Ended
		}
	}
	closeLastOutage(out, samples, ended)
	return out
}

// closeLastOutage sets the upper bound on the end of the latest outage.
func closeLastOutage(outages []Outage, samples []Sample, ended time.Time) {
	if last := len(outages) - 1; last >= 0 {
		outages[last].Before = firstSuccessAfter(samples, ended)
	}
}

// lastSuccessBefore returns the start time of the last probe that had succeeded by moment.
func lastSuccessBefore(samples []Sample, moment time.Time) time.Time {
	for _, s := range slices.Backward(samples) {
		if s.Succeeded() && !s.Ended.After(moment) {
			return s.Sent
		}
	}
	return time.Time{}
}

// firstSuccessAfter returns the earliest end time of a successful probe that started after moment.
func firstSuccessAfter(samples []Sample, moment time.Time) time.Time {
	var first time.Time
	for i := len(samples) - 1; i >= 0 && !samples[i].Sent.Before(moment); i-- {
		if s := samples[i]; s.Succeeded() && (first.IsZero() || s.Ended.Before(first)) {
			first = s.Ended
		}
	}
	return first
}

// hasSuccessBetween reports whether a probe started and succeeded between from and to.
func hasSuccessBetween(samples []Sample, from, to time.Time) bool {
	for i := len(samples) - 1; i >= 0 && !samples[i].Sent.Before(from); i-- {
		if samples[i].Succeeded() && !samples[i].Ended.After(to) {
			return true
		}
	}
	return false
}

// MeasurementResolution returns the longest outage that could have gone undetected: the longest span of two consecutive successful probes.
func MeasurementResolution(samples []Sample) time.Duration {
	longest, last := time.Duration(0), -1
	for i, s := range samples {
		switch {
		case s.Succeeded():
			if last >= 0 {
				longest = max(longest, s.Ended.Sub(samples[last].Sent))
			}
			last = i
		case !s.IsSkipped:
			last = -1
		}
	}
	return longest
}

// SkippedProbeTime returns the total time for which probes were skipped.
func SkippedProbeTime(samples []Sample, interval time.Duration) time.Duration {
	skipped := time.Duration(0)
	for _, s := range samples {
		if s.IsSkipped {
			skipped += interval
		}
	}
	return skipped
}
