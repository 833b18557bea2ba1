package report

import (
	"fmt"
	"strings"
	"time"
)

// styleClass is the CSS class that conveys a status.
type styleClass string

const (
	styleGood    styleClass = "good"
	styleWarning styleClass = "fair" // working, with a reduced margin
	styleBad     styleClass = "bad"
	stylePlain   styleClass = "plain"

	// Each level of fault tolerance has its own colour and its own bar height, so that colour is never the only difference.
	styleToleratesRegion  styleClass = "region"
	styleToleratesZone    styleClass = "zone"
	styleToleratesNode    styleClass = "node"
	styleToleratesNothing styleClass = "nothing"

	// stylePossiblyDown marks the time between a successful probe and a failed one.
	stylePossiblyDown styleClass = "possible"
)

// timeScale is the period that a timeline shows.
type timeScale struct{ from, to time.Time }

func (s *timeScale) extendTo(t time.Time) {
	if t.After(s.to) {
		s.to = t
	}
}

func (s timeScale) positionPercent(t time.Time) float64 {
	total := s.to.Sub(s.from)
	if total <= 0 {
		return 0
	}
	return min(100, max(0, 100*float64(t.Sub(s.from))/float64(total)))
}

// renderSpan renders a segment of a timeline, with a minimum width so that it stays visible.
func (s timeScale) renderSpan(from, to time.Time, style styleClass) safeHTML {
	return safeHTML(fmt.Sprintf(`<i class="%s" style="left:%.2f%%;width:%.2f%%"></i>`, style, s.positionPercent(from), max(0.2,
		s.positionPercent(to)-s.positionPercent(from))))
}

// renderMarker renders an event's symbol at its time. Markers go above the bar, where they cannot be mistaken for outages.
func (s timeScale) renderMarker(t time.Time, symbol string) safeHTML {
	return safeHTML(fmt.Sprintf(`<span style="left:%.2f%%">`, s.positionPercent(t))) + escapeText(symbol) + "</span>"
}

// renderAxis renders the time axis, labelled with the time since the start.
func (s timeScale) renderAxis() safeHTML {
	total := s.to.Sub(s.from)
	if total <= 0 {
		return ""
	}
	var ticks safeHTML
	for at, step := time.Duration(0), tickInterval(total); at <= total; at += step {
		position, class := s.positionPercent(s.from.Add(at)), ""
		if position > 92 { // the label would overflow on the right
			class = ` class="last"`
		}
		ticks += safeHTML(fmt.Sprintf(`<span%s style="left:%.2f%%">`, class, position)) + escapeText(tickLabel(at)) + "</span>"
	}
	return `<div class="axis" aria-hidden="true">` + ticks + "</div>\n"
}

// tickInterval returns a round interval that gives few enough labels to fit on a phone.
func tickInterval(total time.Duration) time.Duration {
	const maxIntervals = 5
	for _, unit := range []time.Duration{time.Second, time.Minute} {
		for _, n := range []time.Duration{1, 2, 5, 10, 15, 30} {
			if total <= maxIntervals*n*unit {
				return n * unit
			}
		}
	}
	return (total/maxIntervals + time.Hour - 1).Truncate(time.Hour)
}

// tickLabel formats a duration without trailing zero units: 2m instead of 2m0s.
func tickLabel(d time.Duration) string {
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}

func renderLegendSwatch(style styleClass) safeHTML {
	return safeHTML(`<span class="key" aria-hidden="true"><i class="` + string(style) + `"></i></span>`)
}

// renderTimelineBar is hidden from screen readers, because the adjacent text has the same information.
func renderTimelineBar(spans ...safeHTML) safeHTML {
	return `<div class="strip" aria-hidden="true">` + concatHTML(spans...) + "</div>\n"
}
