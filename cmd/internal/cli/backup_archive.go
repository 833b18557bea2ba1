package cli

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/snapshotfile"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
)

// This file has the forms of the backup commands that use spec.archive instead of a file.

// sourceFlags select the data to restore or verify.
type sourceFlags struct {
	generation, time string
	allowDamaged     bool
}

const allowDamagedFlag = "allow-damaged-backup"

func sourceFlagNames() []string { return []string{"generation", "time", allowDamagedFlag} }

func (f *sourceFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.generation, "generation", "", "with spec.archive, the `name` of the generation to read, which is its "+
		"database's ID")
	cmd.Flags().StringVar(&f.time, "time", "", "with spec.archive, restore the commits up to this `time`, such as "+
		"'2026-03-02 04:00:00 UTC' (default: all)")
	cmd.Flags().BoolVar(&f.allowDamaged, allowDamagedFlag, false, "with spec.archive, use a backup with corrupt pages if no undamaged one "+
		"reaches the time")
}

// parse rejects an empty value, because an unset variable must not select the latest state.
func (f *sourceFlags) parse(cmd *cobra.Command, now time.Time) (source archive.Source, err error) {
	source = archive.Source{Generation: f.generation, AllowDamaged: f.allowDamaged}
	if cmd.Flags().Changed("generation") && !archive.IsGenerationName(f.generation) {
		return source, failure.WithHint(failure.InvalidInput(fmt.Errorf("--generation: %q is not the name of a generation", f.generation)),
			"pass the database ID that `quorate status` shows, or omit the flag to list the generations")
	}
	if !cmd.Flags().Changed("time") {
		return source, nil
	}
	if source.Time, err = archive.ParseTime(f.time, now); err != nil {
		return source, failure.WithHint(failure.InvalidInput(fmt.Errorf("--time: %w", err)),
			"pass a time in the range that `quorate status` shows, or omit --time for the latest state")
	}
	return source, nil
}

// rejectSplitTime recognises a time that the shell has split at its spaces, whose other words would be taken for a snapshot file.
func (f *sourceFlags) rejectSplitTime(cmd *cobra.Command, args []string) error {
	whole := strings.Join(append([]string{f.time}, args...), " ")
	if !cmd.Flags().Changed("time") || len(args) == 0 || !timeWordsPattern.MatchString(strings.Join(args, " ")) {
		return nil
	}
	return failure.WithHint(failure.InvalidInput(errors.New("--time: the shell has split the time at its spaces")),
		"quote it: --time "+planner.ShellQuote(texts.SafeLine(whole)))
}

var timeWordsPattern = regexp.MustCompile(`(^| )\d\d?:\d\d|^([A-Z]{1,5}|\+[\d:]+)$`)

func rejectFlags(cmd *cobra.Command, what string, names ...string) error {
	for _, name := range names {
		if cmd.Flags().Changed(name) {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--%s does not apply to %s", name, what)), "remove the flag")
		}
	}
	return nil
}

// loadWithArchive loads the deployment for a command that has no file, and therefore none of these flags.
func (a *app) loadWithArchive(ctx context.Context, cmd *cobra.Command, fileFlags ...string) (*session.Deployment, error) {
	d, err := a.session.LoadDeployment(ctx)
	if err != nil {
		return nil, err
	}
	if d.Profile.Archive == nil {
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("`%s` requires a snapshot file", cmd.CommandPath())),
			"see `"+cmd.CommandPath()+" --help`")
	}
	return d, errors.Join(session.RequireArchive(d.Topology), rejectFlags(cmd, "a backup repository", fileFlags...))
}

func (a backupCmd) createArchiveBackup(cmd *cobra.Command) error {
	d, err := a.loadWithArchive(cmd.Context(), cmd, "from", "prefer-cluster", "receipt")
	if err != nil {
		return err
	}
	result, err := a.session.CreateArchiveBackup(cmd.Context(), d)
	if err != nil {
		return withFallbackHint(err, "run `quorate status`, fix the cause, then re-run the command")
	}
	return a.printArchiveResult(d, view.ArchiveReport{Point: result.Point, From: result.From}, result.Duration)
}

func (a backupCmd) verifyArchive(cmd *cobra.Command, cluster string, flags sourceFlags) error {
	source, err := flags.parse(cmd, a.now())
	if err != nil {
		return err
	}
	d, err := a.loadWithArchive(cmd.Context(), cmd, snapshotfile.RawCopyFlag)
	if err != nil {
		return err
	}
	result, err := a.session.VerifyArchive(cmd.Context(), d, cluster, source)
	if !a.recordVerification(result) {
		return withFallbackHint(err, "fix the cause shown above, or choose another cluster with --cluster, and re-run the command")
	}
	if len(result.Problems) > 0 {
		err = errors.Join(err, failure.WithHint(errors.New(strings.Join(result.Reasons(), "; ")), archive.Hint(result.Problems[0].Code)))
	}
	return errors.Join(err, a.printArchiveResult(d, view.ArchiveReport{
		Point: *result.Restored, Cluster: result.Cluster, Namespace: result.Namespace, Warnings: result.Warnings,
	}, result.RecoveryTime))
}

func (a backupCmd) printArchiveResult(d *session.Deployment, r view.ArchiveReport, took time.Duration) error {
	r.FormatVersion, r.Deployment, r.DurationSeconds = planner.FormatVersion, d.Topology.Metadata.Name, float64(took.Milliseconds())/1000
	return a.printSnapshotReport(a.out, a.stdoutStyle(), r)
}

// restoreArchive is an installation that takes its data from the repository.
func (c *backupRestoreCmd) restoreArchive(cmd *cobra.Command) error {
	source, err := c.source.parse(cmd, c.now())
	if err == nil {
		err = c.validatePlanOptions(false)
	}
	if err != nil {
		return err
	}
	p := &c.prepared
	err = c.planAndRun(cmd.Context(), changeRequest{
		approvalOptions: c.approval, extraCheck: applyCmd{app: c.app}.preflightCheck(c.skipPreflight),
		buildPlan: func(ctx context.Context) (preparedPlan, error) {
			d, err := c.loadWithArchive(ctx, cmd, "overwrite", "lost", "confirm-unfenced", snapshotfile.RawCopyFlag)
			if err == nil {
				p.clusters, p.observed, err = c.session.ConnectAndObserve(ctx, d, true)
			}
			if err == nil {
				err = c.useSavedCA(ctx)
			}
			if err == nil {
				p.plan = p.clusters.BuildPlan(ctx, p.observed, func(in planner.Input) *planner.Plan {
					return planner.BuildArchiveRestore(in, source)
				})
			}
			return *p, err
		},
	})
	if !hasFinished(err) || c.approval.dryRun {
		return err
	}
	origin, queryErr := p.clusters.QueryOrigin(cmd.Context())
	for _, line := range describeOrigin(origin) {
		view.WriteWrappedLines(c.err, c.stderrStyle(), line)
	}
	switch {
	case !p.plan.Empty(): // the run has checked the origin
		return err
	case origin != nil && origin.StoppedAtGap:
		return archive.GapError{Point: *origin}
	}
	return queryErr
}

// hasFinished reports whether a run has completed all its steps. A restore that has ended at a gap fails all the same.
func hasFinished(runErr error) bool { return runErr == nil || hasErrorType[archive.GapError](runErr) }

// describeOrigin states the point that a restore or recovery has reached, if that is known.
func describeOrigin(origin *archive.Point) []string {
	if origin == nil {
		return nil
	}
	return append([]string{"Restored " + origin.String() + "."}, origin.Remarks()...)
}
