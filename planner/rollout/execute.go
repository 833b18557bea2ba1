package rollout

import (
	"context"
	"errors"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/journal"
)

// outcome is how a step ended.
type outcome struct {
	id  string
	err error
}

// execute runs the steps as a graph: each starts as soon as all steps that it needs are done. Disruptive steps need one
// another in a line, so no two ever overlap. After a failure, or when asked to stop, nothing new begins, and what is
// under way runs to its end.
func (x *execution) execute(ctx context.Context) error {
	done := map[string]bool{}
	started := map[string]bool{}
	for _, s := range x.plan.Steps {
		if s.Traits().First {
			done[s.ID], started[s.ID] = true, true
		}
	}
	outcomes := make(chan outcome, len(x.plan.Steps))
	running := 0
	var failed error
	for {
		if failed == nil && !x.stopping(ctx) {
			for _, s := range ready(x.plan.Steps, done, started) {
				started[s.ID] = true
				running++
				x.Clock.Go(func() { outcomes <- outcome{s.ID, x.step(ctx, s)} })
			}
		}
		if running == 0 {
			break
		}
		o, _ := clock.Receive(x.Clock, outcomes)
		running--
		done[o.id] = o.err == nil
		failed = errors.Join(failed, o.err)
	}
	if failed == nil && len(started) < len(x.plan.Steps) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return ErrStopped
	}
	return failed
}

func (x *execution) stopping(ctx context.Context) bool {
	select {
	case <-x.Stop:
		return true
	case <-ctx.Done():
		return true
	default:
		return false
	}
}

// ready are the steps that have not begun and whose needs are all done, in the plan's order.
func ready(steps []planner.Step, done, started map[string]bool) []planner.Step {
	var out []planner.Step
	for _, s := range steps {
		if started[s.ID] {
			continue
		}
		met := true
		for _, need := range s.Needs {
			met = met && done[need]
		}
		if met {
			out = append(out, s)
		}
	}
	return out
}

// action is how steps of one kind are run.
type action interface {
	// satisfied tells whether the step is done already, and why. If its cluster cannot be seen, it is not: performing
	// the step waits for the cluster.
	satisfied(ctx context.Context) (bool, string)
	// perform guards, journals its intent and acts; on return the write is acknowledged.
	perform(ctx context.Context) error
	// verify waits until the clusters show that the step has had its effect.
	verify(ctx context.Context) error
}

func (x *execution) step(ctx context.Context, s planner.Step) error {
	begun := x.Now()
	a, err := x.action(s)
	if err != nil {
		return err
	}
	x.excused.begins(s)
	if skip, why := a.satisfied(ctx); skip {
		x.emit(x.stepEvent(EventStepSkip, s, why))
		return x.Journal.Append(journal.Entry{Event: journal.StepSkipped, Step: s.ID, Kind: string(s.Kind), Detail: why})
	}
	x.emit(x.stepEvent(EventStepStart, s, s.Summary))
	x.told.begins(ctx, s)
	err = a.perform(ctx)
	x.told.begun(s.ID) // even if it gave up before it acted
	if err == nil {
		err = a.verify(ctx)
	}
	x.evictionsAfter(ctx, s, err)
	x.excused.ended(s)
	e := x.stepEvent(EventStepDone, s, s.Summary)
	entry := journal.Entry{Event: journal.StepDone, Step: s.ID, Kind: string(s.Kind)}
	if err != nil {
		err = stepError{s.Summary, err}
		e = x.stepEvent(EventStepFail, s, err.Error())
		entry.Event, entry.Detail = journal.StepFailed, err.Error()
	}
	e.Elapsed = x.Now().Sub(begun)
	x.emit(e)
	return errors.Join(err, x.Journal.Append(entry))
}

// partitionAction returns the action of a step that moves a partition.
func partitionAction(base stepBase) action {
	switch {
	case base.step.Payload.Ordinal != nil:
		return updateStep{base}
	case base.step.Payload.Release:
		return releaseStep{base}
	}
	return holdStep{base}
}
