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

// different drops failures that affect the same replicas as a larger one: the only zone of a region, and the node of a zone's only
// replica.
func different(losses []fleet.Loss) []fleet.Loss {
	seen := map[string]bool{}
	return slices.DeleteFunc(losses, func(l fleet.Loss) bool {
		key := fmt.Sprint(l.Part == fleet.PartReplica, l.Replicas, l.Clusters)
		known := seen[key]
		seen[key] = true
		return known
	})
}

// course is the timing of a plan when no failure is injected.
type course struct {
	took   time.Duration
	begins map[string]time.Time // by step ID
}

func usualCourse(ctx context.Context, s scene) (course, error) {
	c := course{begins: map[string]time.Time{}}
	model, in, plan, err := s.start(ctx)
	if err != nil || plan.Empty() {
		return c, err
	}
	began := model.Now()
	err = model.Run(ctx, in, plan, "rehearsal", func(e rollout.Event) {
		if e.Type == rollout.EventStepStart || e.Type == rollout.EventStepSkip {
			c.begins[e.Step] = e.Time
		}
	})
	c.took = model.Now().Sub(began)
	if ctx.Err() != nil {
		return c, notEnded(ctx)
	}
	return c, errors.Join(err, faults(model))
}

// sameMoment is shorter than any restart.
const sameMoment = time.Second

// moments returns one trial of a failure for each step, or a single trial if the plan is empty. It skips non-disruptive steps shorter
// than minStepDuration, which are equivalent to the next step.
func (c course) moments(plan *planner.Plan, trial fleet.Trial) []fleet.Trial {
	if plan.Empty() {
		return []fleet.Trial{trial}
	}
	var out []fleet.Trial
	for i, step := range plan.Steps {
		last := i == len(plan.Steps)-1
		if !last && !step.Disruptive() && c.begins[plan.Steps[i+1].ID].Sub(c.begins[step.ID]).Abs() < sameMoment {
			continue
		}
		trial.Step = step.ID
		out = append(out, trial)
	}
	return out
}
