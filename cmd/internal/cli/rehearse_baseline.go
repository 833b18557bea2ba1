package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/planner/rollout"
)

// distinctFailures drops failures that affect the same replicas as a larger one: the only zone of a region, and the node of a zone's only
// replica.
func distinctFailures(losses []fleet.Failure) []fleet.Failure {
	seen := map[string]bool{}
	return slices.DeleteFunc(losses, func(l fleet.Failure) bool {
		key := fmt.Sprint(l.Part == fleet.DomainReplica, l.Replicas, l.Clusters)
		known := seen[key]
		seen[key] = true
		return known
	})
}

// baselineTimeline is the timing of a plan when no failure is injected.
type baselineTimeline struct {
	duration   time.Duration
	stepStarts map[string]time.Time // by step ID
}

func simulateBaseline(ctx context.Context, s rehearsalScenario) (baselineTimeline, error) {
	c := baselineTimeline{stepStarts: map[string]time.Time{}}
	sim, in, plan, err := s.newSimulation(ctx)
	if err != nil || plan.Empty() {
		return c, err
	}
	began := sim.Now()
	err = sim.Run(ctx, in, plan, "rehearsal", func(e rollout.Event) {
		if e.Type == rollout.EventStepStart || e.Type == rollout.EventStepSkip {
			c.stepStarts[e.Step] = e.Time
		}
	})
	c.duration = sim.Now().Sub(began)
	if ctx.Err() != nil {
		return c, simulationAbortedError(ctx)
	}
	return c, errors.Join(err, invariantViolationError(sim))
}

// minStepDuration is shorter than any restart.
const minStepDuration = time.Second

// failureScenariosPerStep returns one trial of a failure for each step, or a single trial if the plan is empty. It skips non-disruptive
// steps shorter than minStepDuration, which are equivalent to the next step.
func (c baselineTimeline) failureScenariosPerStep(plan *planner.Plan, trial fleet.FailureScenario) []fleet.FailureScenario {
	if plan.Empty() {
		return []fleet.FailureScenario{trial}
	}
	var out []fleet.FailureScenario
	for i, step := range plan.Steps {
		last := i == len(plan.Steps)-1
		if !last && !step.Disruptive() && c.stepStarts[plan.Steps[i+1].ID].Sub(c.stepStarts[step.ID]).Abs() < minStepDuration {
			continue
		}
		trial.Step = step.ID
		out = append(out, trial)
	}
	return out
}
