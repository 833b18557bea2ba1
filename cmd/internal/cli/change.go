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

// changeRequest describes one command's change to the clusters. Every such command passes one to planAndRun, and sets only the fields in
// which it differs from the default.
type changeRequest struct {
	approvalOptions
	// buildPlan reads the clusters and builds the plan. It is required.
	buildPlan func(ctx context.Context) (preparedPlan, error)
	// showPlan, if set, replaces the default plan output.
	showPlan func(buildPlan *planner.Plan) error
	// extraCheck, if set, can refuse a runnable plan before the approval prompt.
	extraCheck func(ctx context.Context, p preparedPlan) error
	// checksRefusedPlan also runs extraCheck if the plan is refused, so that all problems are reported at once.
	checksRefusedPlan bool
	// prompt, if set, replaces the default approval prompt.
	prompt string
	// confirmByName requires the deployment name as the answer, instead of "yes".
	confirmByName bool
	// afterApproval, if set, is called after approval, even if the plan is empty.
	afterApproval func() error
	// fileStatus, if set, is added to a refusal and describes whether local files were written.
	fileStatus string
}

// preparedPlan is a plan with the clients and observations from which it was built.
type preparedPlan struct {
	clusters *session.Clusters
	observed []planner.Observation
	plan     *planner.Plan
}

// preparePlan builds a plan with the evidence that its steps need.
func preparePlan(ctx context.Context, w *session.Clusters, observed []planner.Observation,
	build func(planner.Input) *planner.Plan,
) preparedPlan {
	return preparedPlan{w, observed, w.BuildPlan(ctx, observed, build)}
}

// approvalOptions holds the flags that decide whether a plan runs.
type approvalOptions struct {
	autoApprove    bool
	dryRun         bool
	noTerminalHint string // next step if standard input is not a terminal
}

// addChangeFlags adds the flags shared by all commands that change clusters.
func addChangeFlags(cmd *cobra.Command, c *approvalOptions) {
	c.noTerminalHint = "pass --auto-approve to skip the prompt, or --dry-run to only show the plan"
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, "show the plan without changing anything")
	cmd.Flags().BoolVar(&c.autoApprove, "auto-approve", false, "skip the approval prompt")
	cmd.Flags().String("notify-command", "", "notification `program` to run when quorate needs user action or exits; for a webhook, set "+
		"QUORATE_NOTIFY_URL")
	addReportFlag(cmd)
	addAssumeSafeFlag(cmd)
}

func setDryRunUsage(cmd *cobra.Command, usage string) { cmd.Flags().Lookup("dry-run").Usage = usage }

// planAndRun builds and shows a plan, adds it to the report, checks permissions, prompts for approval and runs it. If the run fails, it
// applies rollout.onFailure.
func (a *app) planAndRun(ctx context.Context, c changeRequest) error {
	changedBefore := a.hasChangedClusters
	err := a.showAndRunPlan(ctx, c)
	if code := exitCode(err); changedBefore && (code == ExitUnsafe || code == ExitStalePlan) { // those promise that nothing was changed
		return failure.WithHint(errors.New("an earlier plan of this command changed the clusters, but the next one cannot run: "+
			strings.ReplaceAll(err.Error(), " (nothing was changed)", "")), nextStepHint(err))
	}
	return err
}

// requireApprovalSource fails before any work if the prompt could not be answered.
func (a *app) requireApprovalSource(c approvalOptions) error {
	if c.autoApprove || c.dryRun || a.inTerminal {
		return nil
	}
	return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s requires approval, but standard input is not a terminal",
		strings.TrimPrefix(a.session.Command, "quorate "))), c.noTerminalHint)
}

// approveWithoutPlan is for a command that changes nothing in the deployment, and so has no plan.
func (a *app) approveWithoutPlan(ctx context.Context, c approvalOptions, prompt string) error {
	if err := a.session.Notify.CheckReceivers(); err != nil || c.autoApprove {
		return err
	}
	return a.confirmAnswer(ctx, prompt, "yes")
}

func (a *app) showAndRunPlan(ctx context.Context, c changeRequest) error {
	if err := a.requireApprovalSource(c.approvalOptions); err != nil {
		return err
	}
	a.session.PlanOptions.PromptsForRemoval = !c.autoApprove && !c.dryRun
	p, err := c.buildPlan(ctx)
	if err != nil {
		return err
	}
	if err := a.showAndRecordPlan(c, p); err != nil {
		return err
	}
	if err := a.checkPlanRunnable(ctx, c, p); err != nil {
		return err
	}
	if c.dryRun {
		return session.DeferredStepsError(p.plan)
	}
	if !c.autoApprove && !p.plan.Empty() {
		if err := a.promptForApproval(ctx, c, p.plan); err != nil {
			return err
		}
	}
	return a.runApprovedPlan(ctx, c, p)
}

func (a *app) runApprovedPlan(ctx context.Context, c changeRequest, p preparedPlan) (err error) {
	if c.afterApproval != nil {
		if err := c.afterApproval(); err != nil {
			return err
		}
	}
	if !p.plan.Empty() {
		err = a.session.RunPlan(ctx, p.clusters, p.observed, p.plan,
			func(lines string) session.RunListener { return a.newProgressReporter(p, lines) })
	}
	if stopped, isCheck := errors.AsType[*rollout.CheckError](err); isCheck { // the new version is not at fault, so nothing is rolled back
		a.hasChangedClusters = a.hasChangedClusters || !stopped.Unchanged
		return err
	}
	a.hasChangedClusters = a.hasChangedClusters || !p.plan.Empty()
	if err = cmp.Or(a.applyOnFailurePolicy(ctx, p.clusters, p.plan, err), session.DeferredStepsError(p.plan)); hasFinished(err) {
		fmt.Fprint(a.err, connectionHints(p.clusters.Topology, p.clusters.Profile, p.clusters.Desired, p.plan))
	}
	return err
}

