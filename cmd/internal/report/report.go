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
	"quorate.dev/quorate/planner/drill/restoredrill"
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
	Parts []*PlanRecord `json:"parts"`
	Drill *DrillResult  `json:"drill,omitempty"`
	// Restore is the result of a restore drill, or of `quorate backup verify`.
	Restore *restoredrill.Result `json:"restore,omitempty"`
	// Versions are those that ran when a drill or a restore began.
	Versions []ClusterVersions `json:"versions,omitempty"`

	author string // user@host; only the HTML page shows it
}

// Type is the value of Report.Type.
const Type = "report"

// ClusterVersions are one cluster's version of Kubernetes, and the images of its replicas.
type ClusterVersions struct {
	Cluster    string   `json:"cluster"`
	Kubernetes string   `json:"kubernetes"`
	Images     []string `json:"images,omitempty"`
}

// PlanRecord is a plan and, if it was executed, its run.
type PlanRecord struct {
	Plan          *planner.Plan   `json:"plan"`
	InitialHealth *rollout.Health `json:"first,omitempty"` // replica health when the plan was built
	Run           *RunRecord      `json:"run,omitempty"`
}

// RunRecord is the record of a plan's execution.
type RunRecord struct {
	ID            string         `json:"id"`
	Began         time.Time      `json:"began"`
	Ended         time.Time      `json:"ended,omitzero"`
	Result        string         `json:"result,omitempty"` // "done", or why the run stopped early
	Steps         []StepRecord   `json:"steps"`            // in start order
	Notes         []string       `json:"notes,omitempty"`
	HealthChanges []HealthChange `json:"changes"` // as reported by the clusters
}

// StepState is the status of a step.
type StepState string

// The states of a step.
const (
	StepRunning StepState = "running"
	StepDone    StepState = "done"
	StepSkipped StepState = "skipped" // was already done
	StepFailed  StepState = "failed"
)

// StepRecord is the record of one step's execution.
type StepRecord struct {
	ID      string    `json:"id"`
	State   StepState `json:"state"`
	Began   time.Time `json:"began"`
	Ended   time.Time `json:"ended,omitzero"`
	Message string    `json:"said,omitempty"` // the last wait message, or the error
}

// HealthChange is the replicas' health from a point in time onwards.
type HealthChange struct {
	At     time.Time       `json:"at"`
	Health *rollout.Health `json:"health"`
}

// DrillResult holds a drill's measurements and verdict.
type DrillResult struct {
	Summary               string              `json:"sentence,omitempty"` // the result in one sentence
	Drill                 string              `json:"drill,omitempty"`    // such as region-loss
	Run                   string              `json:"run,omitempty"`
	User                  string              `json:"who,omitempty"`
	Lost                  string              `json:"lost"`
	Verdict               drill.Verdict       `json:"verdict"`
	Reasons               []string            `json:"reasons,omitempty"`
	Expected              string              `json:"expected,omitempty"` // the simulator's prediction for the same failure
	RecoveryTimeObjective time.Duration       `json:"aim_ns"`
	Times                 drill.Timeline      `json:"times"`
	Accounts              []drill.ProbeReport `json:"accounts"`
	Writes                *drill.WriteAudit   `json:"writes,omitempty"` // nil if writes were not audited
	// Failure describes what was injected. MaxLostWrites is the objective for Writes.
	Failure       string   `json:"failure,omitempty"`
	MaxLostWrites int      `json:"max_lost_writes"`
	NotMeasured   []string `json:"not_measured,omitempty"`
}

// FileExtensions returns the extensions of the supported report formats.
func FileExtensions() []string { return []string{".html", ".json", ".xml"} }

func (r Report) writeFormat(w io.Writer, extension string) error {
	switch extension {
	case ".html":
		return writeHTMLPage(w, r)
	case ".json":
		return writeJSON(w, r)
	case ".xml":
		return writeJUnit(w, r)
	}
	return fmt.Errorf("unsupported report format %q: use one of %s", extension, strings.Join(FileExtensions(), ", "))
}

func writeJSON(w io.Writer, r Report) error {
	encoded, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	_, err = w.Write(append(encoded, '\n'))
	return err
}
