package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// applyParallel bounds the concurrent writes to one cluster.
const applyParallel = 8

// applyStep applies a cluster's overlay. StatefulSets come last, because their pods depend on the other objects.
type applyStep struct{ stepBase }

func (a applyStep) perform(ctx context.Context) error {
	if err := a.intend("apply "+a.step.Cluster, view{}); err != nil {
		return err
	}
	if a.step.Traits().Overlay {
		if err := a.recordOwnership(ctx); err != nil {
			return err
		}
	}
	sets, others := a.objects()
	group := a.Clock.Group()
	group.SetLimit(applyParallel)
	for _, object := range others {
		group.Go(func() error { return a.apply(ctx, object) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, object := range sets {
		if slices.Contains(a.step.Payload.Former, planner.RefOf(object)) {
			if err := a.asBefore(ctx, object); err != nil {
				return err
			}
			continue
		}
		if err := a.applySet(ctx, object); err != nil {
			return err
		}
		a.applied(a.step.Cluster, planner.RefOf(object).Name)
	}
	return nil
}

// objects returns the step's objects in overlay order.
func (a applyStep) objects() (sets, others []map[string]any) {
	for _, object := range a.Desired[a.step.Cluster] {
		ref := planner.RefOf(object)
		switch {
		case !slices.Contains(a.step.Payload.Objects, ref):
		case ref.Is("StatefulSet"):
			sets = append(sets, object)
		default:
			others = append(others, object)
		}
	}
	return sets, others
}

func (a applyStep) apply(ctx context.Context, object map[string]any) error {
	ref := planner.RefOf(object)
	if slices.Contains(a.step.Payload.Anew, ref) {
		if err := a.Objects.Delete(ctx, a.step.Cluster, ref); err != nil {
			return fmt.Errorf("cannot delete %s in %s to recreate it: %w", ref, a.step.Cluster, err)
		}
		if err := a.awaitDeleted(ctx, ref); err != nil {
			return err
		}
	}
	over := Takeover{Equal: slices.Contains(a.step.Payload.TakeOver, ref)}
	for _, forced := range a.step.Payload.Force {
		if forced.Object == ref {
			over.Managers = forced.Managers
		}
	}
	if err := a.Objects.Apply(ctx, a.step.Cluster, object, over); err != nil {
		return ifRejected(fmt.Errorf("cannot apply %s in %s: %w", ref, a.step.Cluster, err))
	}
	return a.wrote(ref.String(), "")
}

// hold ensures that the partition is pinned and owned by the engine, even if the plan saw no need: an update may be unfinished, or
// quorate may not have created the StatefulSet. Raising a partition restarts no pods.
func (a applyStep) hold(ctx context.Context, pool string) error {
	return a.pools().onFresh(ctx, pool, func(ctx context.Context, seen view, set *regions.StatefulSetState) error {
		owned := slices.Contains(set.PartitionManagers, planner.RolloutManager) &&
			slices.Contains(set.ReplicasManagers, planner.RolloutManager)
		if owned && set.Partition >= set.Replicas {
			return nil
		}
		return a.pools().setRollout(ctx, seen, set, set.Replicas, max(set.Partition, set.Replicas))
	})
}

// retireStep deletes objects that are no longer in the overlay, and then removes them from the inventory.
type retireStep struct{ stepBase }

func (r retireStep) perform(ctx context.Context) error {
	if err := r.intend(r.step.Summary, view{}); err != nil {
		return err
	}
	for _, ref := range r.step.Payload.Objects {
		if err := r.deleteOwned(ctx, ref); err != nil && r.plan.Destroys {
			return ifDenied(err, nextIfDestroyDenied)
		} else if err != nil {
			return ifDenied(err, nextIfDeleteDenied)
		}
	}
	if err := r.awaitDeleted(ctx, r.step.Payload.Objects...); err != nil {
		return err
	}
	return r.Records.Update(ctx, r.step.Cluster, func(record *regions.Record) error {
		record.Inventory = slices.DeleteFunc(slices.Clone(record.Inventory), func(ref regions.ObjectRef) bool {
			return slices.Contains(r.step.Payload.Objects, ref)
		})
		return nil
	})
}

// deleteOwned deletes an object in the step's cluster, unless it now has another manager.
func (b stepBase) deleteOwned(ctx context.Context, ref regions.ObjectRef) error {
	err := b.Objects.Delete(ctx, b.step.Cluster, ref)
	if foreign, ok := errors.AsType[interface {
		error
		ManagedBy() []string
	}](err); ok {
		b.emit(Event{
			Type: EventNote, Cluster: b.step.Cluster, Message: fmt.Sprintf("not deleting %s, because it now has another manager: %v",
				ref, foreign),
		})
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot delete %s in %s: %w", ref, b.step.Cluster, err)
	}
	return b.wrote(ref.String(), "")
}
