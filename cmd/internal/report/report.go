// Package report records what a command planned, executed and measured, and writes it as an HTML page, JSON or JUnit XML. Start with
// [Recorder], which builds a [Report].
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

// FormatVersion is the version of the JSON document. Minor versions only add fields.
const FormatVersion = "1.0"

// Report is the record of one command.
type Report struct {
	FormatVersion string    `json:"format_version"`
	Type          string    `json:"type"` // always "report"
	Command       string    `json:"command"`
	Version       string    `json:"version"` // quorate's version
	Began         time.Time `json:"began"`
	Ended         time.Time `json:"ended,omitzero"` // zero if the command is still running or was killed
	Exit          int       `json:"exit"`           // the command's exit code
	Error         string    `json:"error,omitempty"`
	Next          string    `json:"next,omitempty"` // the suggested next step
	// Parts lists the command's plans in order. After the loss of a cluster, a run continues with a new plan.
	Parts []*Part `json:"parts"`
	Drill *Drill  `json:"drill,omitempty"`

	author string // user@host; only the HTML page shows it
}

// Part is a plan and, if it was executed, its run.
type Part struct {
	Plan  *planner.Plan   `json:"plan"`
	First *rollout.Health `json:"first,omitempty"` // replica health when the plan was built
	Run   *Run            `json:"run,omitempty"`
}

// Run is the record of a plan's execution.
type Run struct {
	ID      string    `json:"id"`
	Began   time.Time `json:"began"`
	Ended   time.Time `json:"ended,omitzero"`
	Result  string    `json:"result,omitempty"` // "done", or why the run stopped early
	Steps   []Step    `json:"steps"`            // in start order
	Notes   []string  `json:"notes,omitempty"`
	Changes []Change  `json:"changes"` // as reported by the clusters
}

// State is the status of a step.
type State string

// The states of a step.
const (
	Running State = "running"
	Done    State = "done"
	Skipped State = "skipped" // was already done
	Failed  State = "failed"
)

// Step is the record of one step's execution.
type Step struct {
	ID    string    `json:"id"`
	State State     `json:"state"`
	Began time.Time `json:"began"`
	Ended time.Time `json:"ended,omitzero"`
	Said  string    `json:"said,omitempty"` // the last wait message, or the error
}

// Change is the replicas' health from a point in time onwards.
type Change struct {
	At     time.Time       `json:"at"`
	Health *rollout.Health `json:"health"`
}

// Drill holds a drill's measurements and verdict.
type Drill struct {
	Sentence string          `json:"sentence,omitempty"` // the result in one sentence
	Drill    string          `json:"drill,omitempty"`    // such as region-loss
	Run      string          `json:"run,omitempty"`
	Who      string          `json:"who,omitempty"`
	Lost     string          `json:"lost"`
	Verdict  drill.Verdict   `json:"verdict"`
	Reasons  []string        `json:"reasons,omitempty"`
	Expected string          `json:"expected,omitempty"` // the simulator's prediction for the same failure
	Aim      time.Duration   `json:"aim_ns"`
	Times    drill.Times     `json:"times"`
	Accounts []drill.Account `json:"accounts"`
	Writes   *drill.Writes   `json:"writes,omitempty"` // nil if writes were not audited
}

// Endings returns the extensions of the supported report formats.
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
