package report

import (
	"fmt"
	"strings"
	"time"
)

// tone is the CSS class that conveys a status.
type tone string

const (
	good  tone = "good"
	fair  tone = "fair" // working, with a reduced margin
	bad   tone = "bad"
	plain tone = "plain"

	// Each level of fault tolerance has its own colour and its own bar height, so that colour is never the only difference.
	toleratesRegion  tone = "region"
	toleratesZone    tone = "zone"
	toleratesNode    tone = "node"
	toleratesNothing tone = "nothing"

	// possible marks the time between a successful probe and a failed one.
	possible tone = "possible"
)

// scale is the period that a timeline shows.
type scale struct{ from, to time.Time }

func (s *scale) upTo(t time.Time) {
	if t.After(s.to) {
		s.to = t
	}
}

func (s scale) at(t time.Time) float64 {
	whole := s.to.Sub(s.from)
	if whole <= 0 {
		return 0
	}
	return min(100, max(0, 100*float64(t.Sub(s.from))/float64(whole)))
}

// span renders a segment of a timeline, with a minimum width so that it stays visible.
func (s scale) span(from, to time.Time, colour tone) markup {
	return markup(fmt.Sprintf(`<i class="%s" style="left:%.2f%%;width:%.2f%%"></i>`, colour, s.at(from), max(0.2, s.at(to)-s.at(from))))
}

// mark renders an event's symbol at its time. Markers go above the bar, where they cannot be mistaken for outages.
func (s scale) mark(t time.Time, symbol string) markup {
	return markup(fmt.Sprintf(`<span style="left:%.2f%%">`, s.at(t))) + text(symbol) + "</span>"
}

// axis renders the time axis, labelled with the time since the start.
func (s scale) axis() markup {
	whole := s.to.Sub(s.from)
	if whole <= 0 {
		return ""
	}
	var ticks markup
	for at, step := time.Duration(0), tickInterval(whole); at <= whole; at += step {
		position, class := s.at(s.from.Add(at)), ""
		if position > 92 { // the label would overflow on the right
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

func key(colour tone) markup {
	return markup(`<span class="key" aria-hidden="true"><i class="` + string(colour) + `"></i></span>`)
}

// strip is hidden from screen readers, because the adjacent text has the same information.
func strip(spans ...markup) markup {
	return `<div class="strip" aria-hidden="true">` + join(spans...) + "</div>\n"
}
