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

// rollbackCmd is one call of `quorate rollback`.
type rollbackCmd struct{ *app }

func rollbackCommand(a *app) *cobra.Command {
	c := rollbackCmd{a}
	var run string
	var how consent
	cmd := &cobra.Command{
		Use: "rollback", SuggestFor: []string{"undo", "rollout undo"},
		Short: "Put back what an earlier run has left",
		Long: "rollback takes the topology of the latest run that ended well with other replicas than those that are wanted now, as the\n" +
			"clusters have it on record, shows the plan, and runs it like any other: one replica at a time, those first that do not\n" +
			"start. It needs no backup, whatever rollout.requireBackup says. The same command once more goes no further back. With\n" +
			"--to it goes back to the run that you name; `quorate history` lists them. A run of which too few clusters tell is asked\n" +
			"about, in a terminal. Replicas that were added since are removed, and those that were removed come back with empty disks.\n" +
			"A version of the database whose upgrade is final has no way back. Your topology file stays as it is. While it leads to\n" +
			"pod templates that were taken back, `quorate apply` refuses it, unless you pass --again.",
		Example: "  quorate rollback\n  quorate rollback --to 20260302T100000Z-0a1b2c --auto-approve",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.rollback(cmd.Context(), run, how) },
	}
	cmd.Flags().StringVar(&run, "to", "", "go back to what this `RUN` has left")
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

// planBack returns the plan of a rollback.
func (a *app) planBack(w *session.Clusters, observed []planner.Observation, way regions.WayBack) planned {
	fmt.Fprintf(a.err, "back to what run %s of %s has left\n", regions.InLine(way.To.ID), way.To.Started.UTC().Format(time.RFC3339))
	plan := planner.Build(w.Input(observed))
	for _, cluster := range w.LeftAlone {
		plan.Notes = append(plan.Notes, cluster+" was in the topology of that run, and is not in the present one: nothing is changed there")
	}
	for _, l := range plan.Leavers {
		plan.Notes = append(plan.Notes, l.Name+" was added since that run: take it out of the topology file too")
	}
	if len(w.Resized) > 0 {
		plan.Notes = append(plan.Notes, "the topology file has other numbers of replicas, and the next apply would go by them: "+
			"`quorate scale "+strings.Join(w.Resized, " ")+"` writes those of that run")
	}
	return planned{w, observed, plan}
}

// doubted asks whether to go back to a run that too few clusters have on record: anybody who may write in one namespace can put
// a run into the record there.
func (a *app) doubted(ctx context.Context, way regions.WayBack, approved bool) error {
	run := regions.InLine(way.To.ID)
	if approved || !a.inTerminal {
		return failure.Advise(failure.Unsafe(fmt.Errorf("run %s may never have been: %s", run, way.Doubt)),
			"look at it with `quorate history "+run+" --topology`; if it is right, run `quorate rollback --to "+run+
				"` in a terminal, without --auto-approve")
	}
	fmt.Fprintf(a.err, "Run %s of %s, by %s: %s. `quorate history %s --topology` shows what it wanted.\n",
		run, way.To.Started.UTC().Format(time.RFC3339), regions.InLine(way.To.Who), way.Doubt, run)
	err := a.askFor(ctx, "To go back to that all the same, type the run: ", way.To.ID)
	if errors.Is(err, errNotApproved) {
		return failure.Advise(err, "to go back to another run, name it with --to; `quorate history` lists them")
	}
	return err
}

