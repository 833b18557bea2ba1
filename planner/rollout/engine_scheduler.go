package rollout

import (
	"context"
	"errors"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/planner/rollout/journal"
)

type stepResult struct {
	id  string
	err error
}

// runStepGraph starts each step as soon as its dependencies are done. Disruptive steps form a single chain, so they never overlap. After a
// failure or a stop request, no new step starts and the running ones finish.
func (x *planExecution) runStepGraph(ctx context.Context) error {
	done := map[string]bool{}
	started := map[string]bool{}
	for _, s := range x.plan.Steps {
		if s.Traits().First {
			done[s.ID], started[s.ID] = true, true
		}
	}
	outcomes := make(chan stepResult, len(x.plan.Steps))
	running := 0
	var failed error
	for {
		if failed == nil && !x.isStopRequested(ctx) {
			for _, s := range runnableSteps(x.plan.Steps, done, started) {
				started[s.ID] = true
				running++
				x.runningSteps.Add(1)
				x.Clock.Go(func() { outcomes <- stepResult{s.ID, x.runStep(ctx, s)} })
			}
		}
		if running == 0 {
			break
		}
		o, _ := clock.Receive(x.Clock, outcomes)
		running--
		x.runningSteps.Add(-1)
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

func (x *planExecution) isStopRequested(ctx context.Context) bool {
	select {
	case <-x.Stop:
		return true
	case <-ctx.Done():
		return true
	default:
		return false
	}
}

// runnableSteps returns the unstarted steps whose dependencies are done, in plan order.
func runnableSteps(steps []planner.Step, done, started map[string]bool) []planner.Step {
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

// stepAction implements one kind of step.
type stepAction interface {
	// isAlreadyDone reports whether the step can be skipped, and why. It returns false if the cluster is unreachable, so that performStep
	// waits for it.
	isAlreadyDone(ctx context.Context) (bool, string)
	// performStep runs the guard, journals the intent and acts. When it returns, the write is acknowledged.
	performStep(ctx context.Context) error
	// verifyStep waits until the clusters show the step's effect.
	verifyStep(ctx context.Context) error
}

func (x *planExecution) runStep(ctx context.Context, s planner.Step) error {
	begun := x.Now()
	a, err := x.actionForStep(s)
	if err != nil {
		return err
	}
	x.expectedDown.onStepStart(s)
	if skip, reason := a.isAlreadyDone(ctx); skip {
		x.emitEvent(x.newStepEvent(EventStepSkip, s, reason))
		return x.Journal.Append(journal.Entry{Event: journal.StepSkipped, Step: s.ID, Kind: string(s.Kind), Detail: reason})
	}
	x.emitEvent(x.newStepEvent(EventStepStart, s, s.Summary))
	x.history.recordStepStart(ctx, s)
	base := stepBase{run: x, step: s}
	err = base.awaitTestWrite(ctx)
	if err == nil {
		err = base.recheckBeforeIrreversibleStep(ctx)
	}
	if err == nil {
		err = a.performStep(ctx)
	}
	base.settlePermit()
	x.history.waitForStepRecorded(s.ID) // even if the step failed before it acted
	if err == nil {
		err = a.verifyStep(ctx)
	}
	x.releaseEvictionBlockAfter(ctx, s, err)
	x.expectedDown.onStepEnd(s)
	x.hasProgressed.Store(true)
	e := x.newStepEvent(EventStepDone, s, s.Summary)
	entry := journal.Entry{Event: journal.StepDone, Step: s.ID, Kind: string(s.Kind)}
	if err != nil {
		err = stepError{s.Summary, err}
		e = x.newStepEvent(EventStepFail, s, err.Error())
		entry.Event, entry.Detail = journal.StepFailed, err.Error()
	}
	e.Elapsed = x.Now().Sub(begun)
	x.emitEvent(e)
	return errors.Join(err, x.Journal.Append(entry))
}

func newUpdatePartitionAction(base stepBase) stepAction {
	switch {
	case base.step.IsBatch():
		return updateBatchStep{updateReplicaStep{base}}
	case base.step.Payload.Ordinal != nil:
		return newUpdateReplicaAction(base)
	case base.step.Payload.Release:
		return releasePartitionStep{base}
	}
	return setPartitionStep{base}
}
