package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// History lists a deployment's recent runs, newest first.
type History struct {
	FormatVersion string        `json:"format_version"`
	Deployment    string        `json:"deployment"`
	Unreachable   []string      `json:"silent,omitempty"`
	Runs          []RecordedRun `json:"runs"`
}

// RecordedRun is one run as recorded in the clusters.
type RecordedRun struct {
	ID           string    `json:"id"`
	State        string    `json:"state"` // running | dead | done | failed | stopped | interrupted
	Reason       string    `json:"reason,omitempty"`
	User         string    `json:"who"`
	Command      string    `json:"command"`
	Version      string    `json:"version,omitempty"` // quorate's version
	Started      time.Time `json:"started"`
	Ended        time.Time `json:"ended,omitzero"`
	LastProgress time.Time `json:"told"`
	Seconds      float64   `json:"seconds"` // the duration so far; for a dead run, until its last progress
	Plan         string    `json:"plan"`    // the plan's digest
	Summary      string    `json:"summary"`
	// Changes are the planned changes, irreversible ones first. Changed summarises the changes made or, for a run in progress,
	// those planned. Both are omitted if they are unknown.
	Changes []regions.Change `json:"changes,omitempty"`
	Changed string           `json:"changed,omitempty"`
	// Incomplete and NotStarted are the Changes that a run which ended early left unfinished, and those that it never started.
	Incomplete   []regions.Change `json:"incomplete,omitempty"`
	NotStarted   []regions.Change `json:"not_started,omitempty"`
	Steps        int              `json:"steps"`
	Done         int              `json:"done"`              // completed steps
	Step         string           `json:"step,omitempty"`    // the last step that started
	Journal      string           `json:"journal,omitempty"` // the path on this machine
	MinorityNote string           `json:"doubt,omitempty"`   // the clusters that recorded the run, if they are a minority

	progressUnknown bool // the run ended early without recording its progress
}

// NewHistory converts recorded runs for output. journal returns the path of a run's journal.
func NewHistory(deployment string, unreachable []string, runs []regions.KnownRun, now time.Time, journal func(run string) string) History {
	out := History{FormatVersion: planner.FormatVersion, Deployment: deployment, Unreachable: unreachable, Runs: []RecordedRun{}}
	for _, r := range runs {
		run := RecordedRun{
			ID: r.ID, State: r.State(), Reason: r.Reason, User: r.User, Command: r.Command, Version: r.Version,
			Started: r.Started.UTC(), Ended: r.Ended.UTC(), LastProgress: r.Updated.UTC(), Seconds: r.Elapsed(now).Seconds(),
			Plan: r.Plan, Summary: r.Summary, Steps: r.Steps, Done: r.Done, Step: r.Step, Journal: journal(r.ID),
			MinorityNote: r.Unconfirmed,
			Changes:      r.Changes,
		}
		if r.Outcome != regions.OutcomeDone && !r.Alive {
			run.classifyChanges(r.Progress)
		}
		run.Changed = run.summariseChanges(len(r.Changes))
		out.Runs = append(out.Runs, run)
	}
	return out
}

func (r *RecordedRun) classifyChanges(progress map[regions.Change]regions.ChangeProgress) {
	r.progressUnknown = progress == nil
	for _, c := range r.Changes {
		switch {
		case r.progressUnknown, progress[c] == regions.ChangeDone:
		case progress[c] == regions.ChangePlanned:
			r.NotStarted = append(r.NotStarted, c)
		default:
			r.Incomplete = append(r.Incomplete, c)
		}
	}
}

