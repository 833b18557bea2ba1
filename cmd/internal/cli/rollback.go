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
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

type rollbackCmd struct{ *app }

func rollbackCommand(a *app) *cobra.Command {
	c := rollbackCmd{a}
	var run string
	var how consent
	cmd := &cobra.Command{
		Use: "rollback", SuggestFor: []string{"undo", "rollout undo"},
		Short: "Roll back to the topology of an earlier run",
		Long: "Roll back to the topology of an earlier run, as recorded in the clusters.\n\n" +
			"By default, the target is the latest successful run whose StatefulSets or replica counts differ from the current ones. " +
			"Re-running the command does not roll back any further. Use --to to select another run from `quorate history`. If only a " +
			"minority of clusters recorded the target run, you must confirm it in a terminal.\n\n" +
			"rollback shows a plan and runs it like any other, one replica at a time, starting with replicas that fail to start. It " +
			"ignores rollout.requireBackup. Replicas added since the target run are removed, and replicas removed since then rejoin " +
			"with empty volumes. A finalized database upgrade cannot be rolled back.\n\n" +
			"Your topology file is not modified, so revert the change in that file too. Until you do, `quorate apply` refuses to roll " +
			"out the same change again. To retry the change, run `quorate apply --reapply`.",
		Example: "  quorate rollback\n  quorate rollback --to 20260302T100000Z-0a1b2c --auto-approve",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.rollback(cmd.Context(), run, how) },
	}
	cmd.Flags().StringVar(&run, "to", "", "ID of the `RUN` to roll back to")
	changeFlags(cmd, &how)
	expectNodesFlag(cmd, a)
	leaveClaimsFlag(cmd, a)
	allowRemovalFlag(cmd, a)
	rebuiltFlag(cmd, a)
	skipDataVolumeChecksFlag(cmd, a)
	return cmd
}

func (a rollbackCmd) rollback(ctx context.Context, run string, how consent) error {
	return a.change(ctx, change{consent: how, plan: func(ctx context.Context) (planned, error) {
		w, observed, way, err := a.session.Back(ctx, run, func(way regions.WayBack) error { return a.doubted(ctx, way, how.approved) })
		if err != nil {
			return planned{}, err
		}
		return a.planBack(w, observed, way), nil
	}})
}

func (a *app) planBack(w *session.Clusters, observed []planner.Observation, way regions.WayBack) planned {
	fmt.Fprintf(a.err, "rolling back to the topology of run %s (started %s)\n", regions.InLine(way.To.ID),
		way.To.Started.UTC().Format(time.RFC3339))
	plan := planner.Build(w.Input(observed))
	for _, cluster := range w.LeftAlone {
		plan.Notes = append(plan.Notes, "the rollback skips cluster "+cluster+", because that cluster is no longer in the topology file")
	}
	for _, l := range plan.Leavers {
		plan.Notes = append(plan.Notes, "cluster "+l.Name+" was added after the run that you are rolling back to. Remove "+l.Name+
			" from the topology file too")
	}
	if len(w.Resized) > 0 {
		plan.Notes = append(plan.Notes, "the topology file has different replica counts than the run that you are rolling back to, so "+
			"the next `quorate apply` would scale the database again. To update the file, run `quorate scale "+strings.Join(w.Resized,
			" ")+"`")
	}
	return planned{w, observed, plan}
}

// doubted prompts before a rollback to a run that too few clusters have recorded. Anyone with write access to one namespace could forge a
// run in its state ConfigMap.
func (a *app) doubted(ctx context.Context, way regions.WayBack, approved bool) error {
	run := regions.InLine(way.To.ID)
	if approved || !a.inTerminal {
		return failure.Advise(failure.Unsafe(fmt.Errorf("cannot verify that the recorded run %s is authentic: %s", run, way.Doubt)),
			"review the run's topology with `quorate history "+run+" --topology`. If the topology is correct, run `quorate rollback "+
				"--to "+run+"` in a terminal, without --auto-approve")
	}
	fmt.Fprintf(a.err, "Cannot verify run %s (started %s by %s): %s. Review its topology with `quorate history %s --topology`.\n", run,
		way.To.Started.UTC().Format(time.RFC3339), regions.InLine(way.To.Who), way.Doubt, run)
	err := a.askFor(ctx, "To roll back to this run anyway, type its ID: ", way.To.ID)
	if errors.Is(err, errNotApproved) {
		return failure.Advise(err, "to roll back to another run, pass its ID from `quorate history` to --to")
	}
	return err
}

