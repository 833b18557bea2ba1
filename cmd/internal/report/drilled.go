package report

import (
	"fmt"
	"time"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner/drill"
)

// drilled renders a drill's measurements, or nothing if there was no drill.
func drilled(r Report) markup {
	d := r.Drill
	if d == nil {
		return ""
	}
	when := scale{d.Times.Begun, d.Times.Whole}
	when.upTo(r.Ended)
	marks, legend := moments(d.Times, when)
	return section("drill", "Downtime",
		factList(
			fact{"Drill", d.Drill}, fact{"Target", d.Lost}, fact{"Recovery time objective", d.Aim.String()},
			fact{"Measured recovery time", recovered(*d)}, fact{"Writes", view.Writes(d.Writes)},
			fact{"Predicted by simulation", d.Expected},
		),
		tag("ul", "legend soft", legend),
		tag("ul", "legend soft", tag("li", "", key(bad), "Down"), tag("li", "", key(possible), "Possibly down (between two probes)"),
			tag("li", "", key(""), "No downtime observed")),
		tag("ul", "probes", each(d.Accounts, func(a drill.Account) markup { return asked(a, when, marks) })),
	)
}

// moments renders a drill's events as timeline markers and as legend entries.
func moments(at drill.Times, when scale) (marks, legend markup) {
	for _, m := range []struct {
		at           time.Time
		symbol, what string
	}{{at.Struck, "▼", "Failure injected"}, {at.Ended, "▽", "Failure reverted"}, {at.Whole, "◆", "All replicas recovered"}} {
		if !m.at.IsZero() {
			marks += when.mark(m.at, m.symbol)
			legend += tag("li", "", textf("%s %s at %s", m.symbol, m.what, view.Briefly(m.at.Sub(at.Begun))))
		}
	}
	return `<div class="events" aria-hidden="true">` + marks + "</div>\n", legend
}

func recovered(d Drill) string {
	r := drill.Recovered(d.Accounts, d.Times)
	switch {
	case d.Times.Struck.IsZero():
		return ""
	case r.Never:
		return "not recovered when the drill finished"
	case r.Most == 0:
		return "no downtime observed"
	}
	return fmt.Sprintf("%s to %s", view.AtLeast(r.Least), view.AtMost(r.Most))
}

func asked(a drill.Account, when scale, marks markup) markup {
	var spans, said markup
	for _, o := range a.Outages {
		began, ended := o.After, o.Before
		if began.IsZero() {
			began = when.from
		}
		if ended.IsZero() {
			ended = when.to
		}
		spans += when.span(began, ended, possible) + when.span(o.Failed, o.Failing, bad)
		said += tag("li", "", "Downtime: ", tag("b", "bad", text(view.Lasted(o))), " ", tag("small", "", text(o.Error)))
	}
	if len(a.Outages) == 0 {
		said = tag("li", "", text("Downtime: "+view.Unseen(a)))
	}
	if a.Blind > 0 {
		said += tag("li", "", textf("Not measured for %s: the probe could not run", view.Briefly(a.Blind)))
	}
	return tag("li", "",
		tag("h3", "", text(a.Probe), unless(a.From, " "+tag("small", "", text("from "+a.From)))),
		marks, strip(spans), when.axis(),
		tag("ul", "", said, tag("li", "soft", textf("%d samples", a.Samples))),
	)
}
