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

// Expected says how the loss ended on the model.
func Expected(out io.Writer, style Style, o fleet.Outcome) {
	style.text(out, "Simulated result: "+Service(o), 0)
}

// Course says how a plan went on the model.
func Course(out io.Writer, style Style, c fleet.Course) {
	text := "the database keeps quorum throughout"
	if c.Outage > 0 {
		text = "the database loses quorum for " + Briefly(c.Outage)
	}
	style.text(out, "Simulated result: the run takes "+Briefly(c.Took)+", and "+text+".", 0)
}

// Drill prints a drill in one sentence, the verdict on it, the reasons, and what each probe saw.
func Drill(t Terms, sentence string, verdict drill.Verdict, reasons []string, found drill.Finding) {
	if t.JSON {
		_ = json.NewEncoder(t.Out).Encode(struct { // a lost output is noticed at the command's end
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

// Writes says what happened to the writes of a drill. It is empty if there were none.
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

// Unseen says how long an outage may have been at most, if a probe saw none.
func Unseen(a drill.Account) string { return "none observed (resolution " + AtMost(a.Unseen) + ")" }

// Lasted says how long there was no answer, as precisely as that is known.
func Lasted(o drill.Outage) string {
	most, known := o.Most()
	if !known {
		return "more than " + AtLeast(o.Least())
	}
	return AtLeast(o.Least()) + " to " + AtMost(most)
}

// A bound is rounded away from what lies within, so that nothing is claimed that was not measured.
const tenth = 100 * time.Millisecond

// AtLeast returns a lower bound in tenths of a second.
func AtLeast(d time.Duration) string { return d.Truncate(tenth).String() }

// AtMost returns an upper bound in tenths of a second.
func AtMost(d time.Duration) string { return (d + tenth - 1).Truncate(tenth).String() }
