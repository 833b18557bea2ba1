package profiletest

import (
	"errors"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// Verdict is the outcome of a check.
type Verdict string

// The verdicts.
const (
	Pass        Verdict = "pass"
	Fail        Verdict = "fail"
	NotDeclared Verdict = "not-declared" // the profile lacks the capability
	Skipped     Verdict = "skipped"      // an earlier check failed, or the topology does not use the capability
)

// Report describes a test and, once it has run, its results.
type Report struct {
	FormatVersion string `json:"format_version"`
	Deployment    string `json:"deployment"`
	Profile       string `json:"profile"`
	Cluster       string `json:"cluster"`
	Namespace     string `json:"namespace"`
	// Notes describe how the scratch deployment differs from the user's.
	Notes    []string          `json:"notes,omitempty"`
	Refusals []planner.Refusal `json:"refusals,omitempty"`
	// Passed is set if the test finished, and no check failed.
	Passed bool     `json:"passed"`
	Checks []Result `json:"checks,omitempty"`
	// NotExercised are the keys of the profile's commands that never ran.
	NotExercised []string `json:"not_exercised,omitempty"`
	// CleanedUp is set once the namespace and its PVs have been deleted.
	CleanedUp bool `json:"cleaned_up"`
}

// Count returns the number of checks with a verdict.
func (r Report) Count(verdict Verdict) int {
	return len(slices.DeleteFunc(slices.Clone(r.Checks), func(c Result) bool { return c.Verdict != verdict }))
}

// Result is the outcome of one check.
type Result struct {
	Check           string  `json:"check"`
	Verdict         Verdict `json:"result"`
	Message         string  `json:"message,omitempty"`
	DurationSeconds float64 `json:"duration_seconds"`
	// Command is the command that caused a failure, if any.
	Command *Execution `json:"command,omitempty"`
	// Pods is set for the first failed check during which pods were failing.
	Pods []podlogs.Failure `json:"failing_pods,omitempty"`
}

// Execution is one run of a profile's command. Its texts are untrusted.
type Execution struct {
	// Key is the command's key in profile.yaml.
	Key      string            `json:"key"`
	Replica  regions.ReplicaID `json:"replica"`
	Command  string            `json:"command"`
	ExitCode int               `json:"exit_code"`
	Stdout   string            `json:"stdout,omitempty"`
	Stderr   string            `json:"stderr,omitempty"`
	// Error is set if the command could not be started, or did not finish.
	Error string `json:"error,omitempty"`
}

func newExecution(key string, id regions.ReplicaID, argv []string, out dboutput.Output) *Execution {
	return &Execution{
		Key: key, Replica: id, Command: profiles.DescribeCommand(argv), ExitCode: out.ExitCode, Stdout: truncateOutput(out.Stdout),
		Stderr: truncateOutput(out.Stderr), Error: strings.ReplaceAll(out.Failure, strings.Join(argv, " "), profiles.ProgramName(argv)),
	}
}

func (e *Execution) failed() bool { return e.ExitCode != 0 || e.Error != "" }

// truncateOutput keeps the beginning, which shows the format, and the end, which has the error.
func truncateOutput(text string) string {
	const keep = 1500
	if len(text) <= 2*keep {
		return text
	}
	return strings.ToValidUTF8(text[:keep]+"\n[truncated]\n"+text[len(text)-keep:], "")
}

// commandError is a failure that one command has caused.
type commandError struct {
	error
	execution *Execution
}

func (e commandError) Unwrap() error { return e.error }

func executionOf(err error) *Execution {
	failed, _ := errors.AsType[commandError](err)
	return failed.execution
}

// skipError ends a check without a failure.
type skipError string

func (e skipError) Error() string { return string(e) }
