package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// jobCmd implements `quorate job`, which the schedules and the monitor run.
type jobCmd struct {
	*app
	podFlags
	helperImage string
	// stage is set if the pod has an uploader (job_upload.go).
	stage string
	// needsDiagnostics is set if a plan takes replicas down, and so must know where they can be scheduled.
	needsDiagnostics bool
}

// jobWork is what a schedule does in the one cluster that wins a period.
type jobWork struct {
	isEligible session.Eligibility
	needs      string // what isEligible requires of a cluster
	run        func(context.Context, session.Election) error
}

// postponedError means that a Job has left its work to a later one. That is no failure.
type postponedError string

func (e postponedError) Error() string { return string(e) }

func jobCommand(a *app) *cobra.Command {
	c := &jobCmd{app: a}
	cmd := &cobra.Command{
		Use: "job -- TASK [ARGUMENTS]", SuggestFor: []string{"schedule", "cron"},
		Short: "Run a schedule or the monitor inside a cluster",
		Long: "Run one task of spec.schedules or spec.monitor.\n\nYou do not run this command yourself: it runs in every cluster, with " +
			"the recorded topology and the pod's own tokens. See `quorate explain guides/schedules`.",
		Example: "  quorate job --cluster use1 --namespace bank --deployment bank -- backup",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.requirePodFlags("spec.schedules"); err != nil || len(args) == 0 {
				return cmp.Or(err, failure.InvalidInput(errors.New("`quorate job` takes the name of a task")))
			}
			return c.runTask(cmd.Context(), args[0], args[1:])
		},
	}
	c.addPodFlags(cmd.Flags())
	cmd.Flags().StringVar(&c.helperImage, "helper-image", "", "quorate `image` for the temporary pods of a backup")
	cmd.Flags().StringVar(&c.stage, "stage", "", "with an uploader, the `stage` to run: run (before the upload) or record (after it)")
	return cmd
}

func (c *jobCmd) runTask(ctx context.Context, task string, args []string) error {
	c.session.Job, c.session.Command = c.newJob(task), "quorate job "+task
	switch {
	case task == schedules.Monitor:
		return c.runNested(ctx, monitorCommand, args...)
	case c.session.Job.Name == "":
		return failure.InvalidInput(errors.New("QUORATE_JOB_NAME is not set"))
	case task == schedules.Renewal:
		record := c.session.NewJobRecord()
		err := c.renewTokens(ctx)
		if slices.Contains(args, "--certificates") {
			err = firstFailure(err, c.renewCertificates(ctx))
		}
		return c.finish(ctx, jobOutcome{Record: record, Clusters: []string{c.cluster}}.with(err))
	case c.stage == stageRecord:
		return c.finishAfterUpload(ctx)
	}
	work, err := c.newWork(ctx, task, args)
	if err != nil {
		return failure.InvalidInput(err)
	}
	return c.runIfElected(ctx, work)
}

// runNested runs another command in this process and session.
func (c *jobCmd) runNested(ctx context.Context, newCommand func(*app) *cobra.Command, args ...string) error {
	cmd := newCommand(c.app)
	if err := cmd.ParseFlags(args); err != nil {
		return failure.InvalidInput(err)
	}
	cmd.SetContext(ctx)
	return cmd.RunE(cmd, cmd.Flags().Args())
}

func firstFailure(tokens, certificates error) error {
	if tokens != nil && hasErrorType[postponedError](certificates) {
		return tokens
	}
	return errors.Join(tokens, certificates)
}

func (c *jobCmd) newWork(ctx context.Context, task string, args []string) (jobWork, error) {
	switch {
	case task == schedules.Backup:
		return c.backupWork(), nil
	case task == schedules.Leader:
		return c.leaderWork(args)
	case strings.HasPrefix(task, schedules.DrillPrefix):
		return c.drillWork(ctx, args)
	}
	return jobWork{}, fmt.Errorf("unknown task %q, so spec.helperImage may be too old", task)
}

