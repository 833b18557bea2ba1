package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety"
)

// stalePlanError reports that the inputs of a saved plan have changed since it was saved.
type stalePlanError struct {
	file  string
	drift []planner.Drift
}

func (e stalePlanError) Error() string {
	return view.DescribeStalePlan(e.file, e.drift)
}

// checkOverrides checks that the command line repeats the override flags of a saved plan, and copies the plan's values into the session.
// It accepts and ignores --reapply if the plan was saved without it.
func (a *app) checkOverrides(file string, saved planner.Baseline) error {
	if len(a.planOptions.ExcludedRegions) > 0 {
		return failure.WithHint(failure.InvalidInput(errors.New("--exclude-region cannot be used with a saved plan. To apply a saved "+
			"plan, "+
			"every region must take part in the deployment lock")),
			"run `quorate apply --exclude-region REGION` without a plan file")
	}
	if err := a.validatePlanOptions(false); err != nil {
		return err
	}
	given := &a.session.PlanOptions
	passed := planner.Baseline{
		ForceManagers: given.ForceManagers, Reapply: given.Reapply && saved.Reapply, NewCA: given.NewCA, ExpectNodes: given.ExpectNodes,
		Rebuilt: given.Rebuilt, DiscardVolume: given.DiscardVolume, KeepPVCNames: given.KeepPVCNames, NewVolumesOnly: given.NewVolumesOnly,
		RestartToExpand: given.RestartToExpand, GitOpsSuspended: given.GitOpsSuspended, SkipDataVolumeChecks: given.SkipDataVolumeChecks,
		CleanUp: given.CleanUp, DropTombstones: given.DropTombstones, AllowVotingChange: given.AllowVotingChange,
	}.OverrideFlags()
	all := saved.OverrideFlags()
	saved.AllowRemoval = nil // the planner checks that flag, because an approved removal resumes without it
	required := saved.OverrideFlags()
	isIn := func(list []string) func(string) bool {
		return func(flag string) bool { return slices.Contains(list, flag) }
	}
	if extra := slices.DeleteFunc(slices.Clone(passed), isIn(required)); len(extra) > 0 {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot use %s with plan %s: the plan was saved with different flags",
			strings.Join(extra,
				" "), file)), "pass only the flags that the plan was saved with. To use the new flags, save a new plan: "+
			a.savePlanHint(file, passed...))
	}
	if missing := slices.DeleteFunc(slices.Clone(required), isIn(passed)); len(missing) > 0 {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("plan %s was saved with %s, so the apply command needs the same flags "+
			"(nothing "+
			"was changed). Override flags must be repeated at apply time, so that a tampered plan file cannot set them", file,
			strings.Join(missing, " "))),
			"to confirm the overrides, run: "+strings.Replace(a.applySavedPlanHint(file, all), "quorate apply", a.session.Command, 1))
	}
	given.Reapply, given.Rebuilt = saved.Reapply, saved.Rebuilt
	return nil
}

// applySavedPlanHint returns the command line that applies a saved plan with the current topology file.
func (a *app) applySavedPlanHint(file string, overrides []string) string {
	words := append([]string{"quorate apply", file}, overrides...)
	if a.planOptions.ExpectsSync {
		words = append(words, "--wait-for-sync")
	}
	return strings.Join(words, " ")
}

// applySavedPlan runs a saved plan, or resumes an interrupted run of it. It does not prompt, because the plan was reviewed when it was
// saved.
func (a applyCmd) applySavedPlan(ctx context.Context, file string, dryRun, skipPreflight bool) error {
	saved, err := readSavedPlan(file)
	if err != nil {
		return failure.WithHint(err, a.unreadablePlanHint(file, err))
	}
	if err := a.checkOverrides(file, saved.Baseline); err != nil {
		return err
	}
	checkClusters := a.preflightCheck(skipPreflight)
	err = a.planAndRun(ctx, changeRequest{
		approvalOptions: approvalOptions{autoApprove: true, dryRun: dryRun},
		buildPlan:       func(ctx context.Context) (preparedPlan, error) { return a.resumeSavedPlan(ctx, file, saved, dryRun) },
		extraCheck: func(ctx context.Context, p preparedPlan) error {
			err := checkClusters(ctx, p)
			if done := saved.CountCompletedSteps(p.plan); err == nil && done > 0 {
				fmt.Fprintf(a.err, "resuming saved plan %s: %d of %d steps are already complete\n", file, done, len(saved.Steps))
			}
			return err
		},
	})
	if stopped, isCheck := errors.AsType[*rollout.CheckError](err); isCheck && exitCode(err) == ExitUnsafe &&
		stopped.Refusals[0].Code == planner.CodePlanChanged {
		return a.reportStalePlan(file, []planner.Drift{{Code: "disruption", Message: stopped.Refusals[0].Message}})
	}
	return a.addSavedPlanHint(file, err)
}

