package report

import (
	"fmt"
	"strings"
	"time"
)

// tone says whether something is good news.
type tone string

const (
	good  tone = "good"
	fair  tone = "fair" // it works, with less to spare
	bad   tone = "bad"
	plain tone = "plain"

	// Each level of fault tolerance has its own colour and its own bar height, so that colour is never the only difference.
	toleratesRegion  tone = "region"
	toleratesZone    tone = "zone"
	toleratesNode    tone = "node"
	toleratesNothing tone = "nothing"

	// possible is the time between a successful probe and a failed one, during which the service may have been down.
	possible tone = "possible"
)

// scale is the period that a strip shows.
type scale struct{ from, to time.Time }

// upTo extends it at least to the given moment.
func (s *scale) upTo(t time.Time) {
	if t.After(s.to) {
		s.to = t
	}
}

// at returns the position of a moment, in percent of the strip.
func (s scale) at(t time.Time) float64 {
	whole := s.to.Sub(s.from)
	if whole <= 0 {
		return 0
	}
	return min(100, max(0, 100*float64(t.Sub(s.from))/float64(whole)))
}

// span returns a section of a strip. Even a short one is wide enough to be seen.
func (s scale) span(from, to time.Time, colour tone) markup {
	return markup(fmt.Sprintf(`<i class="%s" style="left:%.2f%%;width:%.2f%%"></i>`, colour, s.at(from), max(0.2, s.at(to)-s.at(from))))
}

// mark returns the symbol of an event, positioned at its time. Marks go above a strip, where they cannot be mistaken for outages.
func (s scale) mark(t time.Time, symbol string) markup {
	return markup(fmt.Sprintf(`<span style="left:%.2f%%">`, s.at(t))) + text(symbol) + "</span>"
}

// axis returns the time axis for a strip, labelled with the time since the start.
func (s scale) axis() markup {
	whole := s.to.Sub(s.from)
	if whole <= 0 {
		return ""
	}
	var ticks markup
	for at, step := time.Duration(0), tickInterval(whole); at <= whole; at += step {
		position, class := s.at(s.from.Add(at)), ""
		if position > 92 { // there is no room for the label on the right
			class = ` class="last"`
		}
		ticks += markup(fmt.Sprintf(`<span%s style="left:%.2f%%">`, class, position)) + text(tickLabel(at)) + "</span>"
	}
	return `<div class="axis" aria-hidden="true">` + ticks + "</div>\n"
}

// tickInterval returns a round interval that gives few enough labels to fit on a phone.
func tickInterval(whole time.Duration) time.Duration {
	const maxIntervals = 5
	for _, unit := range []time.Duration{time.Second, time.Minute} {
		for _, n := range []time.Duration{1, 2, 5, 10, 15, 30} {
			if whole <= maxIntervals*n*unit {
				return n * unit
			}
		}
	}
	return (whole/maxIntervals + time.Hour - 1).Truncate(time.Hour)
}

// tickLabel formats a duration without trailing zero units: 2m instead of 2m0s.
func tickLabel(d time.Duration) string {
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}

// key returns the legend's sample of a span.
func key(colour tone) markup {
	return markup(`<span class="key" aria-hidden="true"><i class="` + string(colour) + `"></i></span>`)
}

// strip is only for the eye: the words beside it say the same.
func strip(spans ...markup) markup {
	return `<div class="strip" aria-hidden="true">` + join(spans...) + "</div>\n"
}
