package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
)

type rollbackCmd struct{ *app }

func rollbackCommand(a *app) *cobra.Command {
	c := rollbackCmd{a}
	var run string
	var skipPreflight bool
	var approval approvalOptions
	cmd := &cobra.Command{
		Use: "rollback", SuggestFor: []string{"undo", "rollout undo"},
		Short: "Roll back to the topology of an earlier run",
		Long: "Roll back to the topology of an earlier run, as recorded in the clusters.\n\n" +
			"By default, the target is the latest successful run whose StatefulSets, database configuration or replica counts " +
			"differ from the current ones. " +
			"Re-running the command does not roll back any further. Use --to to select another run from `quorate history`. If only a " +
			"minority of clusters recorded the target run, you must confirm it in a terminal.\n\n" +
			"rollback shows a plan and runs it like any other, starting with replicas that fail to start. It " +
			"ignores rollout.requireBackup. Replicas added since the target run are removed, and replicas removed since then rejoin " +
			"with empty volumes. A finalized database upgrade cannot be rolled back.\n\n" +
			"Your topology file is not modified, so revert the change in that file too. Until you do, `quorate apply` refuses to roll " +
			"out the same change again. To retry the change, run `quorate apply --reapply`.",
		Example: "  quorate rollback\n  quorate rollback --to 20260302T100000Z-0a1b2c --auto-approve",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			a.session.SkipsRepositoryCheck = skipPreflight
			return c.rollback(cmd.Context(), run, approval)
		},
	}
	cmd.Flags().StringVar(&run, "to", "", "ID of the `RUN` to roll back to")
	addChangeFlags(cmd, &approval)
	addRepairOutageFlag(cmd)
	addExpectNodesFlag(cmd, a)
	addKeepPVCNamesFlag(cmd, a)
	addAllowRemovalFlag(cmd, a)
	addRebuiltFlag(cmd, a)
	addSkipDataVolumeChecksFlag(cmd, a)
	addAllowVotingChangeFlag(cmd, a)
	addSkipRepositoryCheckFlag(cmd, &skipPreflight)
	return cmd
}

func addSkipRepositoryCheckFlag(cmd *cobra.Command, skip *bool) {
	cmd.Flags().BoolVar(skip, "skip-preflight", false, "skip the preflight checks, such as the test of the backup repository")
}

func (a rollbackCmd) rollback(ctx context.Context, run string, approval approvalOptions) error {
	return a.planAndRun(ctx, changeRequest{approvalOptions: approval, buildPlan: func(ctx context.Context) (preparedPlan, error) {
		w, observed, target, err := a.session.PrepareRollback(ctx, run, func(target regions.RollbackTarget) error {
			return a.confirmUnverifiedRun(ctx, target, approval.autoApprove)
		})
		if err != nil {
			return preparedPlan{}, err
		}
		return a.buildRollbackPlan(ctx, w, observed, target), nil
	}})
}

func (a *app) buildRollbackPlan(ctx context.Context, w *session.Clusters, observed []planner.Observation,
	target regions.RollbackTarget,
) preparedPlan {
	fmt.Fprintf(a.err, "rolling back to the topology of run %s (started %s)\n", texts.SafeValue(target.To.ID),
		target.To.Started.UTC().Format(time.RFC3339))
	plan := w.BuildPlan(ctx, observed, planner.Build)
	for _, cluster := range w.SkippedClusters {
		plan.Notes = append(plan.Notes, "the rollback skips cluster "+cluster+", because that cluster is no longer in the topology file")
	}
	for _, l := range plan.RemovedClusters {
		plan.Notes = append(plan.Notes, "cluster "+l.Name+" was added after the run that you are rolling back to. Remove "+l.Name+
			" from the topology file too")
	}
	if len(w.ReplicaChanges) > 0 {
		plan.Notes = append(plan.Notes, "the topology file has different replica counts than the run that you are rolling back to, so "+
			"the next `quorate apply` would scale the database again. To update the file, run `quorate scale "+
			strings.Join(w.ReplicaChanges,
				" ")+"`")
	}
	return preparedPlan{w, observed, plan}
}

// confirmUnverifiedRun prompts before a rollback to a run that too few clusters have recorded. Anyone with write access to one namespace
// could forge a run in its state ConfigMap.
func (a *app) confirmUnverifiedRun(ctx context.Context, target regions.RollbackTarget, approved bool) error {
	run := texts.SafeValue(target.To.ID)
	if approved || !a.inTerminal {
		return failure.WithHint(failure.UnsafePlan(fmt.Errorf("cannot verify that the recorded run %s is authentic: %s", run,
			target.Unconfirmed)),
			"review the run's topology with `quorate history "+run+" --topology`. If the topology is correct, run `quorate rollback "+
				"--to "+run+"` in a terminal, without --auto-approve")
	}
	fmt.Fprintf(a.err, "Cannot verify run %s (started %s by %s): %s. Review its topology with `quorate history %s --topology`.\n", run,
		target.To.Started.UTC().Format(time.RFC3339), texts.SafeValue(target.To.User), target.Unconfirmed, run)
	err := a.confirmAnswer(ctx, "To roll back to this run anyway, type its ID: ", target.To.ID)
	if errors.Is(err, errNotApproved) {
		return failure.WithHint(err, "to roll back to another run, pass its ID from `quorate history` to --to")
	}
	return err
}

