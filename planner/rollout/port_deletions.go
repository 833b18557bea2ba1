package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/regions"
)

// DeletionObserver observes objects that a run has deleted.
type DeletionObserver interface {
	// Terminating reports whether an object has a deletionTimestamp and still exists, and returns its finalizers.
	Terminating(ctx context.Context, cluster string, ref regions.ObjectRef) (terminating bool, finalizers []string, err error)
}

// waitForDeletion waits until none of the objects of the step's cluster is terminating. The API server acknowledges a delete at once, but
// a finalizer can hold the object forever.
func (b stepBase) waitForDeletion(ctx context.Context, refs ...regions.ObjectRef) error {
	if len(refs) == 0 {
		return nil
	}
	return withHintIfTimedOut(b.waiter().pollUntil(ctx, waitSpec{
		clusters: []string{b.step.Cluster}, timeout: b.waitTimeout(), pollInterval: volumePollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) (missing []string, err error) {
			var pending []regions.ObjectRef
			for _, ref := range refs {
				terminating, finalizers, err := b.run.Deletions.Terminating(ctx, b.step.Cluster, ref)
				if err != nil {
					return nil, fmt.Errorf("cannot check that %s in %s is deleted: %w", ref, b.step.Cluster, err)
				}
				if !terminating {
					continue
				}
				text := fmt.Sprintf("%s in %s to be deleted%s", ref, b.step.Cluster, regions.FinalizersSuffix(finalizers))
				pending, missing = append(pending, ref), append(missing, text)
			}
			refs = pending
			return missing, nil
		},
	}), hintForFinalizers)
}

const hintForFinalizers = "fix the controller that owns the object's finalizer, or remove the finalizer (kubectl edit). Then re-run the " +
	"command"

// withHintIfTimedOut adds a hint to the error of a wait that timed out while all clusters were reachable.
func withHintIfTimedOut(err error, hint string) error {
	if _, timedOut := errors.AsType[waitTimeoutError](err); timedOut {
		return hintedError{err, hint}
	}
	return err
}
