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
)

// stalePlan reports that the inputs of a saved plan have changed since it was saved.
type stalePlan struct {
	file  string
	moved []planner.Moved
}

func (e stalePlan) Error() string {
	return view.Stale(e.file, e.moved)
}

// checkOverrides checks that the command line repeats the override flags of a saved plan, and copies the plan's values into the session.
// It accepts and ignores --reapply if the plan was saved without it.
func (a applyCmd) checkOverrides(file string, saved planner.Basis) error {
	if len(a.wishes.Without) > 0 {
		return failure.Advise(failure.Invalid(errors.New("--exclude-region cannot be used with a saved plan. To apply a saved plan, "+
			"every region must take part in the deployment lock")),
			"run `quorate apply --exclude-region REGION` without a plan file")
	}
	if err := a.checkWishes(false); err != nil {
		return err
	}
	given := &a.session.Given
	said := overrideFlags(planner.Basis{
		ForceManagers: given.ForceManagers, Again: given.Again && saved.Again, NewCA: given.NewCA, ExpectNodes: given.ExpectNodes,
		Rebuilt: given.Rebuilt, LoseDisk: given.LoseDisk, LeaveClaims: given.LeaveClaims, NewDisks: given.NewDisks,
		RestartToGrow: given.RestartToGrow, GitOpsSuspended: given.GitOpsSuspended, SkipDataVolumeChecks: given.SkipDataVolumeChecks,
	})
	all := overrideFlags(saved)
	saved.AllowRemoval = nil // the planner checks that flag, because an approved removal resumes without it
	wanted := overrideFlags(saved)
	isIn := func(list []string) func(string) bool {
		return func(flag string) bool { return slices.Contains(list, flag) }
	}
	if other := slices.DeleteFunc(slices.Clone(said), isIn(wanted)); len(other) > 0 {
		return failure.Advise(failure.Invalid(fmt.Errorf("cannot use %s with plan %s: the plan was saved with different flags",
			strings.Join(other,
				" "), file)), "pass only the flags that the plan was saved with. To use the new flags, save a new plan: "+
			a.planAgain(file, said...))
	}
	if unsaid := slices.DeleteFunc(slices.Clone(wanted), isIn(said)); len(unsaid) > 0 {
		return failure.Advise(failure.Invalid(fmt.Errorf("plan %s was saved with %s, so the apply command needs the same flags (nothing "+
			"was changed). Override flags must be repeated at apply time, so that a tampered plan file cannot set them", file,
			strings.Join(unsaid, " "))),
			"to confirm the overrides, run: "+a.applyFile(file, all))
	}
	given.Again, given.Rebuilt = saved.Again, saved.Rebuilt
	return nil
}

// applyFile returns the command line that applies a saved plan with the current topology file.
func (a *app) applyFile(file string, overrides []string) string {
	return strings.Join(append([]string{"quorate apply" + a.topologyFlag(), file}, overrides...), " ")
}

// applySaved runs a saved plan, or resumes an interrupted run of it. It does not prompt, because the plan was reviewed when it was saved.
func (a applyCmd) applySaved(ctx context.Context, file string, dry, unchecked bool) error {
	saved, err := readPlan(file)
	if err != nil {
		return failure.Advise(err, a.nextForPlan(file, err))
	}
	if err := a.checkOverrides(file, saved.Basis); err != nil {
		return err
	}
	fits := a.clustersFit(unchecked)
	err = a.change(ctx, change{
		consent: consent{approved: true, dryRun: dry},
		plan:    func(ctx context.Context) (planned, error) { return a.continueSaved(ctx, file, saved, dry) },
		check: func(ctx context.Context, p planned) error {
			err := fits(ctx, p)
			if done := saved.Done(p.plan); err == nil && done > 0 {
				fmt.Fprintf(a.err, "resuming saved plan %s: %d of %d steps are already complete\n", file, done, len(saved.Steps))
			}
			return err
		},
	})
	return a.afterSavedRun(file, err)
}