// summariseChanges names the changes that the run started: all irreversible ones, and others up to the limit.
func (r RecordedRun) summariseChanges(limit int) string {
	var shown []string
	more := 0
	for _, c := range r.Changes {
		switch {
		case slices.Contains(r.NotStarted, c):
		case len(shown) >= limit && !c.Irreversible():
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
	case r.progressUnknown:
		return "planned: " + text
	case text == "":
		return "no change started"
	}
	return text
}

// WriteJSON prints one document.
func (h History) WriteJSON(w io.Writer) error { return writeJSONDocument(w, h) }

// WriteText prints one line per run.
func (h History) WriteText(w io.Writer, style Style) {
	if len(h.Runs) == 0 {
		fmt.Fprintf(w, "No runs recorded for %s.\n", h.Deployment)
		return
	}
	rows := [][]string{{"RUN", "STARTED (UTC)", "DURATION", "STATUS", "CHANGES"}}
	for _, r := range h.Runs {
		rows = append(rows, []string{
			sanitizeValue(r.ID), formatTableTime(r.Started), r.formatDuration(), r.describeState(style, "(%d/%d steps)"),
			r.describeChangesAndUser(),
		})
	}
	style, w = style.verbatim(w)
	style.writeTableWithHeader(w, "  ", rows)
}

const maxChangesShown = 3

// describeChangesAndUser falls back to the command if no changes are recorded.
func (r RecordedRun) describeChangesAndUser() string {
	what := sanitizeValue(r.Command)
	if len(r.Changes) > 0 {
		what = r.summariseChanges(maxChangesShown)
	}
	if r.User == "" {
		return what
	}
	return strings.TrimSpace(what + " (by " + sanitizeValue(r.User) + ")")
}

// WriteDetails prints everything that is known about one run.
func (r RecordedRun) WriteDetails(w io.Writer, style Style) {
	style, w = style.verbatim(w)
	fmt.Fprintf(w, "%s  %s\n", style.colourise(ansiBold, sanitizeValue(r.ID)), r.describeState(style, "(%d of %d steps)"))
	started := fmt.Sprintf("%s by %s", r.Started.Format(time.DateTime+" UTC"), sanitizeValue(r.User))
	steps := fmt.Sprintf("%d of %d done", r.Done, r.Steps)
	if r.Step != "" {
		steps += "; last step started: " + sanitizeValue(r.Step)
	}
	lastProgress := ""
	if r.State == "dead" {
		lastProgress = r.LastProgress.Format(time.DateTime+" UTC") + "; re-run the same command to resume"
	}
	var rows [][]string
	for _, row := range [][]string{
		{"Started:", started},
		{"Duration:", r.formatDuration()},
		{"Command:", sanitizeValue(r.Command)},
		{"Changes:", r.Changed},
		{"Not started:", regions.SummarizeChanges(r.NotStarted, len(r.NotStarted))},
		{"Version:", sanitizeValue(r.Version)},
		{"Plan:", sanitizeValue(r.Summary)},
		{"Plan digest:", sanitizeValue(r.Plan)},
		{"Steps:", steps},
		{"Last progress:", lastProgress},
		{"Reason:", sanitizeValue(strings.Join(strings.Fields(r.Reason), " "))}, // an error may have several lines
		{"Journal:", r.Journal},
		{"Recorded:", sanitizeValue(r.MinorityNote)},
	} {
		if row[1] != "" {
			rows = append(rows, row)
		}
	}
	style.writeIndentedTable(w, rows)
}

func (r RecordedRun) formatDuration() string {
	return time.Duration(r.Seconds * float64(time.Second)).Round(time.Second).String()
}

// describeState returns the run's state and, unless it is done, its progress.
func (r RecordedRun) describeState(style Style, progressFormat string) string {
	code := map[string]string{"done": ansiGreen, "running": ansiBold, "failed": ansiRed, "dead": ansiRed}[r.State]
	code = cmp.Or(code, ansiYellow)
	text := style.colourise(code, sanitizeValue(r.State))
	if r.State != "done" {
		text += " " + fmt.Sprintf(progressFormat, r.Done, r.Steps)
	}
	if r.MinorityNote != "" {
		text += ", " + sanitizeValue(r.MinorityNote)
	}
	return text
}

// sanitizeValue escapes untrusted text for use within a line. An empty text stays empty.
func sanitizeValue(text string) string {
	if text == "" {
		return ""
	}
	return texts.SafeValue(text)
}
