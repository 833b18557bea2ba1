package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// restartForExpansionStep restarts a replica whose file systems could not be expanded online.
type restartForExpansionStep struct{ stepBase }

func (r restartForExpansionStep) targetReplica() regions.ReplicaID { return r.step.Payload.Targets[0] }

func (r restartForExpansionStep) undersizedVolumes(state regions.ClusterState) []regions.Volume {
	id := r.targetReplica()
	all := regions.PoolVolumes(state, id.Pool, id.Ordinal+1, regions.VolumeTemplatesOf(statefulSetRecreator(r).desiredStatefulSet()))
	return slices.DeleteFunc(all, func(v regions.Volume) bool { return v.Replica != id || v.Mismatch() != regions.VolumeTooSmall })
}

// awaitsControllerExpansion reports whether the volume itself has yet to be expanded, and not only its file system.
func awaitsControllerExpansion(v regions.Volume) bool {
	return !v.RequestsDesiredSize() || v.PVC.Resize.Stage != regions.ResizeOnNode
}

func (r restartForExpansionStep) isAlreadyDone(ctx context.Context) (bool, string) {
	state, err := r.run.observeCluster(ctx, r.step.Cluster)
	return err == nil && len(r.undersizedVolumes(state)) == 0, "the file system of " + r.targetReplica().String() + " is already expanded"
}

// performStep deletes the pod. If the driver needs the volume detached, it deletes the StatefulSet first, whose controller would otherwise
// recreate the pod immediately. The StatefulSet is always recreated afterwards.
func (r restartForExpansionStep) performStep(ctx context.Context) error {
	if err := r.expandDeferredPVCs(ctx); err != nil {
		return err
	}
	if expanded, _ := r.isAlreadyDone(ctx); expanded {
		return nil
	}
	var deleted *deletedStatefulSet
	var before clusterSnapshot
	err := r.disruptionGuard().prepareAndRunWhenSafe(ctx, r.step.Disrupts, restartReplicaStep(r).transferLeadership,
		func(ctx context.Context, seen clusterSnapshot) (err error) {
			state := seen.states[r.step.Cluster]
			pod, undersized := planner.FindPod(state, r.targetReplica()), r.undersizedVolumes(state)
			detaches := slices.ContainsFunc(undersized, awaitsControllerExpansion)
			if len(undersized) == 0 || !detaches && !seen.replica(r.targetReplica()).IsLive() {
				return nil
			}
			if changed := planner.RevisionChangeOnRestart(state, r.targetReplica()); changed != "" {
				return stalePlanError(changed)
			}
			if detaches {
				before = seen
				deleted, err = statefulSetRecreator(r).deleteOrphaningPods(ctx, seen)
				return err
			}
			if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
				return err
			}
			return r.statefulSetClient().deletePod(ctx, *pod)
		})
	if deleted == nil {
		return err
	}
	if err == nil {
		err = r.detachAndExpand(ctx, before)
	}
	return statefulSetRecreator(r).finishRecreation(ctx, *deleted, deleted.sts.Volumes, err)
}

// expandDeferredPVCs runs this cluster's expansions that were deferred because of another driver (expandPVCStep.isAlreadyDone). If this
// cluster's driver needs detaching too, the first PVC shows that, and the others stay deferred.
func (r restartForExpansionStep) expandDeferredPVCs(ctx context.Context) error {
	var state regions.ClusterState
	err := r.statefulSetClient().pollStepCluster(ctx, resizePollInterval, func(_ context.Context, seen clusterSnapshot) error {
		state = seen.states[r.step.Cluster]
		return nil
	})
	if err != nil {
		return err
	}
	var requested []expandPVCStep
	for _, s := range r.run.plan.Steps {
		if !expandsPVC(s) || s.Cluster != r.step.Cluster {
			continue
		}
		expansion := expandPVCStep(r)
		expansion.step.Payload = s.Payload
		v, found := expansion.findVolume(state)
		if own, _ := expansion.isOfflineOnly(v); !found || own || !needsResizeRequest(v) {
			continue
		}
		if len(requested) == 0 { // no backoff may build up while the restart waits for an approval or a maintenance window
			if err := r.disruptionGuard().waitForApproval(ctx, r.step.Disrupts); err != nil {
				return err
			}
		}
		if err := expansion.performStep(ctx); err != nil {
			return err
		}
		if err := expansion.verifyStep(ctx); err != nil {
			return err
		}
		requested = append(requested, expansion)
	}
	return r.waitForOnlineExpansion(ctx, requested)
}