// failureCauseOf classifies the result of a run for the rollback policy.
func failureCauseOf(runErr error) safety.FailureCause {
	lost, isLost := errors.AsType[*rollout.NoQuorumError](runErr)
	switch {
	case !hasErrorType[*rollout.StoppedError](runErr) || exitCode(runErr) != ExitError, errors.Is(runErr, rollout.ErrEvictedReplicaDown):
		return safety.OtherCause
	case !isLost:
		return safety.StepFailed
	case lost.CausedByUpdate:
		return safety.QuorumLostByUpdate
	}
	return safety.QuorumLost
}

// applyOnFailurePolicy applies rollout.onFailure after a failed run, and returns the combined outcome.
func (a *app) applyOnFailurePolicy(ctx context.Context, w *session.Clusters, plan *planner.Plan, runErr error) error {
	switch safety.AfterFailedRun(w.DescribeRun(plan), failureCauseOf(runErr), w.AutoRollback) {
	case safety.ReportFailure:
		return runErr
	case safety.SuggestRollback:
		return a.addRollbackHint(ctx, w, runErr)
	case safety.RollBack:
	}
	a.printError(runErr)
	fmt.Fprintln(a.err, "rolling back automatically, as configured in rollout.onFailure")
	err := w.AutoRollback.Err
	if err != nil {
		err = failure.WithHint(err, "review `quorate history`, then roll back manually with `quorate rollback`")
	} else {
		err = runAutomaticRollback(ctx, a, w, w.AutoRollback.Target)
	}
	if err != nil {
		next := nextStepHint(err)
		if hasErrorType[*rollout.StoppedError](err) { // apply now refuses the topology that was rolled back
			next = "fix the cause shown above, then run `quorate rollback` to finish the remaining steps of the rollback"
		}
		return failure.WithHint(errors.New("the run failed, and the automatic rollback also failed: "+formatError(err)),
			next) // not wrapped, so the exit code is that of the failed run
	}
	return failure.WithHint(errRolledBack, hintAfterRollback)
}

// addRollbackHint suggests a rollback after a failed run, if one is possible.
func (a *app) addRollbackHint(ctx context.Context, w *session.Clusters, runErr error) error {
	if w.PartialInput.ExpectsSync {
		return failure.WithHint(runErr, nextStepHint(runErr)+". To undo the change instead, revert the commit (see "+
			"`quorate explain guides/gitops#roll-back`)")
	}
	observed, err := w.Observe(ctx, false)
	if err != nil || a.session.SuggestRollback(ctx, w, observed) == nil {
		return runErr
	}
	return failure.WithHint(runErr, nextStepHint(runErr)+". To revert the change instead, run `quorate rollback`")
}

// addRollbackNote adds the same suggestion to a new plan.
func (a *app) addRollbackNote(ctx context.Context, w *session.Clusters, observed []planner.Observation, plan *planner.Plan) {
	if out := a.session.SuggestRollback(ctx, w, observed); out != nil {
		plan.Notes = append(plan.Notes, "run "+texts.SafeValue(out.Failed)+" failed; to revert its changes, run `quorate rollback`")
	}
}

func (a *app) runRollback(ctx context.Context, w *session.Clusters, target regions.RollbackTarget, approval approvalOptions) error {
	return a.planAndRun(ctx, changeRequest{approvalOptions: approval, buildPlan: func(ctx context.Context) (preparedPlan,
		error,
	) {
		p, err := a.observeAndPlanRollback(ctx, w, target)
		if err == nil && approval.autoApprove {
			err = session.WithSafetyHint(safety.CheckUnreviewedProfile(w.Topology, p.plan))
		}
		return p, err
	}})
}

// runAutomaticRollback rolls back without a prompt, for rollout.onFailure.
func runAutomaticRollback(ctx context.Context, a *app, w *session.Clusters, target regions.RollbackTarget) error {
	return a.planAndRun(ctx, changeRequest{
		approvalOptions: approvalOptions{autoApprove: true},
		buildPlan: func(ctx context.Context) (preparedPlan, error) {
			p, err := a.observeAndPlanRollback(ctx, w, target)
			if err != nil {
				return p, err
			}
			return p, session.WithSafetyHint(safety.CheckAutoRollbackPlan(w.Topology, p.plan))
		},
	})
}

func (a *app) observeAndPlanRollback(ctx context.Context, w *session.Clusters, target regions.RollbackTarget) (preparedPlan, error) {
	a.session.SkipsRepositoryCheck = true // an automatic rollback has no operator to override the check
	back, observed, err := a.session.ObserveForRollback(ctx, w, target)
	if err != nil {
		return preparedPlan{}, err
	}
	return a.buildRollbackPlan(ctx, back, observed, target), nil
}

// resumeRollback finishes an interrupted automatic rollback, and returns errRolledBack if that succeeds. In a dry run, it returns the plan
// instead.
func (a *app) resumeRollback(ctx context.Context, w *session.Clusters, to regions.RollbackTarget, o approvalOptions) (preparedPlan, error) {
	fmt.Fprintf(a.err, "run %s started rolling back this change but did not finish: resuming the rollback\n",
		texts.SafeValue(to.To.ID))
	if o.dryRun {
		return a.observeAndPlanRollback(ctx, w, to)
	}
	return preparedPlan{}, cmp.Or(a.runRollback(ctx, w, to, o), failure.WithHint(errRolledBack, hintAfterRollback))
}

const hintAfterRollback = "fix the topology, then run `quorate apply`. To retry the same change instead, run `quorate apply --reapply`"

var errRolledBack = errors.New("the run failed and was rolled back")