// resumeSavedPlan returns the remaining steps of a saved plan, or an error if the plan is stale.
func (a applyCmd) resumeSavedPlan(ctx context.Context, file string, saved *planner.SavedPlan, dryRun bool) (preparedPlan, error) {
	w, err := a.connectForSavedPlan(ctx, file, saved)
	if err != nil {
		return preparedPlan{}, err
	}
	w.AllowPrograms = !dryRun
	session.IncludeRemovedClusters(w)
	observed, err := a.session.ObserveUntilSettled(ctx, w)
	if err != nil {
		return preparedPlan{}, err
	}
	approval := approvalOptions{autoApprove: true, dryRun: dryRun}
	w, observed, err = a.waitForSync(ctx, w, observed, approval, func(in planner.Input) *planner.Plan {
		plan, _ := planner.ReplanSaved(saved, in) // the sync may resolve the drift
		return plan
	})
	if err != nil {
		return preparedPlan{}, err
	}
	if target := safety.FindInterruptedRollback(w.PlanInput(observed)); target != nil {
		return a.resumeRollback(ctx, w, *target, approval)
	}
	var drift []planner.Drift
	plan := w.BuildPlan(ctx, observed, func(in planner.Input) (plan *planner.Plan) {
		plan, drift = planner.ReplanSaved(saved, in)
		return plan
	})
	if len(drift) > 0 {
		return preparedPlan{}, a.reportStalePlan(file, drift)
	}
	w.CanContinueWithout, w.RequiresRerun = a.savedPlanProgressCheck(w, saved), true
	return preparedPlan{w, observed, plan}, nil
}

// addSavedPlanHint extends the hint for a failed run: a changed topology needs a new plan.
func (a *app) addSavedPlanHint(file string, err error) error {
	if !hasErrorType[*rollout.StoppedError](err) || exitCode(err) != ExitError {
		return err // re-running the command is enough; the topology is not the cause
	}
	return failure.WithHint(err, nextStepHint(err)+". If you change the topology, save a new plan first: "+a.savePlanHint(file))
}

// connectForSavedPlan runs all offline checks of a saved plan, and returns the clients for its clusters.
func (a applyCmd) connectForSavedPlan(ctx context.Context, file string, saved *planner.SavedPlan) (*session.Clusters, error) {
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return nil, err
	}
	if name := w.Topology.Metadata.Name; saved.Deployment != name {
		return nil, failure.InvalidInput(fmt.Errorf("%s is a plan for deployment \"%s\", but %s describes deployment \"%s\". Select the "+
			"matching topology file with -f", file, saved.Deployment, w.File, name))
	}
	if err := w.UseValuesOf(saved); err != nil {
		return nil, err
	}
	if drift := saved.OfflineDrift(w.PlanInput(nil)); len(drift) > 0 {
		return nil, a.reportStalePlan(file, drift)
	}
	if w.EndpointsErr != nil {
		return nil, failure.InvalidInput(w.EndpointsErr)
	}
	if len(saved.Refusals) > 0 {
		return nil, a.reportRefusedSavedPlan(file, saved.Plan)
	}
	return w, nil
}

// reportRefusedSavedPlan shows a plan that already had refusals when it was saved.
func (a *app) reportRefusedSavedPlan(file string, plan *planner.Plan) error {
	a.reports.RecordPlan(plan, nil)
	if err := a.showPlan(plan); err != nil {
		return err
	}
	return failure.WithHint(session.CheckPlanRunnable(plan), "resolve the refusals listed above, then save a new plan: "+
		a.savePlanHint(file))
}

// reportStalePlan returns the error for a stale plan. With JSON output, it also prints the differences as one line.
func (a *app) reportStalePlan(file string, drift []planner.Drift) error {
	if a.wantsJSON() {
		if err := view.WriteStalePlanJSONLine(a.out, file, drift); err != nil {
			return err
		}
	}
	return failure.WithHint(stalePlanError{file, drift}, "save and review a new plan: "+a.savePlanHint(file))
}

// unreadablePlanHint returns the next step for a file that cannot be read as a saved plan.
func (a applyCmd) unreadablePlanHint(file string, err error) string {
	missing := errors.Is(err, fs.ErrNotExist)
	switch {
	case missing && !slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(file)):
		return "save the plan first: " + a.savePlanHint(file)
	case missing, errors.Is(err, errNotRegularFile), errors.Is(err, planner.ErrNotSaved):
		return "specify a plan saved by `quorate plan -o FILE`, or a topology file (`kind: Topology`)"
	}
	return "save a new plan: " + a.savePlanHint(file)
}

// savePlanHint returns the command line that saves a new plan for the current topology file.
func (a *app) savePlanHint(file string, flags ...string) string {
	return strings.Join(append([]string{"quorate plan"}, append(flags, "-o", file)...), " ")
}