func (c *jobCmd) runIfElected(ctx context.Context, work jobWork) error {
	election, err := c.session.ElectCluster(ctx, func(ctx context.Context, w *session.Clusters, observed []planner.Observation) bool {
		return c.checkReady(observed) != nil || work.isEligible(ctx, w, observed)
	})
	if errors.Is(err, session.ErrNotRecorded) {
		fmt.Fprintln(c.err, "the deployment is not installed yet")
		return nil
	}
	if err != nil || election.Record.Job == "" {
		return err
	}
	switch err = c.checkReady(election.Observed); {
	case election.Record.IsUnclaimed:
		err = withFallbackHint(errors.New("no Job has started in a cluster that "+work.needs),
			"check `quorate status`, and the Job's pod in each cluster")
	case err == nil:
		err = work.run(ctx, election)
	}
	outcome := jobOutcome{Record: election.Record, Clusters: election.Clusters.ClusterNames()}.with(err)
	if c.stage == stageRun {
		return c.leaveForUpload(outcome, err)
	}
	return c.finish(ctx, outcome)
}

// checkReady postpones every schedule's work while the database is being installed or restored, and some while it is a restored copy.
func (c *jobCmd) checkReady(observed []planner.Observation) error {
	states := planner.ReachableStates(observed)
	isSuspendedByRestore := func(s regions.ClusterState) bool {
		task := s.Schedules.Task(c.session.Job.Task)
		return task != nil && task.IsSuspendedByRestore
	}
	var suspendedIn []string
	for _, s := range states {
		if task := s.Schedules.Task(c.session.Job.Task); task != nil && task.Suspended {
			suspendedIn = append(suspendedIn, s.Cluster)
		}
	}
	switch {
	// If this cluster's own CronJob is suspended, a user has started the Job.
	case strings.HasPrefix(c.session.Job.Task, schedules.DrillPrefix) && len(suspendedIn) > 0 && !slices.Contains(suspendedIn, c.cluster):
		return postponedError("the drill's CronJob in " + suspendedIn[0] + " is suspended")
	case !slices.ContainsFunc(states, func(s regions.ClusterState) bool { return s.Stored.Database.Installed != "" }):
		return postponedError("the installation has not finished")
	case slices.ContainsFunc(states, func(s regions.ClusterState) bool {
		return s.Cluster == c.cluster &&
			s.Stored.Restore.IsUnfinished()
	}):
		return postponedError("a restore or recovery has not finished")
	case regions.IsRestoredCopy(states) && slices.ContainsFunc(states, isSuspendedByRestore):
		return postponedError("the schedule is suspended, because this database is a restored copy")
	}
	return nil
}

// jobOutcome is a Job's result, and the clusters in which to record it.
type jobOutcome struct {
	Record   regions.JobRecord
	Clusters []string
	ExitCode int
}

// maxJobMessageLength keeps the records small. The Job's log has the whole error.
const maxJobMessageLength = 600

func (o jobOutcome) with(err error) jobOutcome {
	if err == nil {
		o.Record.Result = regions.JobSucceeded
		return o
	}
	o.Record.Result, o.Record.Message = regions.JobSkipped, texts.SafeLine(formatError(err))
	if !isPostponed(err) {
		o.Record.Result, o.ExitCode = regions.JobFailed, exitCode(err)
		o.Record.Message += ". Next: " + nextStepHint(err)
	}
	return o
}

func isPostponed(err error) bool {
	check, isCheck := errors.AsType[*rollout.CheckError](err)
	return hasErrorType[postponedError](err) || exitCode(err) == ExitLocked || errors.Is(err, session.ErrNotRecorded) ||
		isCheck && postponement(check.Refusals) != nil
}

// postponement returns nil unless a refusal says that a later Job may succeed.
func postponement(refusals []planner.Refusal) error {
	if at := slices.IndexFunc(refusals, func(r planner.Refusal) bool { return r.Code == planner.CodePostponed }); at >= 0 {
		return postponedError(refusals[at].Message)
	}
	return nil
}

// finish records the outcome, and makes the pod fail if the work has.
func (c *jobCmd) finish(ctx context.Context, o jobOutcome) error {
	message := o.Record.Message
	o.Record.Finished, o.Record.Message = c.now().UTC().Truncate(time.Second), fmt.Sprintf("%.*s", maxJobMessageLength, message)
	fmt.Fprintln(c.err, strings.TrimSuffix("Job "+string(o.Record.Result)+": "+message, ": "))
	if err := c.session.RecordJob(ctx, o.Record, o.Clusters); err != nil {
		return fmt.Errorf("cannot record the Job's result: %w", err)
	}
	if o.Record.Result == regions.JobFailed {
		return jobFailedError{o.ExitCode}
	}
	return nil
}

// jobFailedError only selects the exit code.
type jobFailedError struct{ code int }

func (jobFailedError) Error() string { return "the Job has failed" }
