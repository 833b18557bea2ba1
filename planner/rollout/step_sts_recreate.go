package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recreateStatefulSetStep gives a StatefulSet the topology's volumeClaimTemplates.
type recreateStatefulSetStep struct{ stepBase }

func (r recreateStatefulSetStep) isAlreadyDone(ctx context.Context) (bool, string) {
	state, err := r.run.observeCluster(ctx, r.step.Cluster)
	sts := planner.FindStatefulSet(state, r.step.Payload.Pool)
	return err == nil && sts != nil && !planner.PVCTemplatesDiffer(*sts, statefulSetRecreator(r).desiredStatefulSet()),
		"the StatefulSet's volumeClaimTemplates are already up to date"
}

func (r recreateStatefulSetStep) performStep(ctx context.Context) error {
	var deleted *deletedStatefulSet
	err := r.statefulSetClient().retryOnFreshStatefulSet(ctx, r.step.Payload.Pool, func(ctx context.Context, seen clusterSnapshot,
		sts *regions.StatefulSetState,
	) (err error) {
		if err = r.checkSafeToRecreate(seen.states[r.step.Cluster], sts); err == nil {
			deleted, err = statefulSetRecreator(r).deleteOrphaningPods(ctx, seen)
		}
		return err
	})
	if deleted == nil {
		return err
	}
	return statefulSetRecreator(r).finishRecreation(ctx, *deleted,
		regions.VolumeTemplatesOf(statefulSetRecreator(r).desiredStatefulSet()), err)
}

// checkSafeToRecreate returns nil once all pods run the planned template and no expansion is pending. The new StatefulSet would hide both.
func (r recreateStatefulSetStep) checkSafeToRecreate(state regions.ClusterState, sts *regions.StatefulSetState) error {
	if err := r.run.checkTemplateUnchanged(state.Cluster, sts); err != nil {
		return err
	}
	switch outdated, err := r.run.describeOutdatedPods(state, *sts); {
	case err != nil:
		return err
	case len(outdated) > 0:
		return pendingError(summarisePending(outdated))
	}
	remaining := min(sts.Replicas, applyStep(r).desiredReplicas(sts.Name))
	for _, v := range regions.PoolVolumes(state, sts.Name, remaining,
		regions.VolumeTemplatesOf(statefulSetRecreator(r).desiredStatefulSet())) {
		switch {
		case r.step.Payload.NewVolumesOnly || v.Mismatch() != regions.VolumeTooSmall:
		case !v.RequestsDesiredSize():
			return stalePlanError(fmt.Sprintf("PVC %s appeared after the plan was created and has only %s", v, v.PVC.Capacity))
		case planner.HasMountedVolumes(state, v.Replica):
			return pendingError(fmt.Sprintf("the file system of PVC %s to be expanded", v))
		}
	}
	return nil
}

// statefulSetRecreator recreates the step's StatefulSet without deleting its pods (--cascade=orphan). After a crash in between, the next
// run adopts the orphaned pods.
type statefulSetRecreator struct{ stepBase }

// deletedStatefulSet is a StatefulSet before its deletion, with the template that its pods run.
type deletedStatefulSet struct {
	sts      regions.StatefulSetState
	template map[string]any
}

func (r statefulSetRecreator) desiredStatefulSet() map[string]any {
	objects := r.run.Desired[r.step.Cluster]
	at := slices.IndexFunc(objects, func(o map[string]any) bool {
		ref := planner.RefOf(o)
		return ref.IsBuiltinKind("StatefulSet") && ref.Name == r.step.Payload.Pool
	})
	if at < 0 {
		return nil
	}
	return objects[at]
}

// deleteOrphaningPods deletes the StatefulSet with preconditions. It returns nil if it was not deleted, and both a value and an error if
// the outcome is unknown.
func (r statefulSetRecreator) deleteOrphaningPods(ctx context.Context, seen clusterSnapshot) (*deletedStatefulSet, error) {
	sts, err := requireStatefulSet(seen, r.step.Cluster, r.step.Payload.Pool)
	if err != nil {
		return nil, err
	}
	if sts.TakesPVCs {
		return nil, fmt.Errorf("deleting StatefulSet %s/%s would also delete its PVCs. Set the StatefulSet's "+
			"persistentVolumeClaimRetentionPolicy.whenDeleted to \"Retain\"", r.step.Cluster, sts.Name)
	}
	template, waitsFor := planner.RunningTemplate(seen.states[r.step.Cluster], *sts)
	if waitsFor != "" {
		return nil, pendingError(waitsFor)
	}
	detail := fmt.Sprintf("delete StatefulSet %s/%s to recreate it (its %d pods keep running)", r.step.Cluster, sts.Name, sts.Replicas)
	if err := r.journalIntent(ctx, detail, seen); err != nil {
		return nil, err
	}
	r.setRecreating(true)
	switch err := r.run.Expander.Orphan(ctx, r.step.Cluster, *sts); {
	case errors.Is(err, ErrConflict):
		reread, readErr := r.run.observeAll(ctx, []string{r.step.Cluster})
		if readErr != nil {
			return &deletedStatefulSet{*sts, template}, fmt.Errorf("%s: %w", detail, readErr)
		}
		if statefulSetStillExists(reread.states[r.step.Cluster], *sts) {
			r.setRecreating(false)
			return nil, err
		}
		return &deletedStatefulSet{*sts, template}, nil // the request was retried after its response was lost
	case err != nil:
		return &deletedStatefulSet{*sts, template}, fmt.Errorf("%s: %w", detail, err)
	}
	return &deletedStatefulSet{*sts, template}, r.journalWrite("StatefulSet/"+sts.Name, "")
}