// showAndRecordPlan shows the plan, and adds it to the report with the initial health of the deployment.
func (a *app) showAndRecordPlan(c changeRequest, p preparedPlan) error {
	a.reports.RecordPlan(p.plan, rollout.InitialHealth(p.clusters.PlanInput(p.observed), p.plan))
	if c.showPlan != nil {
		return c.showPlan(p.plan)
	}
	return a.showPlan(p.plan)
}

// checkPlanRunnable refuses a plan that would fail partway. In a dry run, missing permissions are only noted.
func (a *app) checkPlanRunnable(ctx context.Context, c changeRequest, p preparedPlan) error {
	checkPermissions := a.session.RequirePermissions
	if c.dryRun {
		checkPermissions = a.session.WarnMissingPermissions
	}
	if err := cmp.Or(checkPermissions(ctx, p.clusters, p.observed, p.plan), session.CheckPlanRunnable(p.plan)); err != nil {
		if c.checksRefusedPlan && exitCode(err) == ExitUnsafe {
			if other := c.extraCheck(ctx, p); other != nil && exitCode(other) == ExitUnsafe {
				fmt.Fprintln(a.err, other)
			}
		}
		if c.fileStatus != "" {
			return fmt.Errorf("%w\n(%s)", err, c.fileStatus)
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
	if c.extraCheck != nil {
		return c.extraCheck(ctx, p)
	}
	return nil
}

// checkPermissionsEarly lets a buildPlan function fail before a long wait. checkPlanRunnable still checks the plan that runs.
func (a *app) checkPermissionsEarly(ctx context.Context, p preparedPlan) error {
	err := a.session.RequirePermissions(ctx, p.clusters, p.observed, p.plan)
	if err != nil {
		a.reports.RecordPlan(p.plan, nil)
	}
	return err
}

// promptForApproval prompts before a plan runs: for each excluded region, for each cluster under scale-in protection, and for the plan
// itself.
func (a *app) promptForApproval(ctx context.Context, c changeRequest, plan *planner.Plan) error {
	for _, region := range plan.ExcludedRegions {
		view.WriteWrappedLines(a.err, a.stderrStyle(), fmt.Sprintf("Region %s will be excluded from the deployment lock. Another "+
			"quorate process "+
			"that can reach only %s could change the database in that region at the same time.", region, region))
		if err := a.confirmAnswer(ctx, fmt.Sprintf("To continue without region %s, type its name: ", region), region); err != nil {
			return err
		}
	}
	if err := confirmRemoval(ctx, a, plan.Removal); err != nil {
		return err
	}
	if err := a.confirmUnfenced(ctx, plan.Recovery); err != nil {
		return err
	}
	fmt.Fprintln(a.err)
	view.WriteRunEstimate(a.err, a.stderrStyle(), plan) // the plan starts with it, which may be off the screen
	if plan.ReplacesExistingData() {
		c.prompt, c.confirmByName = "This replaces the data of the database. To confirm, type the deployment name: ", true
	}
	wanted := "yes"
	if c.confirmByName {
		wanted = plan.Deployment
	}
	return a.confirmAnswer(ctx, cmp.Or(c.prompt, "Apply this plan? Only 'yes' is accepted: "), wanted)
}

// confirmRemoval prompts for the name of each protected cluster that the command line does not name.
func confirmRemoval(ctx context.Context, a *app, removal *planner.Removal) error {
	if removal == nil || len(removal.Unconfirmed) == 0 {
		return nil
	}
	view.WriteWrappedLines(a.err, a.stderrStyle(), "Scale-in protection is enabled. This plan permanently removes "+removal.String()+".")
	for _, cluster := range removal.Unconfirmed {
		err := a.confirmAnswer(ctx, fmt.Sprintf("To allow the removal in cluster %s, type its name: ", cluster), cluster)
		if errors.Is(err, errNotApproved) {
			return failure.WithHint(err, "if the removal is intended, re-run the command and type \""+cluster+"\" at the prompt. To allow "+
				"the removal without a prompt, pass --allow-removal "+cluster)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// showPlan prints the plan before it runs. With JSON output, the plan is the first line.
func (a *app) showPlan(plan *planner.Plan) error {
	if a.wantsJSON() {
		return view.WritePlanJSONLine(a.out, plan)
	}
	view.WritePlan(a.out, a.stdoutStyle(), plan)
	return nil
}

// newProgressReporter prints the given lines, and returns the receiver that displays the run's events and records them in the report.
func (a *app) newProgressReporter(p preparedPlan, lines string) session.RunListener {
	view.WriteWrappedLines(a.err, a.stderrStyle(), lines)
	a.saveInterimReport() // if the process is killed, the report still has the plan
	return recordingReporter{a.reports.Recorder, view.NewProgressPrinter(view.OutputOptions{
		Out: a.out, Err: a.err, JSON: a.wantsJSON(), Style: a.stderrStyle(), Screen: a.progressScreen(), Now: a.now,
		Rollback: p.clusters.RollbackFrom != "",
	}, p.plan)}
}
