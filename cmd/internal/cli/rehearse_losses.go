package cli

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/planner/rollout"
)

// lose implements --lose and --every-loss.
func (a rehearseCmd) lose(ctx context.Context, s scene, plan *planner.Plan, o rehearseOptions) error {
	if o.everyLoss {
		return a.everyLoss(ctx, s, plan, o)
	}
	usual, err := usualCourse(ctx, s)
	if err != nil {
		return err
	}
	trial := fleet.Trial{Away: o.away, Usual: usual.took, Replaces: s.replace}
	name, step, atStep := strings.Cut(o.lose, "@")
	loss, err := fleet.LossNamed(s.losable(), name)
	if err == nil && atStep {
		trial.Step, err = stepNamed(plan, step)
	}
	if err != nil {
		return failure.Invalid(fmt.Errorf("--lose %s: %w", o.lose, err))
	}
	trial.Loss = loss
	if !atStep && !plan.Empty() {
		worst, err := worstOf(ctx, s, usual.moments(plan, trial))
		if err != nil {
			return err
		}
		trial.Step = worst[0].Step
	}
	return a.loseOnce(ctx, s, trial, o)
}

// loseOnce simulates one failure and prints its events.
func (a rehearseCmd) loseOnce(ctx context.Context, s scene, trial fleet.Trial, o rehearseOptions) error {
	model, in, plan, err := s.start(ctx)
	if err != nil {
		return err
	}
	narrator := view.NewLoss(a.narrator(model, plan, o))
	outcome, err := model.Lose(ctx, in, plan, trial, narrator.Event)
	if ctx.Err() != nil {
		return notEnded(ctx)
	}
	if err != nil {
		return errors.Join(err, faults(model))
	}
	narrator.End(plan, outcome)
	return errors.Join(stuck(outcome), faults(model))
}

// everyLoss simulates each failure at each step.
func (a rehearseCmd) everyLoss(ctx context.Context, s scene, plan *planner.Plan, o rehearseOptions) error {
	usual, err := usualCourse(ctx, s)
	if err != nil {
		return err
	}
	var trials []fleet.Trial
	for _, loss := range different(fleet.Losses(s.losable())) {
		trials = append(trials, usual.moments(plan, fleet.Trial{Loss: loss, Away: o.away, Usual: usual.took, Replaces: s.replace})...)
	}
	outcomes, err := worstOf(ctx, s, trials)
	if err != nil {
		return err
	}
	slices.SortStableFunc(outcomes, fleet.Outcome.Worse)
	terms := view.Terms{Out: a.out, JSON: a.json(), Style: a.style()}
	view.Losses(terms, plan, outcomes, len(trials))
	return stuck(outcomes...)
}

// worstOf runs the trials in parallel, and returns the worst outcome of each failure. Trials of the same failure must be adjacent.
func worstOf(ctx context.Context, s scene, trials []fleet.Trial) ([]fleet.Outcome, error) {
	outcomes := make([]fleet.Outcome, len(trials))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i, trial := range trials {
		group.Go(func() (err error) {
			outcomes[i], err = try(ctx, s, trial)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	var worst []fleet.Outcome
	for _, o := range outcomes {
		last := len(worst) - 1
		switch {
		case last < 0 || worst[last].Loss.String() != o.Loss.String():
			worst = append(worst, o)
		case o.Worse(worst[last]) < 0:
			worst[last] = o
		}
	}
	return worst, nil
}

// try runs one trial without printing anything.
func try(ctx context.Context, s scene, trial fleet.Trial) (fleet.Outcome, error) {
	model, in, plan, err := s.start(ctx)
	if err != nil {
		return fleet.Outcome{}, err
	}
	outcome, err := model.Lose(ctx, in, plan, trial, func(rollout.Event) {})
	switch {
	case ctx.Err() != nil:
		return outcome, notEnded(ctx)
	case err != nil:
		return outcome, err
	}
	if err := faults(model); err != nil {
		return outcome, fmt.Errorf("--lose %s@%s: %w", trial.Loss, trial.Step, err)
	}
	return outcome, nil
}

// stuck returns the error for failures after which re-running the command did not finish the rollout.
func stuck(outcomes ...fleet.Outcome) error {
	var errs []error
	for _, o := range outcomes {
		if o.Stuck != "" {
			errs = append(errs, fmt.Errorf("after the simulated failure of %s had ended, the rollout could not resume: %s",
				o.Loss.Title(), o.Stuck))
		}
	}
	return errors.Join(errs...)
}

// stepNamed finds a step by its ID or by its number in the plan.
func stepNamed(plan *planner.Plan, name string) (string, error) {
	if n, err := strconv.Atoi(name); err == nil && n >= 1 && n <= len(plan.Steps) {
		return plan.Steps[n-1].ID, nil
	}
	if slices.ContainsFunc(plan.Steps, func(s planner.Step) bool { return s.ID == name }) {
		return name, nil
	}
	if len(plan.Steps) == 0 {
		return "", errors.New("the plan has no steps at which to inject the failure. Remove \"@" + name + "\" from --lose")
	}
	return "", fmt.Errorf("step %q not found in the plan. Specify a step number from 1 to %d, or a step ID from `quorate rehearse "+
		"--output json`", name, len(plan.Steps))
}