// answered does what rollout.onFailure asks for after a failed run, and returns the errors of both. If the same pod templates
// have worked before, as when a repair or new certificates fail, going back to others would not help.
func (a *app) answered(ctx context.Context, w *session.Clusters, plan *planner.Plan, stopped error) error {
	if !is[*rollout.Stopped](stopped) || exitCode(stopped) != ExitError || w.TakesBack != "" || plan.Summary.Disruptive == 0 {
		return stopped
	}
	if w.Back == nil || w.Back.Way.Worked {
		return a.adviseWayOut(ctx, w, stopped)
	}
	a.report(stopped)
	fmt.Fprintln(a.err, "rollout.onFailure asks for a rollback")
	err := w.Back.Missing
	if err != nil {
		err = failure.Advise(err, "look at `quorate history`, and go back yourself: `quorate rollback`")
	} else {
		err = goBackUnasked(ctx, a, w, w.Back.Way)
	}
	if err != nil {
		next := nextStep(err)
		if is[*rollout.Stopped](err) { // from now on the file that was applied is refused
			next = "correct what stopped the rollback, then go on with it: `quorate rollback`"
		}
		return failure.Advise(errors.New("the run failed, and so did the rollback after it: "+err.Error()), next) // exits like the run
	}
	return failure.Advise(errRolledBack, retry)
}

// adviseWayOut suggests the rollback after a failed run, if one is possible.
func (a *app) adviseWayOut(ctx context.Context, w *session.Clusters, stopped error) error {
	if w.Aside {
		return stopped
	}
	observed, err := w.Observe(ctx, false)
	if err != nil || session.WayOut(ctx, a.session, w, observed) == nil {
		return stopped
	}
	return failure.Advise(stopped, nextStep(stopped)+"; or put back what ran before: `quorate rollback`")
}

// noteWayOut does the same in a new plan.
func (a *app) noteWayOut(ctx context.Context, w *session.Clusters, observed []planner.Observation, plan *planner.Plan) {
	if out := session.WayOut(ctx, a.session, w, observed); out != nil {
		plan.Notes = append(plan.Notes, "run "+regions.InLine(out.Failed)+" failed; to put back what ran before it: `quorate rollback`")
	}
}

// goBackTo puts back what ran before a run.
func (a *app) goBackTo(ctx context.Context, w *session.Clusters, way regions.WayBack, how consent) error {
	return a.change(ctx, change{consent: how, plan: func(ctx context.Context) (planned, error) { return a.wayBack(ctx, w, way) }})
}

// goBackUnasked does so for rollout.onFailure.
func goBackUnasked(ctx context.Context, a *app, w *session.Clusters, way regions.WayBack) error {
	return a.change(ctx, change{consent: consent{approved: true}, plan: func(ctx context.Context) (planned, error) {
		p, err := a.wayBack(ctx, w, way)
		if err != nil {
			return p, err
		}
		return p, needsAPerson(p.plan)
	}})
}

// needsAPerson fails for a rollback that removes replicas: nothing brings a member back, and nobody has seen this plan.
func needsAPerson(plan *planner.Plan) error {
	if plan.Summary.Removed+len(plan.Leavers) == 0 {
		return nil
	}
	return failure.Advise(errors.New("it would remove replicas that were added since, and nobody was asked"),
		"`quorate rollback` shows the plan, and asks")
}

// wayBack returns the plan that does so.
func (a *app) wayBack(ctx context.Context, w *session.Clusters, way regions.WayBack) (planned, error) {
	back, observed, err := session.BackTo(ctx, a.session, w, way)
	if err != nil {
		return planned{}, err
	}
	return a.planBack(back, observed, way), nil
}

// goOnBack finishes a rollback that an earlier run began. The command then ends like one that rolled back by itself. A dry run
// gets the plan that would do so.
func (a *app) goOnBack(ctx context.Context, w *session.Clusters, way regions.WayBack, how consent) (planned, error) {
	fmt.Fprintf(a.err, "run %s began to put back what was there before these pod templates, and did not finish: this goes on with it\n",
		regions.InLine(way.To.ID))
	if how.dryRun {
		return a.wayBack(ctx, w, way)
	}
	return planned{}, cmp.Or(a.goBackTo(ctx, w, way, how), failure.Advise(errRolledBack, retry))
}

// retry is the advice for a topology that was rolled back.
const retry = "change the topology; to run it again as it is: `quorate apply --again`"

// errRolledBack is the error of a command whose run failed and was rolled back.
var errRolledBack = errors.New("the run failed, and what was there before it is back")