// answered applies rollout.onFailure after a failed run, and returns the combined outcome. It does not roll back if the same pod
// templates have worked before, as when a repair or a certificate renewal fails.
func (a *app) answered(ctx context.Context, w *session.Clusters, plan *planner.Plan, stopped error) error {
	if !is[*rollout.Stopped](stopped) || exitCode(stopped) != ExitError || w.TakesBack != "" || plan.Summary.Disruptive == 0 {
		return stopped
	}
	if w.Back == nil || w.Back.Way.Worked {
		return a.adviseWayOut(ctx, w, stopped)
	}
	a.report(stopped)
	fmt.Fprintln(a.err, "rolling back automatically, as configured in rollout.onFailure")
	err := w.Back.Missing
	if err != nil {
		err = failure.Advise(err, "review `quorate history`, then roll back manually with `quorate rollback`")
	} else {
		err = goBackUnasked(ctx, a, w, w.Back.Way)
	}
	if err != nil {
		next := nextStep(err)
		if is[*rollout.Stopped](err) { // apply now refuses the topology that was rolled back
			next = "fix the cause shown above, then run `quorate rollback` to finish the remaining steps of the rollback"
		}
		return failure.Advise(errors.New("the run failed, and the automatic rollback also failed: "+err.Error()),
			next) // not wrapped, so the exit code is that of the failed run
	}
	return failure.Advise(errRolledBack, retry)
}

// adviseWayOut suggests a rollback after a failed run, if one is possible.
func (a *app) adviseWayOut(ctx context.Context, w *session.Clusters, stopped error) error {
	if w.Aside {
		return stopped
	}
	observed, err := w.Observe(ctx, false)
	if err != nil || a.session.WayOut(ctx, w, observed) == nil {
		return stopped
	}
	return failure.Advise(stopped, nextStep(stopped)+". To revert the change instead, run `quorate rollback`")
}

// noteWayOut adds the same suggestion to a new plan.
func (a *app) noteWayOut(ctx context.Context, w *session.Clusters, observed []planner.Observation, plan *planner.Plan) {
	if out := a.session.WayOut(ctx, w, observed); out != nil {
		plan.Notes = append(plan.Notes, "run "+regions.InLine(out.Failed)+" failed; to revert its changes, run `quorate rollback`")
	}
}

func (a *app) goBackTo(ctx context.Context, w *session.Clusters, way regions.WayBack, how consent) error {
	return a.change(ctx, change{consent: how, plan: func(ctx context.Context) (planned, error) { return a.wayBack(ctx, w, way) }})
}

// goBackUnasked rolls back without a prompt, for rollout.onFailure.
func goBackUnasked(ctx context.Context, a *app, w *session.Clusters, way regions.WayBack) error {
	return a.change(ctx, change{consent: consent{approved: true}, plan: func(ctx context.Context) (planned, error) {
		p, err := a.wayBack(ctx, w, way)
		if err != nil {
			return p, err
		}
		return p, needsAPerson(p.plan)
	}})
}

// needsAPerson rejects an automatic rollback that removes replicas, because removal is irreversible and the plan was not reviewed.
func needsAPerson(plan *planner.Plan) error {
	if plan.Summary.Removed+len(plan.Leavers) == 0 {
		return nil
	}
	return failure.Advise(errors.New("the rollback needs manual approval, because it would remove newly added replicas"),
		"run `quorate rollback` to review and approve the plan")
}

func (a *app) wayBack(ctx context.Context, w *session.Clusters, way regions.WayBack) (planned, error) {
	back, observed, err := a.session.BackTo(ctx, w, way)
	if err != nil {
		return planned{}, err
	}
	return a.planBack(back, observed, way), nil
}

// goOnBack finishes an interrupted automatic rollback, and returns errRolledBack if that succeeds. In a dry run, it returns the plan
// instead.
func (a *app) goOnBack(ctx context.Context, w *session.Clusters, way regions.WayBack, how consent) (planned, error) {
	fmt.Fprintf(a.err, "run %s started rolling back this change but did not finish: resuming the rollback\n", regions.InLine(way.To.ID))
	if how.dryRun {
		return a.wayBack(ctx, w, way)
	}
	return planned{}, cmp.Or(a.goBackTo(ctx, w, way, how), failure.Advise(errRolledBack, retry))
}

const retry = "fix the topology, then run `quorate apply`. To retry the same change instead, run `quorate apply --reapply`"

var errRolledBack = errors.New("the run failed and was rolled back")
