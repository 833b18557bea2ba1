package cli

import (
	"context"
	"errors"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
)

// haveSameEffect reports whether one simulation covers both failures, such as a region and its only zone, or a zone and its only node.
func haveSameEffect(a, b simulator.Failure) bool {
	return (a.Part == simulator.DomainReplica) == (b.Part == simulator.DomainReplica) &&
		(a.Part == simulator.DomainRunner) == (b.Part == simulator.DomainRunner) &&
		slices.Equal(a.Replicas, b.Replicas) && slices.Equal(a.Clusters, b.Clusters)
}

// simulateBaseline runs the plan without a failure.
func simulateBaseline(ctx context.Context, s rehearsalScenario) (simulator.RunTrace, error) {
	sim, in, plan, err := s.newSimulation(ctx)
	if err != nil || plan.Empty() {
		return simulator.RunTrace{}, err
	}
	baseline, err := sim.TraceRun(ctx, in, plan, func(rollout.Event) {})
	if ctx.Err() != nil {
		return baseline, simulationAbortedError(ctx)
	}
	return baseline, errors.Join(err, invariantViolationError(sim))
}

// failureTimings returns the trials that find the worst case of a failure: those of trial.Step if it is set, and otherwise those of all
// steps. It then skips a brief step that changes no member, which is equivalent to the start of the next step.
func failureTimings(baseline simulator.RunTrace, plan *planner.Plan, trial simulator.FailureScenario) []simulator.FailureScenario {
	if plan.Empty() {
		return []simulator.FailureScenario{trial}
	}
	var out []simulator.FailureScenario
	for i, step := range plan.Steps {
		offsets := baseline.Offsets[step.ID]
		if step.ID != trial.Step && (trial.Step != "" || len(offsets) == 1 && i < len(plan.Steps)-1) {
			continue
		}
		for _, offset := range offsets {
			out = append(out, trial)
			out[len(out)-1].Step, out[len(out)-1].Offset = step.ID, offset
		}
	}
	return out
}
