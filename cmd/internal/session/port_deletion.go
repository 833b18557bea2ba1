package session

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

var (
	_ rollout.Destroyer        = objectDeletionPort{}
	_ rollout.DeletionObserver = objectDeletionPort{}
)

type objectDeletionPort struct{ w *Clusters }

func (p objectDeletionPort) DeleteStatefulSet(ctx context.Context, cluster string, sts regions.StatefulSetState) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.DeleteStatefulSet(ctx, scope.Namespace, sts))
}

func (p objectDeletionPort) DeleteDataPVC(ctx context.Context, cluster, name string) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.DeletePVC(ctx, scope.Namespace, name))
}

func (p objectDeletionPort) Terminating(ctx context.Context, cluster string, ref regions.ObjectRef) (bool, []string, error) {
	return p.w.ByName[cluster].Terminating(ctx, ref)
}

// waitForDeletion waits until none of the objects is terminating. It is for deletions that are not steps of a plan.
func (w *Clusters) waitForDeletion(ctx context.Context, cluster string, refs ...regions.ObjectRef) error {
	timeout := w.Topology.Spec.Rollout.TimeoutDuration()
	for _, ref := range refs {
		var finalizers []string
		cancelNotice := (&noticePrinter{out: w.Narration}).printIfSlow(fmt.Sprintf("waiting up to %s for %s in %s to be deleted",
			timeout, ref, cluster))
		err := wait.PollUntilContextTimeout(ctx, time.Second/2, timeout, true, func(context.Context) (bool, error) {
			terminating, current, err := w.ByName[cluster].Terminating(ctx, ref)
			finalizers = current
			return err == nil && !terminating, err
		})
		cancelNotice()
		if wait.Interrupted(err) && ctx.Err() == nil {
			err = fmt.Errorf("%s in %s is still terminating after %s%s", ref, cluster, timeout, regions.FinalizersSuffix(finalizers))
			return failure.WithHint(err, "run `kubectl describe` on the object to find the finalizer that blocks the deletion. Fix that "+
				"finalizer's controller, or remove the finalizer. Then re-run the command")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func namespaceRef(name string) regions.ObjectRef {
	return regions.ObjectRef{APIVersion: "v1", Kind: "Namespace", Name: name}
}

func leaseRef(namespace, name string) regions.ObjectRef {
	return regions.ObjectRef{APIVersion: "coordination.k8s.io/v1", Kind: "Lease", Namespace: namespace, Name: name}
}
