package view

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// History lists a deployment's recent runs, newest first.
type History struct {
	FormatVersion string   `json:"format_version"`
	Deployment    string   `json:"deployment"`
	Silent        []string `json:"silent,omitempty"`
	Runs          []Run    `json:"runs"`
}

// Run is one run as recorded in the clusters.
type Run struct {
	ID      string    `json:"id"`
	State   string    `json:"state"` // running | dead | done | failed | stopped | interrupted
	Reason  string    `json:"reason,omitempty"`
	Who     string    `json:"who"`
	Command string    `json:"command"`
	Version string    `json:"version,omitempty"` // quorate's version
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"`
	Told    time.Time `json:"told"`
	Seconds float64   `json:"seconds"` // the duration so far; for a dead run, until its last progress
	Plan    string    `json:"plan"`    // the plan's digest
	Summary string    `json:"summary"`
	// Changes are the planned changes, irreversible ones first. Changed summarises the changes made or, for a run in progress,
	// those planned. Both are omitted if they are unknown.
	Changes []regions.Change `json:"changes,omitempty"`
	Changed string           `json:"changed,omitempty"`
	// Incomplete and NotStarted are the Changes that a run which ended early left unfinished, and those that it never started.
	Incomplete []regions.Change `json:"incomplete,omitempty"`
	NotStarted []regions.Change `json:"not_started,omitempty"`
	Steps      int              `json:"steps"`
	Done       int              `json:"done"`              // completed steps
	Step       string           `json:"step,omitempty"`    // the last step that started
	Journal    string           `json:"journal,omitempty"` // the path on this machine
	Doubt      string           `json:"doubt,omitempty"`   // the clusters that recorded the run, if they are a minority

	onlyPlanned bool // the run ended early without recording its progress
}

// NewHistory converts recorded runs for output. journal returns the path of a run's journal.
func NewHistory(deployment string, silent []string, runs []regions.KnownRun, now time.Time, journal func(run string) string) History {
	out := History{FormatVersion: planner.FormatVersion, Deployment: deployment, Silent: silent, Runs: []Run{}}
	for _, r := range runs {
		run := Run{
			ID: r.ID, State: r.State(), Reason: r.Reason, Who: r.Who, Command: r.Command, Version: r.Version,
			Started: r.Started.UTC(), Ended: r.Ended.UTC(), Told: r.Told.UTC(), Seconds: r.Took(now).Seconds(),
			Plan: r.Plan, Summary: r.Summary, Steps: r.Steps, Done: r.Done, Step: r.Step, Journal: journal(r.ID), Doubt: r.Doubt,
			Changes: r.Changes,
		}
		if r.Outcome != regions.OutcomeDone && !r.Alive {
			run.noteProgress(r.Progress)
		}
		run.Changed = run.brief(len(r.Changes))
		out.Runs = append(out.Runs, run)
	}
	return out
}

func (r *Run) noteProgress(progress map[regions.Change]regions.ChangeProgress) {
	r.onlyPlanned = progress == nil
	for _, c := range r.Changes {
		switch {
		case r.onlyPlanned, progress[c] == regions.ChangeDone:
		case progress[c] == regions.ChangePlanned:
			r.NotStarted = append(r.NotStarted, c)
		default:
			r.Incomplete = append(r.Incomplete, c)
		}
	}
}

// brief names the changes that the run started: all irreversible ones, and others up to the limit.
func (r Run) brief(most int) string {
	var shown []string
	more := 0
	for _, c := range r.Changes {
		switch {
		case slices.Contains(r.NotStarted, c):
		case len(shown) >= most && !c.Irreversible():
			more++
		case slices.Contains(r.Incomplete, c):
			shown = append(shown, c.String()+" (incomplete)")
		default:
			shown = append(shown, c.String())
		}
	}
	text := strings.Join(shown, ", ")
	if more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	switch {
	case len(r.Changes) == 0:
	case r.onlyPlanned:
		return "planned: " + text
	case text == "":
		return "no change started"
	}
	return text
}

// JSON prints one document.
func (h History) JSON(w io.Writer) error { return document(w, h) }

// Text prints one line per run.
func (h History) Text(w io.Writer, style Style) {
	if len(h.Runs) == 0 {
		fmt.Fprintf(w, "No runs recorded for %s.\n", h.Deployment)
		return
	}
	rows := [][]string{{"RUN", "STARTED (UTC)", "DURATION", "STATUS", "CHANGES"}}
	for _, r := range h.Runs {
		rows = append(rows, []string{
			told(r.ID), tableTime(r.Started), r.took(), r.state(style, "(%d/%d steps)"), r.what(),
		})
	}
	style.headedTable(w, "  ", rows)
}

const shownChanges = 3

// what falls back to the command if no changes are recorded.
func (r Run) what() string {
	what := told(r.Command)
	if len(r.Changes) > 0 {
		what = r.brief(shownChanges)
	}
	if r.Who == "" {
		return what
	}
	return strings.TrimSpace(what + " (by " + told(r.Who) + ")")
}

// Detail prints everything that is known about one run.
func (r Run) Detail(w io.Writer, style Style) {
	fmt.Fprintf(w, "%s  %s\n", style.paint(bold, told(r.ID)), r.state(style, "(%d of %d steps)"))
	began := fmt.Sprintf("%s by %s", r.Started.Format(time.DateTime+" UTC"), told(r.Who))
	steps := fmt.Sprintf("%d of %d done", r.Done, r.Steps)
	if r.Step != "" {
		steps += "; last step started: " + told(r.Step)
	}
	heard := ""
	if r.State == "dead" {
		heard = r.Told.Format(time.DateTime+" UTC") + "; re-run the same command to resume"
	}
	var rows [][]string
	for _, row := range [][]string{
		{"Started:", began},
		{"Duration:", r.took()},
		{"Command:", told(r.Command)},
		{"Changes:", r.Changed},
		{"Not started:", regions.Brief(r.NotStarted, len(r.NotStarted))},
		{"Version:", told(r.Version)},
		{"Plan:", told(r.Summary)},
		{"Plan digest:", told(r.Plan)},
		{"Steps:", steps},
		{"Last progress:", heard},
		{"Reason:", told(strings.Join(strings.Fields(r.Reason), " "))}, // an error may have several lines
		{"Journal:", r.Journal},
		{"Recorded:", told(r.Doubt)},
	} {
		if row[1] != "" {
			rows = append(rows, row)
		}
	}
	style.table(w, rows)
}

func (r Run) took() string {
	return time.Duration(r.Seconds * float64(time.Second)).Round(time.Second).String()
}

// state returns the run's state and, unless it is done, its progress.
func (r Run) state(style Style, far string) string {
	code := map[string]string{"done": green, "running": bold, "failed": red, "dead": red}[r.State]
	if code == "" {
		code = yellow
	}
	text := style.paint(code, told(r.State))
	if r.State != "done" {
		text += " " + fmt.Sprintf(far, r.Done, r.Steps)
	}
	if r.Doubt != "" {
		text += ", " + told(r.Doubt)
	}
	return text
}

// told escapes untrusted text for use within a line. An empty text stays empty.
func told(text string) string {
	if text == "" {
		return ""
	}
	return regions.InLine(text)
}
