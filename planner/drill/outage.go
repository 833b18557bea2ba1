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

// Least returns the lower bound on the outage's duration.
func (o Outage) Least() time.Duration { return max(0, o.Failing.Sub(o.Failed)) }

// Most returns the upper bound on the outage's duration, and false if its start or end was not observed.
func (o Outage) Most() (time.Duration, bool) {
	return o.Before.Sub(o.After), !o.After.IsZero() && !o.Before.IsZero()
}

// atMost returns the upper bound, measured from the first failure if the start was not observed.
func (o Outage) atMost() time.Duration {
	if o.After.IsZero() {
		return o.Before.Sub(o.Failed)
	}
	return o.Before.Sub(o.After)
}

// Outages returns the outages in samples, which must be sorted by start time. A successful probe that overlaps a failed one does not end
// an outage, because their order is unknown.
func Outages(samples []Sample) []Outage {
	var out []Outage
	var ended time.Time // end of the last failed probe of the latest outage
	for i, s := range samples {
		if s.Blind || s.Answered() {
			continue
		}
		if len(out) == 0 || answeredBetween(samples[:i], ended, s.Sent) {
			end(out, samples[:i], ended)
			out = append(out, Outage{After: answeredBefore(samples[:i], s.Sent), Failed: s.Ended, Error: s.Error})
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
	end(out, samples, ended)
	return out
}

// end sets the upper bound on the end of the latest outage.
func end(outages []Outage, samples []Sample, ended time.Time) {
	if last := len(outages) - 1; last >= 0 {
		outages[last].Before = answeredAfter(samples, ended)
	}
}

// answeredBefore returns the start time of the last probe that had succeeded by moment.
func answeredBefore(samples []Sample, moment time.Time) time.Time {
	for _, s := range slices.Backward(samples) {
		if s.Answered() && !s.Ended.After(moment) {
			return s.Sent
		}
	}
	return time.Time{}
}

// answeredAfter returns the earliest end time of a successful probe that started after moment.
func answeredAfter(samples []Sample, moment time.Time) time.Time {
	var first time.Time
	for i := len(samples) - 1; i >= 0 && !samples[i].Sent.Before(moment); i-- {
		if s := samples[i]; s.Answered() && (first.IsZero() || s.Ended.Before(first)) {
			first = s.Ended
		}
	}
	return first
}

// answeredBetween reports whether a probe started and succeeded between from and to.
func answeredBetween(samples []Sample, from, to time.Time) bool {
	for i := len(samples) - 1; i >= 0 && !samples[i].Sent.Before(from); i-- {
		if samples[i].Answered() && !samples[i].Ended.After(to) {
			return true
		}
	}
	return false
}

// Unseen returns the longest outage that could have gone undetected: the longest span of two consecutive successful probes.
func Unseen(samples []Sample) time.Duration {
	longest, last := time.Duration(0), -1
	for i, s := range samples {
		switch {
		case s.Answered():
			if last >= 0 {
				longest = max(longest, s.Ended.Sub(samples[last].Sent))
			}
			last = i
		case !s.Blind:
			last = -1
		}
	}
	return longest
}

// Blind returns the total time for which probes were skipped.
func Blind(samples []Sample, interval time.Duration) time.Duration {
	blind := time.Duration(0)
	for _, s := range samples {
		if s.Blind {
			blind += interval
		}
	}
	return blind
}
