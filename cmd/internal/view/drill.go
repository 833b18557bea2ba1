package view

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/simulator"
)

// WriteSimulatedFailure prints the simulated result of a failure.
func WriteSimulatedFailure(out io.Writer, style Style, o simulator.ScenarioOutcome) {
	style.writeWrapped(out, "Simulated result: "+DescribeAvailability(o), 0)
}

// WriteSimulatedRun prints the simulated duration of a plan and any loss of quorum.
func WriteSimulatedRun(out io.Writer, style Style, c simulator.RunTiming) {
	text := "the database keeps quorum throughout"
	if c.NoQuorumModel {
		text = "its effect on availability is unknown, because " + noQuorumModel
	} else if c.Outage > 0 {
		text = "the database loses quorum for " + FormatDuration(c.Outage)
	}
	style.writeWrapped(out, "Simulated result: the run takes "+FormatDuration(c.Took)+", and "+text+".", 0)
}

// WriteDrillResult prints a drill's summary, its verdict with reasons, and each probe's results.
func WriteDrillResult(t OutputOptions, sentence string, verdict drill.Verdict, reasons []string, result drill.Measurements) {
	if t.JSON {
		_ = json.NewEncoder(t.Out).Encode(struct { // write errors are reported when the command exits
			FormatVersion string              `json:"format_version"`
			Type          string              `json:"type"`
			Sentence      string              `json:"sentence"`
			Verdict       drill.Verdict       `json:"verdict"`
			Reasons       []string            `json:"reasons,omitempty"`
			Recovered     drill.Recovery      `json:"recovered"`
			Times         drill.Timeline      `json:"times"`
			Accounts      []drill.ProbeReport `json:"accounts"`
			Writes        *drill.WriteAudit   `json:"writes,omitempty"`
		}{
			planner.FormatVersion, "drill", sentence, verdict, reasons, drill.MeasureRecovery(result.Accounts, result.Times), result.Times,
			result.Accounts,
			result.Writes,
		})
		return
	}
	t.Style.writeWrapped(t.Out, sentence, 0)
	text := t.Style.paintVerdict(string(verdict), "The drill "+verdict.String())
	if len(reasons) > 0 {
		text += ": " + strings.Join(reasons, "; ")
	}
	t.Style.writeWrapped(t.Out, text+".", 0)
	if writes := DescribeWriteLoss(result.Writes); writes != "" {
		t.Style.writeWrapped(t.Out, "Writes: "+writes+".", 0)
	}
	rows := [][]string{{"PROBE", "FROM", "SAMPLES", "DOWNTIME", "ERROR"}}
	for _, a := range result.Accounts {
		from := cmp.Or(a.From, "this machine")
		if len(a.Outages) == 0 {
			rows = append(rows, []string{a.Probe, from, fmt.Sprint(a.Samples), DescribeNoDowntime(a), ""})
		}
		for _, o := range a.Outages {
			rows = append(rows, []string{a.Probe, from, fmt.Sprint(a.Samples), DescribeOutageDuration(o), o.Error})
		}
	}
	t.Style.writeTableWithHeader(t.Out, "  ", rows)
}

func (s Style) paintVerdict(verdict, text string) string {
	if verdict == string(drill.Passed) {
		return s.colourise(ansiGreen, text)
	}
	return s.colourise(ansiRed, text)
}

// DescribeWriteLoss summarises a drill's acknowledged and lost writes. It returns "" if w is nil.
func DescribeWriteLoss(w *drill.WriteAudit) string {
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

// DescribeNoDowntime formats the resolution of a probe that observed no outage.
func DescribeNoDowntime(a drill.ProbeReport) string {
	if a.Skipped > 0 && (a.Samples == 0 || a.Resolution == 0) {
		return "not measured"
	}
	return "none observed (resolution " + FormatUpperBound(a.Resolution) + ")"
}

// DescribeOutageDuration formats the measured bounds of an outage.
func DescribeOutageDuration(o drill.Outage) string {
	upperBound, known := o.MaxDuration()
	if !known {
		return "more than " + FormatLowerBound(o.MinDuration())
	}
	return FormatLowerBound(o.MinDuration()) + " to " + FormatUpperBound(upperBound)
}

// Bounds are rounded outwards, so that they contain the measured value.
const downtimePrecision = 100 * time.Millisecond

// FormatLowerBound rounds down to a tenth of a second.
func FormatLowerBound(d time.Duration) string { return d.Truncate(downtimePrecision).String() }

// FormatUpperBound rounds up to a tenth of a second.
func FormatUpperBound(d time.Duration) string {
	return (d + downtimePrecision - 1).Truncate(downtimePrecision).String()
}
