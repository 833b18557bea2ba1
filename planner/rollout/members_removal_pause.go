package rollout

import (
	"errors"
	"slices"

	"quorate.dev/quorate/planner"
)

// ErrRemovalPaused matches (errors.Is) the error of a run that `quorate pause` stopped before it removed or replaced another member.
// That error also matches ErrStopped. The run exits instead of waiting because cancelling the removal needs the lock.
var ErrRemovalPaused = errors.New("the removal is paused")

// removalPausedError is the error behind ErrRemovalPaused.
type removalPausedError struct {
	by   string // who paused the deployment, and when
	hint string // how to cancel or continue
}

func (e removalPausedError) Error() string {
	return e.by + ". This run stopped before the next irreversible step and released the deployment lock"
}

func (removalPausedError) Is(target error) bool {
	return target == ErrRemovalPaused || target == ErrStopped
}

// nextRemovalStep returns the first step, from this one on, that starts to remove or replace a member, or nil.
func (b stepBase) nextRemovalStep() *planner.Step {
	remaining := b.run.plan.Steps[max(b.run.stepNumbers[b.step.ID]-1, 0):]
	if i := slices.IndexFunc(remaining, planner.Step.StopsOnPause); i >= 0 {
		return &remaining[i]
	}
	return nil
}

// stopIfPaused returns a removalPausedError if the deployment is paused and the plan still removes or replaces a member.
func (b stepBase) stopIfPaused(seen clusterSnapshot) error {
	by, removal := b.run.describePause(seen), b.nextRemovalStep()
	if by == "" || removal == nil {
		return nil
	}
	const toContinue = "to continue, run `quorate resume` and re-run this command"
	if removal.Payload.Replaces {
		return removalPausedError{by, "no further replica is replaced while paused; " + toContinue}
	}
	restore := "restore the replica count in the topology file"
	if len(b.run.plan.RemovedClusters) > 0 {
		restore = "restore the removed cluster and the replica counts in the topology file"
	}
	return removalPausedError{by, toContinue + ". To cancel the removal instead: (1) " + restore + "; (2) run `quorate apply` from any " +
		"machine while still paused; (3) run `quorate resume`"}
}

// finishesStartedChange reports whether the step belongs to a replacement that has already started, or removes a member that has already
// stopped. A pause does not interrupt it, because that would leave the database a member short.
func (b stepBase) finishesStartedChange() bool {
	return b.step.Payload.Replaces && !b.step.StopsOnPause() || b.step.Payload.Stopped
}
