package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// change describes one command's change to the clusters. Every such command passes one to planAndRun, and sets only the fields in which
// it differs from the default.
type change struct {
	consent
	// plan reads the clusters and builds the plan. It is required.
	plan func(ctx context.Context) (planned, error)
	// show, if set, replaces the default plan output.
	show func(plan *planner.Plan) error
	// check, if set, can refuse a runnable plan before the approval prompt.
	check func(ctx context.Context, p planned) error
	// question, if set, replaces the default approval prompt.
	question string
	// named requires the deployment name as the answer, instead of "yes".
	named bool
	// agreed, if set, is called after approval, even if the plan is empty.
	agreed func() error
	// files, if set, is added to a refusal and describes whether local files were written.
	files string
}

// planned is a plan with the clients and observations from which it was built.
type planned struct {
	w        *session.Clusters
	observed []planner.Observation
	plan     *planner.Plan
}

// consent holds the flags that decide whether a plan runs.
type consent struct {
	approved bool
	dryRun   bool
	instead  string // next step if standard input is not a terminal
}

// changeFlags adds the flags shared by all commands that change clusters.
func changeFlags(cmd *cobra.Command, c *consent) {
	c.instead = "pass --auto-approve to skip the prompt, or --dry-run to only show the plan"
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, "show the plan without changing anything")
	cmd.Flags().BoolVar(&c.approved, "auto-approve", false, "skip the approval prompt")
	cmd.Flags().String("notify-command", "", "notification `program` to run when quorate needs user action or exits; for a webhook, set "+
		"QUORATE_NOTIFY_URL")
	reportFlag(cmd)
}

func dryRunShows(cmd *cobra.Command, usage string) { cmd.Flags().Lookup("dry-run").Usage = usage }

// change builds and shows a plan, adds it to the report, checks permissions, prompts for approval and runs it. If the run fails, it
// applies rollout.onFailure.
func (a *app) change(ctx context.Context, c change) error {
	if !c.approved && !c.dryRun && !a.inTerminal {
		return failure.Advise(failure.Invalid(fmt.Errorf("%s requires approval, but standard input is not a terminal",
			strings.TrimPrefix(a.session.Command, "quorate "))), c.instead)
	}
	a.session.Given.PromptsForRemoval = !c.approved && !c.dryRun
	p, err := c.plan(ctx)
	if err != nil {
		return err
	}
	if err := a.announceChange(c, p); err != nil {
		return err
	}
	if err := a.mayRun(ctx, c, p); err != nil {
		return err
	}
	if c.dryRun {
		return session.LeftOut(p.plan)
	}
	if !c.approved && !p.plan.Empty() {
		if err := a.approval(ctx, c, p.plan); err != nil {
			return err
		}
	}
	if c.agreed != nil {
		if err := c.agreed(); err != nil {
			return err
		}
	}
	if !p.plan.Empty() {
		err = a.session.RunPlan(ctx, p.w, p.observed, p.plan, func(lines string) session.Audience { return a.audience(p, lines) })
	}
	return cmp.Or(a.answered(ctx, p.w, p.plan, err), session.LeftOut(p.plan))
}

// announceChange shows the plan, and adds it to the report with the initial health of the deployment.
func (a *app) announceChange(c change, p planned) error {
	a.reports.Plan(p.plan, rollout.HealthAtFirst(p.w.Input(p.observed), p.plan))
	if c.show != nil {
		return c.show(p.plan)
	}
	return a.announce(p.plan)
}

// mayRun refuses a plan that would fail partway. In a dry run, missing permissions are only noted.
func (a *app) mayRun(ctx context.Context, c change, p planned) error {
	rights := a.session.CheckRights
	if c.dryRun {
		rights = a.session.NoteMissingRights
	}
	if err := cmp.Or(rights(ctx, p.w, p.observed, p.plan), session.Runnable(p.plan)); err != nil {
		if c.files != "" {
			return fmt.Errorf("%w\n(%s)", err, c.files)
		}
		return err
	}
	if p.plan.Empty() {
		return nil
	}
	if !c.dryRun {
		if err := a.session.Notify.CheckReceivers(); err != nil {
			return err
		}
	}
	if c.check != nil {
		return c.check(ctx, p)
	}
	return nil
}

// approval prompts before a plan runs: for each excluded region, for each cluster under scale-in protection, and for the plan itself.
func (a *app) approval(ctx context.Context, c change, plan *planner.Plan) error {
	for _, region := range plan.Without {
		view.Lines(a.err, a.narrationStyle(), fmt.Sprintf("Region %s will be excluded from the deployment lock. Another quorate process "+
			"that can reach only %s could change the database in that region at the same time.", region, region))
		if err := a.askFor(ctx, fmt.Sprintf("To continue without region %s, type its name: ", region), region); err != nil {
			return err
		}
	}
	if err := confirmRemoval(ctx, a, plan.Removal); err != nil {
		return err
	}
	if !a.outTerminal || a.json() {
		view.Outlook(a.err, a.narrationStyle(), plan) // the plan ends with this summary, but the user may not have seen it
	}
	wanted := "yes"
	if c.named {
		wanted = plan.Deployment
	}
	return a.askFor(ctx, cmp.Or(c.question, "Apply this plan? Only 'yes' is accepted: "), wanted)
}

// confirmRemoval prompts for the name of each protected cluster that the command line does not name.
func confirmRemoval(ctx context.Context, a *app, removal *planner.Removal) error {
	if removal == nil || len(removal.Unconfirmed) == 0 {
		return nil
	}
	view.Lines(a.err, a.narrationStyle(), "Scale-in protection is enabled. This plan permanently removes "+removal.String()+".")
	for _, cluster := range removal.Unconfirmed {
		err := a.askFor(ctx, fmt.Sprintf("To allow the removal in cluster %s, type its name: ", cluster), cluster)
		if errors.Is(err, errNotApproved) {
			return failure.Advise(err, "if the removal is intended, re-run the command and type \""+cluster+"\" at the prompt. To allow "+
				"the removal without a prompt, pass --allow-removal "+cluster)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// announce prints the plan before it runs. With JSON output, the plan is the first line.
func (a *app) announce(plan *planner.Plan) error {
	if a.json() {
		return view.PlanLine(a.out, plan)
	}
	view.Plan(a.out, a.style(), plan)
	return nil
}

// audience prints the given lines, and returns the receiver that displays the run's events and records them in the report.
func (a *app) audience(p planned, lines string) session.Audience {
	view.Lines(a.err, a.narrationStyle(), lines)
	a.saveReport() // if the process is killed, the report still has the plan
	return minuted{a.reports.Recorder, view.NewProgress(view.Terms{
		Out: a.out, Err: a.err, JSON: a.json(), Style: a.narrationStyle(), Screen: a.display(), Now: a.now,
		Rollback: p.w.TakesBack != "",
	}, p.plan)}
}
