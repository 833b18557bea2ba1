package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/report"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/atomicfile"
	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/planner/rollout"
)

// addReportFlag is for commands that build a plan.
func addReportFlag(cmd *cobra.Command) {
	cmd.Flags().StringArray("report", nil, "write a report of the plan and its result to `FILE`: .html, .json, or .xml for JUnit "+
		"(repeatable)")
}

// reportFiles holds a command's report and the files to write it to.
type reportFiles struct {
	*report.Recorder // nil without --report
	files            []string
}

// beginReport checks that the report files are writable before the command starts, and creates the recorder.
func (a *app) beginReport(cmd *cobra.Command) error {
	files, err := cmd.Flags().GetStringArray("report")
	switch {
	case err != nil || !cmd.Flags().Changed("report"):
		return nil // most commands have no report
	case len(files) == 0: // pflag returns no values for --report=""
		files = []string{""}
	}
	var problems *multierror.Error
	for _, file := range files {
		problems = multierror.Append(problems, checkReportWritable(file))
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("--report: %w", err)),
			"choose a file in an existing directory, with one of the extensions "+strings.Join(report.FileExtensions(), ", "))
	}
	a.reports = reportFiles{report.NewRecorder(cmd.CommandPath(), Version, a.now), files}
	return nil
}

func checkReportWritable(file string) error {
	if !slices.Contains(report.FileExtensions(), fileExtension(file)) {
		return fmt.Errorf("%q has an unsupported file extension; supported: %s", file, strings.Join(report.FileExtensions(), ", "))
	}
	pending, err := atomicfile.Prepare(file, nil, nil)
	if err != nil {
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			err = failed.Err // omit the path of the temporary file
		}
		return fmt.Errorf("cannot write %s: %w", file, err)
	}
	pending.Discard()
	return nil
}

func fileExtension(file string) string { return strings.ToLower(filepath.Ext(file)) }

// writeAll writes the report so far, replacing each file atomically.
func (r reportFiles) writeAll() error {
	var problems *multierror.Error
	for _, file := range r.files {
		var text bytes.Buffer
		err := r.Write(view.NewSanitizingWriter(&text), fileExtension(file))
		if err == nil {
			err = writeReportFile(file, text.Bytes())
		}
		if err != nil {
			problems = multierror.Append(problems, fmt.Errorf("cannot write the report %s: %w", file, err))
		}
	}
	return problems.ErrorOrNil()
}

// writeReportFile honours the umask and the mode of an existing file, because a report can contain a query's result.
func writeReportFile(file string, text []byte) error {
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(file); err == nil {
		mode &= info.Mode()
	}
	pending, err := atomicfile.PrepareWithMode(file, text, mode)
	if err != nil {
		return err
	}
	return pending.Replace(file)
}

// saveInterimReport writes the report in case the run is killed. A failure only prints a note, because saveFinalReport reports it.
func (a *app) saveInterimReport() {
	if err := a.reports.writeAll(); err != nil {
		fmt.Fprintf(a.err, "note: %v; the run continues\n", err)
	}
}

func (p *process) saveFinalReport(err error) error {
	ending := report.CommandResult{ExitCode: exitCode(err)}
	var pending changesPendingError
	if err != nil && !errors.As(err, &pending) {
		ending.Error, ending.Next = p.withoutHiddenValues(formatError(err)), p.withoutHiddenValues(redact.URLPasswords(nextStepHint(err)))
	}
	p.reports.RecordResult(ending)
	return p.reports.writeAll()
}

// recordingReporter displays a run's events and also records them in the report.
type recordingReporter struct {
	recorder *report.Recorder
	session.RunListener
}

// Event records and displays e.
func (r recordingReporter) Event(e rollout.Event) {
	r.recorder.RecordEvent(e)
	r.RunListener.Event(e)
}
