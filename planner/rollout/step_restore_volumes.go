package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// stopReplicasStep stops all replicas of a cluster. It first sets their PVs to Retain, because a PVC may be deleted with its pod. The
// cluster need not be one of the plan's.
type stopReplicasStep struct{ stepBase }

func (s stopReplicasStep) performStep(ctx context.Context) error {
	fences, retained := s.step.Payload.Phase == regions.RestoreFenced, false
	nodes := map[string]bool{}
	err := s.statefulSetClient().pollStepCluster(ctx, volumePollInterval, func(ctx context.Context, seen clusterSnapshot) error {
		state := seen.states[s.step.Cluster]
		for _, pod := range state.AllPods() {
			nodes[pod.Node] = true
		}
		if !retained {
			if err := s.retainVolumes(ctx, seen, planner.ReplicaVolumes(state, truncateToMillisUTC(s.run.Now()))); err != nil {
				return err
			}
			retained = true
		}
		if err := s.terminateAllPods(ctx, seen); err != nil || s.step.Payload.Unconfirmed {
			return err
		}
		pods := podsToAwait(state)
		if fences {
			pods = state.AllPods()
		}
		if len(pods) > 0 {
			return pendingError("pod " + pods[0].ID.String() + " to terminate")
		}
		if at := slices.IndexFunc(state.Nodes, func(n regions.NodeState) bool { return nodes[n.Name] && !n.Ready }); at >= 0 && fences {
			return pendingError("node " + texts.SafeValue(state.Nodes[at].Name) + " to confirm that its replica has stopped")
		}
		return nil
	})
	if fences {
		return withHintIfTimedOut(err, "if the replicas cannot be stopped, re-run the command with --confirm-unfenced "+s.step.Cluster)
	}
	return withHintIfTimedOut(err, hintIfNodeIsLost)
}

// retainVolumes records the volumes, so that they are found after their PVCs are gone, and sets their PVs to Retain.
func (b stepBase) retainVolumes(ctx context.Context, seen clusterSnapshot, disks []regions.RetainedVolumeRef) error {
	if err := b.journalIntent(ctx, b.step.Summary, seen); err != nil {
		return err
	}
	err := b.run.State.Update(ctx, b.step.Cluster, func(r *regions.StateConfigMap) error {
		if b.step.Payload.Phase == regions.RestoreFenced {
			b.beginRestore(r, seen.states[b.step.Cluster])
			setRestorePhase(r, regions.RestoreFenced)
		}
		if b.step.Payload.Tombstone != nil { // this also ends any restore that was unfinished when the cluster was lost
			r.Restore = &regions.RestoreRecord{Phase: regions.RestoreFenced, Run: b.run.Run, At: truncateToMillisUTC(b.run.Now())}
		}
		for _, disk := range disks {
			if !slices.ContainsFunc(r.Retained, func(v regions.RetainedVolumeRef) bool { return v.UID == disk.UID }) {
				r.ForgetRetainedPV(disk.Volume) // recorded under an earlier PVC
			}
		}
		r.Retained = r.Retained.WithVolumes(disks)
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot record the volumes to retain in %s: %w", b.step.Cluster, err)
	}
	return pvRetention{b, disks}.retainPVs(ctx)
}

// terminateAllPods scales every StatefulSet to zero. It deletes the pods itself, because with OrderedReady the controller would wait for
// unready pods forever.
func (s stopReplicasStep) terminateAllPods(ctx context.Context, seen clusterSnapshot) error {
	state, scaled := seen.states[s.step.Cluster], false
	for i := range state.StatefulSets {
		sts := &state.StatefulSets[i]
		if sts.Replicas > 0 {
			if err := s.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, 0, sts.Partition); err != nil {
				return err
			}
		}
		scaled = scaled || sts.Replicas > 0 || sts.ObservedGeneration < sts.Generation
	}
	switch {
	case s.step.Payload.Unconfirmed:
		return nil // the controller may be down too
	case scaled:
		return pendingError("the StatefulSet controller in " + s.step.Cluster + " to scale down")
	}
	for _, r := range lists.Filter(replicas.WithReadReplicas(state), replicas.Replica.IsLive) {
		if err := s.statefulSetClient().deletePod(ctx, *r.Pod); err != nil {
			return err
		}
	}
	return nil
}

// detachVolumesStep moves the PVs of a stopped cluster to retained PVCs, except those that a restore is bringing in. The cluster need not
// be one of the plan's.
type detachVolumesStep struct{ stepBase }

