package view

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/fleet"
)

// Expected prints the simulated result of a failure.
func Expected(out io.Writer, style Style, o fleet.Outcome) {
	style.text(out, "Simulated result: "+Service(o), 0)
}

// Course prints the simulated duration of a plan and any loss of quorum.
func Course(out io.Writer, style Style, c fleet.Course) {
	text := "the database keeps quorum throughout"
	if c.Outage > 0 {
		text = "the database loses quorum for " + Briefly(c.Outage)
	}
	style.text(out, "Simulated result: the run takes "+Briefly(c.Took)+", and "+text+".", 0)
}

// Drill prints a drill's summary, its verdict with reasons, and each probe's results.
func Drill(t Terms, sentence string, verdict drill.Verdict, reasons []string, found drill.Finding) {
	if t.JSON {
		_ = json.NewEncoder(t.Out).Encode(struct { // write errors are reported when the command exits
			FormatVersion string          `json:"format_version"`
			Type          string          `json:"type"`
			Sentence      string          `json:"sentence"`
			Verdict       drill.Verdict   `json:"verdict"`
			Reasons       []string        `json:"reasons,omitempty"`
			Recovered     drill.Recovery  `json:"recovered"`
			Times         drill.Times     `json:"times"`
			Accounts      []drill.Account `json:"accounts"`
			Writes        *drill.Writes   `json:"writes,omitempty"`
		}{
			planner.FormatVersion, "drill", sentence, verdict, reasons, drill.Recovered(found.Accounts, found.Times), found.Times,
			found.Accounts,
			found.Writes,
		})
		return
	}
	t.Style.text(t.Out, sentence, 0)
	text := t.Style.verdict(string(verdict), "The drill "+verdict.String())
	if len(reasons) > 0 {
		text += ": " + strings.Join(reasons, "; ")
	}
	t.Style.text(t.Out, text+".", 0)
	if writes := Writes(found.Writes); writes != "" {
		t.Style.text(t.Out, "Writes: "+writes+".", 0)
	}
	rows := [][]string{{"PROBE", "FROM", "SAMPLES", "DOWNTIME", "ERROR"}}
	for _, a := range found.Accounts {
		from := a.From
		if from == "" {
			from = "this machine"
		}
		if len(a.Outages) == 0 {
			rows = append(rows, []string{a.Probe, from, fmt.Sprint(a.Samples), Unseen(a), ""})
		}
		for _, o := range a.Outages {
			rows = append(rows, []string{a.Probe, from, fmt.Sprint(a.Samples), Lasted(o), o.Error})
		}
	}
	t.Style.headedTable(t.Out, "  ", rows)
}

func (s Style) verdict(verdict, text string) string {
	if verdict == string(drill.Passed) {
		return s.paint(green, text)
	}
	return s.paint(red, text)
}

// Writes summarises a drill's acknowledged and lost writes. It returns "" if w is nil.
func Writes(w *drill.Writes) string {
	switch {
	case w == nil:
		return ""
	case w.Unread != "":
		return fmt.Sprintf("%d acknowledged; could not check for lost writes: %s", w.Acknowledged, w.Unread)
	case w.Acknowledged == 0:
		return "none acknowledged"
	case w.Lost == 0:
		return fmt.Sprintf("%d acknowledged, none lost", w.Acknowledged)
	}
	return fmt.Sprintf("%d acknowledged, %d lost", w.Acknowledged, w.Lost)
}

// Unseen gives the resolution of a probe that observed no outage.
func Unseen(a drill.Account) string { return "none observed (resolution " + AtMost(a.Unseen) + ")" }

// Lasted gives the measured bounds of an outage.
func Lasted(o drill.Outage) string {
	most, known := o.Most()
	if !known {
		return "more than " + AtLeast(o.Least())
	}
	return AtLeast(o.Least()) + " to " + AtMost(most)
}

// Bounds are rounded outwards, so that they contain the measured value.
const tenth = 100 * time.Millisecond

// AtLeast rounds down to a tenth of a second.
func AtLeast(d time.Duration) string { return d.Truncate(tenth).String() }

// AtMost rounds up to a tenth of a second.
func AtMost(d time.Duration) string { return (d + tenth - 1).Truncate(tenth).String() }
