// Package report records what a command planned, did and measured, and writes it to a file for people who were not there: as an
// HTML page, as JSON, or as JUnit XML.
package report

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/rollout"
)

// FormatVersion is the version of the JSON document. Minor versions only add to it.
const FormatVersion = "1.0"

// Report is what one command did.
type Report struct {
	FormatVersion string    `json:"format_version"`
	Type          string    `json:"type"` // report
	Command       string    `json:"command"`
	Version       string    `json:"version"` // of quorate
	Began         time.Time `json:"began"`
	Ended         time.Time `json:"ended,omitzero"` // zero: it is still running, or was killed
	Exit          int       `json:"exit"`           // the command's exit code
	Error         string    `json:"error,omitempty"`
	Next          string    `json:"next,omitempty"` // what to do about it
	// Parts are the plans that it made, in order: after the loss of a cluster, a run continues with a new plan.
	Parts []*Part `json:"parts"`
	Drill *Drill  `json:"drill,omitempty"`

	author string // user@host; only the HTML page shows it
}

// Part is a plan and, if it was run, how the run went.
type Part struct {
	Plan  *planner.Plan   `json:"plan"`
	First *rollout.Health `json:"first,omitempty"` // the replicas from which it was made
	Run   *Run            `json:"run,omitempty"`
}

// Run says how the run of a plan went.
type Run struct {
	ID      string    `json:"id"`
	Began   time.Time `json:"began"`
	Ended   time.Time `json:"ended,omitzero"`
	Result  string    `json:"result,omitempty"` // done, or why it ended early
	Steps   []Step    `json:"steps"`            // in the order in which they began
	Notes   []string  `json:"notes,omitempty"`
	Changes []Change  `json:"changes"` // of the replicas, as reported by the clusters
}

// State says how a step went.
type State string

// The states of a step.
const (
	Running State = "running"
	Done    State = "done"
	Skipped State = "skipped" // was done already
	Failed  State = "failed"
)

// Step says how one step of the plan went.
type Step struct {
	ID    string    `json:"id"`
	State State     `json:"state"`
	Began time.Time `json:"began"`
	Ended time.Time `json:"ended,omitzero"`
	Said  string    `json:"said,omitempty"` // what it waited for last, or why it failed
}

// Change is the state of the replicas from a moment on.
type Change struct {
	At     time.Time       `json:"at"`
	Health *rollout.Health `json:"health"`
}

// Drill is what a drill measured.
type Drill struct {
	Sentence string          `json:"sentence,omitempty"` // all of it, for people who were not there
	Drill    string          `json:"drill,omitempty"`    // such as region-loss
	Run      string          `json:"run,omitempty"`
	Who      string          `json:"who,omitempty"`
	Lost     string          `json:"lost"`
	Verdict  drill.Verdict   `json:"verdict"`
	Reasons  []string        `json:"reasons,omitempty"`
	Expected string          `json:"expected,omitempty"` // how the same loss ended on a model
	Aim      time.Duration   `json:"aim_ns"`
	Times    drill.Times     `json:"times"`
	Accounts []drill.Account `json:"accounts"`
	Writes   *drill.Writes   `json:"writes,omitempty"` // absent: none were audited
}

// Endings returns the endings of files to which a report can be written.
func Endings() []string { return []string{".html", ".json", ".xml"} }

func (r Report) write(w io.Writer, ending string) error {
	switch ending {
	case ".html":
		return page(w, r)
	case ".json":
		return document(w, r)
	case ".xml":
		return junit(w, r)
	}
	return fmt.Errorf("unsupported report format %q: use one of %s", ending, strings.Join(Endings(), ", "))
}

func document(w io.Writer, r Report) error {
	encoded, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	_, err = w.Write(append(encoded, '\n'))
	return err
}