func (s detachVolumesStep) performStep(ctx context.Context) error {
	var state regions.ClusterState
	err := s.statefulSetClient().pollStepCluster(ctx, volumePollInterval, func(ctx context.Context, seen clusterSnapshot) error {
		state = seen.states[s.step.Cluster]
		return s.deleteOutgoingPVCs(ctx, seen)
	})
	if err != nil {
		hint := "find the pod or finalizer that holds the PVC (kubectl describe pvc), then re-run the command"
		if s.run.plan.Recovery != nil && slices.Contains(s.run.plan.Recovery.Stopped, s.step.Cluster) {
			hint += ". If the cluster's controllers are down, add --confirm-unfenced " + s.step.Cluster
		}
		return withHintIfTimedOut(err, hint)
	}
	disks := lists.Filter(planner.OwnVolumes(state, state.UnaccountedRetainedPVs()), isOutgoingIn(state))
	disks = slices.DeleteFunc(disks, func(disk regions.RetainedVolumeRef) bool {
		return isStrandedReadReplica(state, disk.Replica) ||
			slices.ContainsFunc(state.Stored.Discarded, func(v regions.RetainedVolumeRef) bool { return v.Volume == disk.Volume })
	})
	if len(disks) == 0 {
		return nil
	}
	if err := s.journalIntent(ctx, s.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	return pvRetention{s.stepBase, disks}.createRetainedPVCs(ctx)
}

// deleteOutgoingPVCs returns a pendingError until only incoming volumes have a replica's PVC name.
func (s detachVolumesStep) deleteOutgoingPVCs(ctx context.Context, seen clusterSnapshot) error {
	state := seen.states[s.step.Cluster]
	if len(planner.ExpectedReplicas(state))+len(podsToAwait(state)) > 0 {
		return stalePlanError("replicas have been started again in " + state.Cluster)
	}
	isTerminating := func(disk regions.RetainedVolumeRef) bool {
		pvc := disk.FindPVC(state)
		return pvc != nil && pvc.Terminating
	}
	all := slices.DeleteFunc(planner.ReplicaVolumes(state, truncateToMillisUTC(s.run.Now())), func(disk regions.RetainedVolumeRef) bool {
		return isStrandedReadReplica(state, disk.Replica)
	})
	if disks := slices.DeleteFunc(lists.Filter(all, isOutgoingIn(state)), isTerminating); len(disks) > 0 {
		if err := s.retainVolumes(ctx, seen, disks); err != nil {
			return err
		}
		if err := (pvRetention{s.stepBase, disks}).forEachVolume(ctx, "delete", s.run.Volumes.DeletePVC); err != nil {
			return err
		}
		return pendingError("PVC " + texts.SafeValue(disks[0].PVC) + " in " + state.Cluster + " to be deleted")
	}
	if at := slices.IndexFunc(all, isTerminating); at >= 0 {
		return pendingError("PVC " + texts.SafeValue(all[at].PVC) + " in " + state.Cluster + " to be deleted")
	}
	return nil
}

// attachVolumesStep gives a cluster's incoming volumes their PVC names, once no cluster has an outgoing volume under such a name.
type attachVolumesStep struct{ stepBase }

func (s attachVolumesStep) performStep(ctx context.Context) error {
	var disks []regions.RetainedVolumeRef
	err := s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		disks = incomingVolumes(seen.states[s.step.Cluster])
		if err := s.requireOnlyIncomingVolumes(seen, false); err != nil {
			return err
		}
		return s.journalIntent(ctx, s.step.Summary, seen)
	})
	if err == nil {
		err = s.stopWorkspaces(ctx, []string{s.step.Cluster}) // a killed run's helper pod may still mount a volume
	}
	for _, disk := range disks {
		if err == nil {
			err = s.attachVolume(ctx, disk)
		}
	}
	if err != nil {
		return err
	}
	return s.run.State.Update(ctx, s.step.Cluster, func(r *regions.StateConfigMap) error {
		for _, disk := range disks {
			r.ForgetRetainedPV(disk.Volume)
		}
		return nil
	})
}

func (s attachVolumesStep) attachVolume(ctx context.Context, disk regions.RetainedVolumeRef) error {
	pvc := texts.SafeValue(disk.PVC)
	err := s.waiter().pollUntil(ctx, waitSpec{
		clusters: []string{s.step.Cluster}, timeout: s.waitTimeout(), pollInterval: volumePollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			err := s.run.Attacher.Attach(ctx, s.step.Cluster, disk)
			if errors.Is(err, ErrConflict) {
				return []string{fmt.Sprintf("PVC %s in %s to be bound to PV %s", pvc, s.step.Cluster, texts.SafeValue(disk.Volume))}, nil
			}
			return pendingIfRetryable(err, s.step.Cluster)
		},
	})
	if err != nil {
		return fmt.Errorf("cannot attach PV %s as PVC %s in %s: %w", texts.SafeValue(disk.Volume), pvc, s.step.Cluster, err)
	}
	return s.journalWrite("PersistentVolumeClaim/"+pvc, "")
}
