package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// maxParallelWrites bounds the concurrent writes to one cluster.
const maxParallelWrites = 8

// applyStep applies a cluster's overlay. StatefulSets come last, because their pods depend on the other objects.
type applyStep struct{ stepBase }

func (a applyStep) performStep(ctx context.Context) error {
	if err := a.journalIntent(ctx, "apply "+a.step.Cluster, clusterSnapshot{}); err != nil {
		return err
	}
	if a.step.Traits().Overlay {
		if err := a.recordInventory(ctx); err != nil {
			return err
		}
	}
	statefulSets, others := a.desiredObjects()
	if err := a.trackStaleConfig(ctx, func() error { return a.applyInParallel(ctx, others) }); err != nil {
		return err
	}
	for _, object := range statefulSets {
		if slices.Contains(a.step.Payload.PreviousObjects, planner.RefOf(object)) {
			if err := a.createWithPreviousTemplate(ctx, object); err != nil {
				return err
			}
			continue
		}
		if err := a.applyStatefulSet(ctx, object); err != nil {
			return err
		}
		a.run.markApplied(a.step.Cluster, planner.RefOf(object).Name)
	}
	return nil
}

// applyInParallel applies roles before all other objects, because a user without the bind verb can bind only a role that exists.
func (a applyStep) applyInParallel(ctx context.Context, objects []map[string]any) error {
	for _, roles := range []bool{true, false} {
		group := a.run.Clock.Group()
		group.SetLimit(maxParallelWrites)
		for _, object := range objects {
			if isRole := object["kind"] == "Role" || object["kind"] == "ClusterRole"; isRole == roles {
				group.Go(func() error { return a.applyObject(ctx, object) })
			}
		}
		if err := group.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// desiredObjects returns the step's objects in overlay order.
func (a applyStep) desiredObjects() (statefulSets, others []map[string]any) {
	for _, object := range a.run.Desired[a.step.Cluster] {
		ref := planner.RefOf(object)
		switch {
		case !slices.Contains(a.step.Payload.Objects, ref):
		case ref.IsBuiltinKind("StatefulSet"):
			statefulSets = append(statefulSets, object)
		default:
			others = append(others, object)
		}
	}
	return statefulSets, others
}

func (a applyStep) applyObject(ctx context.Context, object map[string]any) error {
	ref := planner.RefOf(object)
	if slices.Contains(a.step.Payload.Recreate, ref) {
		if err := a.run.Objects.Delete(ctx, a.step.Cluster, ref); err != nil {
			return fmt.Errorf("cannot delete %s in %s to recreate it: %w", ref, a.step.Cluster, err)
		}
		if err := a.waitForDeletion(ctx, ref); err != nil {
			return err
		}
	}
	takeover := FieldTakeover{Equal: slices.Contains(a.step.Payload.TakeOver, ref)}
	for _, forced := range a.step.Payload.Force {
		if forced.Object == ref {
			takeover.Managers = forced.Managers
		}
	}
	if err := a.run.Objects.Apply(ctx, a.step.Cluster, object, takeover); err != nil {
		return withRejectionHint(fmt.Errorf("cannot apply %s in %s: %w", ref, a.step.Cluster, err))
	}
	return a.journalWrite(ref.String(), "")
}

// pinPartition ensures that the partition is pinned and owned by the engine, even if the plan saw no need: an update may be unfinished, or
// quorate may not have created the StatefulSet. Raising a partition restarts no pods.
func (a applyStep) pinPartition(ctx context.Context, pool string) error {
	return a.statefulSetClient().retryOnFreshStatefulSet(ctx, pool, func(ctx context.Context, seen clusterSnapshot,
		sts *regions.StatefulSetState,
	) error {
		owned := slices.Contains(sts.PartitionManagers, planner.RolloutManager) &&
			slices.Contains(sts.ReplicasManagers, planner.RolloutManager)
		if owned && sts.Partition >= sts.Replicas {
			return nil
		}
		return a.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, sts.Replicas, max(sts.Partition, sts.Replicas))
	})
}

// pruneStep deletes objects that are no longer in the overlay, and then removes them from the inventory.
type pruneStep struct{ stepBase }

func (r pruneStep) performStep(ctx context.Context) error {
	if err := r.journalIntent(ctx, r.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	refs, last := splitScheduleRemains(r.run.plan.Deployment, r.step.Payload.Objects)
	for _, ref := range refs {
		remove := r.deleteManagedObject
		if ref.IsBuiltinKind("StatefulSet") {
			remove = r.deleteReadStatefulSet
		}
		if err := remove(ctx, ref); err != nil && r.run.plan.Destroys {
			return withHintIfDenied(err, hintIfDestroyDenied)
		} else if err != nil {
			return withHintIfDenied(err, hintIfDeleteDenied)
		}
	}
	if err := r.waitForDeletion(ctx, refs...); err != nil {
		return err
	}
	if err := r.deleteScheduleRemains(ctx, last); err != nil {
		return err
	}
	return r.run.State.Update(ctx, r.step.Cluster, func(record *regions.StateConfigMap) error {
		record.Inventory = slices.DeleteFunc(slices.Clone(record.Inventory), func(ref regions.ObjectRef) bool {
			return slices.Contains(r.step.Payload.Objects, ref)
		})
		return nil
	})
}

// deleteManagedObject deletes an object in the step's cluster, unless it now has another manager.
func (b stepBase) deleteManagedObject(ctx context.Context, ref regions.ObjectRef) error {
	err := b.run.Objects.Delete(ctx, b.step.Cluster, ref)
	if foreign, ok := errors.AsType[interface {
		error
		ManagedBy() []string
	}](err); ok {
		b.run.emitEvent(Event{
			Type: EventNote, Cluster: b.step.Cluster, Message: fmt.Sprintf("not deleting %s, because it now has another manager: %v",
				ref, foreign),
		})
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot delete %s in %s: %w", ref, b.step.Cluster, err)
	}
	return b.journalWrite(ref.String(), "")
}