// statefulSetStillExists compares the UID as well as the name.
func statefulSetStillExists(state regions.ClusterState, sts regions.StatefulSetState) bool {
	current := planner.FindStatefulSet(state, sts.Name)
	return current != nil && current.UID == sts.UID
}

// setRecreating suspends the drift checks while the StatefulSet may be missing, smaller or at an older template.
func (r statefulSetRecreator) setRecreating(recreating bool) {
	r.run.mu.Lock()
	defer r.run.mu.Unlock()
	r.run.recreating[r.step.Cluster+"/"+r.step.Payload.Pool] = recreating
}

// finishRecreation recreates the StatefulSet even after a failure or an abort, because lost pods are not replaced until then.
func (r statefulSetRecreator) finishRecreation(ctx context.Context, deleted deletedStatefulSet, volumes []regions.VolumeTemplate,
	failed error,
) error {
	ctx, cancel := r.run.Clock.WithTimeout(context.WithoutCancel(ctx), r.waitTimeout())
	defer cancel()
	if err := r.createAndAdoptPods(ctx, deleted, regions.WithVolumeTemplates(r.desiredStatefulSet(), volumes), failed != nil); err != nil {
		return hintedError{
			errors.Join(failed, fmt.Errorf("cannot recreate StatefulSet %s/%s: %w", r.step.Cluster, deleted.sts.Name, err)),
			"fix the cause, then re-run the command as soon as possible to recreate the StatefulSet. Until then, deleted pods are not " +
				"replaced",
		}
	}
	r.setRecreating(false)
	return failed
}

// createAndAdoptPods creates the StatefulSet with the running template and all its replicas, and then applies the desired object.
func (r statefulSetRecreator) createAndAdoptPods(ctx context.Context, deleted deletedStatefulSet, object map[string]any,
	failed bool,
) error {
	apply, previous := applyStep(r), deleted.sts
	state, err := apply.waitUntilNotTerminating(ctx, previous.Name)
	switch {
	case err != nil:
		return err
	case statefulSetStillExists(state, previous) && failed:
		return nil
	case planner.FindStatefulSet(state, previous.Name) != nil:
		return fmt.Errorf("quorate deleted the StatefulSet in order to recreate it, but %s recreated it first. This can terminate "+
			"replicas. Stop that client from reconciling the StatefulSet", cmp.Or(planner.FindStatefulSet(state, previous.Name).AppliedBy,
			"another client"))
	}
	if err := r.createWithQuotaRetry(ctx, planner.WithTemplate(object, deleted.template), previous.Replicas); err != nil {
		return err
	}
	if err := errors.Join(r.journalWrite("StatefulSet/"+previous.Name, ""), apply.waitForFirstRevision(ctx, previous.Name)); err != nil {
		return err
	}
	err = r.statefulSetClient().retryOnFreshStatefulSet(ctx, previous.Name, func(ctx context.Context, seen clusterSnapshot,
		sts *regions.StatefulSetState,
	) error {
		if sts.Replicas >= previous.Replicas {
			return nil
		}
		// the highest pods were missing
		return r.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, previous.Replicas, previous.Replicas)
	})
	if err == nil {
		err = apply.applyObject(ctx, object)
	}
	if err != nil {
		return err
	}
	return r.statefulSetClient().retryOnFreshStatefulSet(ctx, previous.Name, func(_ context.Context, seen clusterSnapshot,
		sts *regions.StatefulSetState,
	) error {
		if sts.ObservedGeneration < sts.Generation || len(seen.states[r.step.Cluster].OrphanedPods(sts.Name)) > 0 {
			return pendingError(fmt.Sprintf("the StatefulSet controller in %s to adopt the pods of %s", r.step.Cluster, sts.Name))
		}
		return nil
	})
}

// createWithQuotaRetry creates the StatefulSet. A ResourceQuota on count/statefulsets.apps still counts the deleted one until the quota
// controller has recalculated its usage, so that error is retried for a minute.
func (r statefulSetRecreator) createWithQuotaRetry(ctx context.Context, object map[string]any, replicas int) error {
	for deadline := r.run.Now().Add(time.Minute); ; {
		err := r.run.StatefulSets.Install(ctx, r.step.Cluster, object, replicas)
		if err == nil || !strings.Contains(err.Error(), "exceeded quota") || r.run.Now().After(deadline) || !r.run.Clock.Wait(ctx, nil,
			time.Second) {
			return err
		}
	}
}