// waitForOnlineExpansion gives the kubelets time to expand mounted file systems, so that no replica restarts needlessly.
func (r restartForExpansionStep) waitForOnlineExpansion(ctx context.Context, steps []expandPVCStep) error {
	deadline := r.run.Now().Add(planner.FileSystemResizeTimeout(r.run.Topology))
	for _, expansion := range steps {
		err := expansion.pollVolume(ctx, func(_ context.Context, _ clusterSnapshot, v regions.Volume) error {
			if v.Mismatch() == regions.VolumeTooSmall && !awaitsControllerExpansion(v) && r.run.Now().Before(deadline) {
				return pendingError(fmt.Sprintf("the kubelet to expand the file system of PVC %s", v))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// detachAndExpand deletes the orphaned pod, and waits until the driver has expanded its volumes.
func (r restartForExpansionStep) detachAndExpand(ctx context.Context, before clusterSnapshot) error {
	if _, err := applyStep(r).waitUntilNotTerminating(ctx, r.targetReplica().Pool); err != nil {
		return err
	}
	err := r.pollAllClusters(ctx, r.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		if id, found := findNewlyDownReplica(before, seen); found {
			return stalePlanError("replica " + id.String() + " went down during this step")
		}
		pod := planner.FindPod(seen.states[r.step.Cluster], r.targetReplica())
		if pod == nil {
			return nil
		}
		if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
			return err
		}
		return r.statefulSetClient().deletePod(ctx, *pod)
	})
	if err != nil {
		return err
	}
	deadline := r.run.Now().Add(expandPVCStep(r).resizeStageTimeout(regions.ResizeFailed))
	return r.statefulSetClient().pollStepCluster(ctx, resizePollInterval, func(ctx context.Context, seen clusterSnapshot) error {
		return r.expandDetached(ctx, before, seen, r.run.Now().After(deadline))
	})
}

// expandDetached requests the new size once the pod is gone. It returns a pendingError until the driver has expanded the replica's
// volumes. If overdue, a driver error fails the step, so that the replica comes back.
func (r restartForExpansionStep) expandDetached(ctx context.Context, before, seen clusterSnapshot, overdue bool) error {
	state := seen.states[r.step.Cluster]
	if id, found := findNewlyDownReplica(before, seen, r.targetReplica()); found {
		return stalePlanError("replica " + id.String() + " went down while its StatefulSet was temporarily deleted for the volume " +
			"expansion. " +
			"The replica cannot recover until the StatefulSet is recreated")
	}
	if planner.FindPod(state, r.targetReplica()) != nil {
		return pendingError("pod " + r.targetReplica().String() + " to terminate")
	}
	undersized := r.undersizedVolumes(state)
	for _, v := range undersized {
		if needsResizeRequest(v) {
			return cmp.Or[error](expandPVCStep(r).requestSize(ctx, seen, v), pendingError(fmt.Sprintf("the CSI driver to expand PVC %s",
				v)))
		}
	}
	if at := slices.IndexFunc(undersized, awaitsControllerExpansion); at >= 0 {
		return expandPVCStep(r).checkResizeProgress(undersized[at], false, overdue)
	}
	return nil
}

// findNewlyDownReplica returns a replica that was up in before and is down in now. It checks only the clusters in now.
func findNewlyDownReplica(before, now clusterSnapshot, except ...regions.ReplicaID) (regions.ReplicaID, bool) {
	for _, state := range now.sortedStates() {
		for _, was := range before.states[state.Cluster].MemberPods() {
			if pod := planner.FindPod(state, was.ID); was.IsUp() && (pod == nil || !pod.IsUp()) && !slices.Contains(except, was.ID) {
				return was.ID, true
			}
		}
	}
	return regions.ReplicaID{}, false
}

func (r restartForExpansionStep) verifyStep(ctx context.Context) error {
	expanded := func(state regions.ClusterState, _ regions.ReplicaID) string {
		if undersized := r.undersizedVolumes(state); len(undersized) > 0 {
			return fmt.Sprintf("the file system of PVC %s to be expanded (currently %s)", undersized[0], undersized[0].PVC.Capacity)
		}
		return ""
	}
	return r.waiter().waitWithFreshRead(ctx, r.waiter().replicaWaitSpec(r.step.Payload.Targets, r.step.Payload.Condition, expanded))
}
