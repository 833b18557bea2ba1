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
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
)

// rehearseFailures implements --lose and --every-loss.
func (a rehearseCmd) rehearseFailures(ctx context.Context, s rehearsalScenario, plan *planner.Plan, o rehearseOptions) error {
	if o.everyLoss {
		return a.rehearseEveryFailure(ctx, s, plan, o)
	}
	baseline, err := simulateBaseline(ctx, s)
	if err != nil {
		return err
	}
	trial := simulator.FailureScenario{Away: o.outageDuration, Usual: baseline.Took, Replaces: s.replace}
	name, step, atStep := strings.Cut(o.lose, "@")
	loss, err := simulator.ParseFailure(s.topologyWithAllReplicas(), name)
	if err == nil && atStep {
		trial.Step, err = resolveStepID(plan, step)
	}
	if err != nil {
		return failure.InvalidInput(fmt.Errorf("--lose %s: %w", o.lose, err))
	}
	trial.Loss = loss
	trials := failureTimings(baseline, plan, trial)
	if trial = trials[0]; len(trials) > 1 {
		outcomes, err := simulateFailures(ctx, s, trials)
		if err != nil {
			return err
		}
		trial = trials[slices.Index(lists.Map(outcomes, worstOf(outcomes).CompareSeverity), 0)]
	}
	return a.rehearseOneFailure(ctx, s, trial, o)
}

// rehearseOneFailure simulates one failure and prints its events.
func (a rehearseCmd) rehearseOneFailure(ctx context.Context, s rehearsalScenario, trial simulator.FailureScenario,
	o rehearseOptions,
) error {
	sim, in, plan, err := s.newSimulation(ctx)
	if err != nil {
		return err
	}
	if s.saved == nil { // a saved plan is shared, and already has them
		plan.Notes = append(plan.Notes, s.assumptions()...)
	}
	printer := view.NewFailureRehearsalPrinter(view.NewRehearsalPrinter(a.rehearsalOutput(sim), plan, o.restartTime))
	outcome, err := sim.RunWithFailure(ctx, in, plan, trial, printer.Event)
	if ctx.Err() != nil {
		return simulationAbortedError(ctx)
	}
	if err != nil {
		return errors.Join(err, invariantViolationError(sim))
	}
	printer.WriteOutcome(plan, outcome)
	return errors.Join(stuckRolloutError(outcome), invariantViolationError(sim))
}

// rehearseEveryFailure simulates each failure at each step.
func (a rehearseCmd) rehearseEveryFailure(ctx context.Context, s rehearsalScenario, plan *planner.Plan, o rehearseOptions) error {
	baseline, err := simulateBaseline(ctx, s)
	if err != nil {
		return err
	}
	losses := simulator.PossibleFailures(s.topologyWithAllReplicas())
	var trials []simulator.FailureScenario
	for i, loss := range losses {
		if !slices.ContainsFunc(losses[:i], func(larger simulator.Failure) bool { return haveSameEffect(larger, loss) }) {
			trials = append(trials, failureTimings(baseline, plan, simulator.FailureScenario{
				Loss: loss, Away: o.outageDuration, Usual: baseline.Took, Replaces: s.replace,
			})...)
		}
	}
	all, err := simulateFailures(ctx, s, trials)
	if err != nil {
		return err
	}
	outcomes := lists.Map(losses, func(loss simulator.Failure) simulator.ScenarioOutcome {
		worst := worstOf(lists.Filter(all, func(o simulator.ScenarioOutcome) bool { return haveSameEffect(o.Loss, loss) }))
		worst.Loss = loss
		return worst
	})
	slices.SortStableFunc(outcomes, simulator.ScenarioOutcome.CompareSeverity)
	terms := view.OutputOptions{Out: a.out, JSON: a.wantsJSON(), Style: a.stdoutStyle()}
	view.WriteSimulationAssumptions(terms, s.assumptions())
	view.WriteFailureScenarios(terms, plan, outcomes, len(trials))
	return stuckRolloutError(outcomes...)
}

// simulateFailures runs the trials in parallel.
func simulateFailures(ctx context.Context, s rehearsalScenario, trials []simulator.FailureScenario) ([]simulator.ScenarioOutcome, error) {
	outcomes := make([]simulator.ScenarioOutcome, len(trials))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i, trial := range trials {
		group.Go(func() (err error) {
			outcomes[i], err = simulateFailure(ctx, s, trial)
			return err
		})
	}
	return outcomes, group.Wait()
}

// worstOf returns the first of the most severe outcomes.
func worstOf(outcomes []simulator.ScenarioOutcome) simulator.ScenarioOutcome {
	return slices.MinFunc(outcomes, simulator.ScenarioOutcome.CompareSeverity)
}

// simulateFailure runs one trial without printing anything.
func simulateFailure(ctx context.Context, s rehearsalScenario, trial simulator.FailureScenario) (simulator.ScenarioOutcome, error) {
	sim, in, plan, err := s.newSimulation(ctx)
	if err != nil {
		return simulator.ScenarioOutcome{}, err
	}
	outcome, err := sim.RunWithFailure(ctx, in, plan, trial, func(rollout.Event) {})
	switch {
	case ctx.Err() != nil:
		return outcome, simulationAbortedError(ctx)
	case err != nil:
		return outcome, err
	}
	if err := invariantViolationError(sim); err != nil {
		return outcome, fmt.Errorf("--lose %s@%s: %w", trial.Loss, trial.Step, err)
	}
	return outcome, nil
}

// stuckRolloutError returns the error for failures after which re-running the command did not finish the rollout.
func stuckRolloutError(outcomes ...simulator.ScenarioOutcome) error {
	var errs []error
	for _, o := range outcomes {
		if o.Stuck != "" {
			errs = append(errs, fmt.Errorf("after the simulated failure of %s had ended, the rollout could not resume: %s",
				o.Loss.Title(), o.Stuck))
		}
	}
	return errors.Join(errs...)
}

// resolveStepID finds a step by its ID or by its number in the plan.
func resolveStepID(plan *planner.Plan, name string) (string, error) {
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
