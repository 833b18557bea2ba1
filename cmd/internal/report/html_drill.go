package report

import (
	"fmt"
	"time"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner/drill"
)

// renderDrillSection renders a drill's measurements, or nothing if there was no drill.
func renderDrillSection(r Report) safeHTML {
	d := r.Drill
	if d == nil {
		return ""
	}
	timeline := timeScale{d.Times.Begun, d.Times.AllRecovered}
	timeline.extendTo(r.Ended)
	marks, legend := renderDrillEvents(d.Times, timeline)
	allowedLoss := ""
	if d.Writes != nil {
		allowedLoss = fmt.Sprint(d.MaxLostWrites)
	}
	return htmlSection("drill", "Downtime",
		renderDefinitionList(
			labeledValue{"Drill", d.Drill}, labeledValue{"Target", d.Lost}, labeledValue{"Failure", d.Failure},
			labeledValue{"Recovery time objective", d.RecoveryTimeObjective.String()}, labeledValue{"Lost writes allowed", allowedLoss},
			labeledValue{"Measured recovery time", describeRecoveryTime(*d)}, labeledValue{"Writes", view.DescribeWriteLoss(d.Writes)},
			labeledValue{"Predicted by simulation", d.Expected},
		),
		htmlElement("ul", "legend soft", legend),
		htmlElement("ul", "legend soft", htmlElement("li", "", renderLegendSwatch(styleBad), "Down"), htmlElement("li", "",
			renderLegendSwatch(stylePossiblyDown), "Possibly down (between two probes)"),
			htmlElement("li", "", renderLegendSwatch(""), "No downtime observed")),
		htmlElement("ul", "probes", renderEach(d.Accounts, func(a drill.ProbeReport) safeHTML {
			return renderProbeResult(a, timeline,
				marks)
		})),
	)
}

// renderDrillEvents renders a drill's events as timeline markers and as legend entries.
func renderDrillEvents(at drill.Timeline, timeline timeScale) (marks, legend safeHTML) {
	for _, m := range []struct {
		at            time.Time
		symbol, label string
	}{{at.Struck, "▼", "Failure injected"}, {at.Reverted, "▽", "Failure reverted"}, {at.AllRecovered, "◆", "All replicas recovered"}} {
		if !m.at.IsZero() {
			marks += timeline.renderMarker(m.at, m.symbol)
			legend += htmlElement("li", "", escapeTextf("%s %s at %s", m.symbol, m.label, view.FormatDuration(m.at.Sub(at.Begun))))
		}
	}
	return `<div class="events" aria-hidden="true">` + marks + "</div>\n", legend
}

func describeRecoveryTime(d DrillResult) string {
	r := drill.MeasureRecovery(d.Accounts, d.Times)
	switch {
	case d.Times.Struck.IsZero():
		return ""
	case r.Never:
		return "not recovered when the drill finished"
	case r.Most == 0:
		return "no downtime observed"
	}
	return fmt.Sprintf("%s to %s", view.FormatLowerBound(r.Least), view.FormatUpperBound(r.Most))
}

func renderProbeResult(a drill.ProbeReport, timeline timeScale, marks safeHTML) safeHTML {
	var spans, details safeHTML
	for _, o := range a.Outages {
		began, ended := o.After, o.Before
		if began.IsZero() {
			began = timeline.from
		}
		if ended.IsZero() {
			ended = timeline.to
		}
		spans += timeline.renderSpan(began, ended, stylePossiblyDown) + timeline.renderSpan(o.Failed, o.Failing, styleBad)
		details += htmlElement("li", "", "Downtime: ", htmlElement("b", "bad", escapeText(view.DescribeOutageDuration(o))), " ",
			htmlElement("small", "", escapeText(o.Error)))
	}
	if len(a.Outages) == 0 {
		details = htmlElement("li", "", escapeText("Downtime: "+view.DescribeNoDowntime(a)))
	}
	if a.Skipped > 0 {
		details += htmlElement("li", "", escapeTextf("Not measured for %s: the probe could not run", view.FormatDuration(a.Skipped)))
	}
	return htmlElement("li", "",
		htmlElement("h3", "", escapeText(a.Probe), omitIfEmpty(a.From, " "+htmlElement("small", "", escapeText("from "+a.From)))),
		marks, renderTimelineBar(spans), timeline.renderAxis(),
		htmlElement("ul", "", details, htmlElement("li", "soft", escapeTextf("%d samples", a.Samples))),
	)
}