// continueSaved returns the remaining steps of a saved plan, or an error if the plan is stale.
func (a applyCmd) continueSaved(ctx context.Context, file string, saved *planner.Saved, dry bool) (planned, error) {
	w, err := a.savedDeployment(ctx, file, saved)
	if err != nil {
		return planned{}, err
	}
	w.RunsPrograms = !dry
	session.SeeLeavers(w)
	observed, err := a.session.Settled(ctx, w)
	if err != nil {
		return planned{}, err
	}
	if way := a.session.CutOff(w, observed); way != nil {
		return a.goOnBack(ctx, w, *way, consent{approved: true, dryRun: dry})
	}
	plan, moved := planner.Continue(saved, w.Input(observed))
	if len(moved) > 0 {
		return planned{}, a.stale(file, moved)
	}
	w.GoesOn, w.ByHand = a.savedGoesOn(w, saved), true
	return planned{w, observed, plan}, nil
}

// afterSavedRun extends the hint for a failed run: a changed topology needs a new plan.
func (a *app) afterSavedRun(file string, err error) error {
	if !is[*rollout.Stopped](err) || exitCode(err) != ExitError {
		return err // re-running the command is enough; the topology is not the cause
	}
	return failure.Advise(err, nextStep(err)+". If you change the topology, save a new plan first: "+a.planAgain(file))
}

// savedDeployment runs all offline checks of a saved plan, and returns the clients for its clusters.
func (a applyCmd) savedDeployment(ctx context.Context, file string, saved *planner.Saved) (*session.Clusters, error) {
	w, err := a.session.Open(ctx)
	if err != nil {
		return nil, err
	}
	if name := w.Topology.Metadata.Name; saved.Deployment != name {
		return nil, failure.Invalid(fmt.Errorf("%s is a plan for deployment \"%s\", but %s describes deployment \"%s\". Select the "+
			"matching topology file with -f", file, saved.Deployment, w.File, name))
	}
	if moved := saved.MovedOffline(w.Input(nil)); len(moved) > 0 {
		return nil, a.stale(file, moved)
	}
	if w.NoEndpoints != nil {
		return nil, failure.Invalid(w.NoEndpoints)
	}
	if len(saved.Refusals) > 0 {
		return nil, a.refusedWhenSaved(file, saved.Plan)
	}
	return w, nil
}

// refusedWhenSaved shows a plan that already had refusals when it was saved.
func (a *app) refusedWhenSaved(file string, plan *planner.Plan) error {
	a.reports.Plan(plan, nil)
	if err := a.announce(plan); err != nil {
		return err
	}
	return failure.Advise(session.Runnable(plan), "resolve the refusals listed above, then save a new plan: "+a.planAgain(file))
}

// stale returns the error for a stale plan. With JSON output, it also prints the differences as one line.
func (a *app) stale(file string, moved []planner.Moved) error {
	if a.json() {
		if err := view.StaleLine(a.out, file, moved); err != nil {
			return err
		}
	}
	return failure.Advise(stalePlan{file, moved}, "save and review a new plan: "+a.planAgain(file))
}

// nextForPlan returns the next step for a file that cannot be read as a saved plan.
func (a applyCmd) nextForPlan(file string, err error) string {
	missing := errors.Is(err, fs.ErrNotExist)
	switch {
	case missing && !slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(file)):
		return "save the plan first: " + a.planAgain(file)
	case missing, errors.Is(err, errNotRegular), errors.Is(err, planner.ErrNotSaved):
		return "specify a plan saved by `quorate plan -o FILE`, or a topology file (`kind: Topology`)"
	}
	return "save a new plan: " + a.planAgain(file)
}

// planAgain returns the command line that saves a new plan for the current topology file.
func (a *app) planAgain(file string, flags ...string) string {
	return strings.Join(append([]string{"quorate plan" + a.topologyFlag()}, append(flags, "-o", file)...), " ")
}

// topologyFlag returns " -f FILE", or "" for the default topology file.
func (a *app) topologyFlag() string {
	if topology := a.settings.GetString("file"); topology != defaultTopology {
		return " -f " + topology
	}
	return ""
}
