package rollout

import (
	"context"
	"errors"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/journal"
)

type outcome struct {
	id  string
	err error
}

// execute starts each step as soon as its dependencies are done. Disruptive steps form a single chain, so they never overlap. After a
// failure or a stop request, no new step starts and the running ones finish.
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

// ready returns the unstarted steps whose dependencies are done, in plan order.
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

// action implements one kind of step.
type action interface {
	// satisfied reports whether the step can be skipped, and why. It returns false if the cluster is unreachable, so that performStep
	// waits for it.
	satisfied(ctx context.Context) (bool, string)
	// perform runs the guard, journals the intent and acts. When it returns, the write is acknowledged.
	perform(ctx context.Context) error
	// verify waits until the clusters show the step's effect.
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
	x.told.begun(s.ID) // even if the step failed before it acted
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

func partitionAction(base stepBase) action {
	switch {
	case base.step.Payload.Ordinal != nil:
		return updateStep{base}
	case base.step.Payload.Release:
		return releaseStep{base}
	}
	return holdStep{base}
}
