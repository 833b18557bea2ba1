package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recordRestoreStep moves a restore to its next phase in every remaining cluster.
type recordRestoreStep struct{ stepBase }

func (s recordRestoreStep) performStep(ctx context.Context) error {
	return s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		var err error
		update := s.finishRestore
		switch s.step.Payload.Phase {
		case regions.RestoreSwitching:
			update = s.beginRestore
		case regions.RestoreStarting:
			update, err = s.markSwitched, s.requireOnlyIncomingVolumes(seen, true)
		case regions.RestoreDone, regions.RestoreFenced:
		}
		if err != nil {
			return err
		}
		return s.updateRestoreRecords(ctx, seen, update)
	})
}

// updateRestoreRecords changes the state ConfigMap of every remaining cluster.
func (b stepBase) updateRestoreRecords(ctx context.Context, seen clusterSnapshot,
	update func(*regions.StateConfigMap, regions.ClusterState),
) error {
	if err := b.journalIntent(ctx, b.step.Summary, seen); err != nil {
		return err
	}
	for _, cluster := range b.run.activeClusters() {
		err := b.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error { update(r, seen.states[cluster]); return nil })
		if err != nil {
			return fmt.Errorf("cannot record the restore in the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}

// beginRestore records that the cluster's volumes are about to be exchanged. If it replaces an unfinished restore, an undo still returns
// to the volumes from before that one.
func (b stepBase) beginRestore(r *regions.StateConfigMap, state regions.ClusterState) {
	recovery, old := b.run.plan.Recovery, r.Restore
	undoes := recovery.Operation == planner.OperationUndo
	next := regions.RestoreRecord{
		ID: recovery.ID, Snapshot: recovery.Snapshot, Members: recovery.Members, PreviousID: r.Database.ClusterID,
		Previous: planner.PreviousVolumes(state, truncateToMillisUTC(b.run.Now())), PreviousImage: recovery.PreviousImages[state.Cluster],
	}
	switch {
	case old != nil && old.ID == recovery.ID && (undoes || !old.Undone):
		next = *old
	case old.IsUnfinished():
		next.PreviousID, next.Previous, next.PreviousImage = old.PreviousID, old.Previous, old.PreviousImage
	}
	next.Phase, next.Undone, next.Incoming = regions.RestoreSwitching, undoes, nil
	if undoes {
		next.Incoming = next.Previous
	} else {
		next.Data, next.Image = nil, b.desiredImage(state.Cluster)
	}
	next.NewCA, r.Restore = recovery.NewCA, &next
}

// desiredImage returns the database image in a cluster's overlay, or "".
func (b stepBase) desiredImage(cluster string) string {
	for _, object := range b.run.Desired[cluster] {
		if spec, _ := object["spec"].(map[string]any); object["kind"] == "StatefulSet" {
			template, _ := spec["template"].(map[string]any)
			return planner.DatabaseImage(template, b.run.Topology, b.run.Profile)
		}
	}
	return ""
}

// markSwitched forgets what described the previous database. Its ID is cleared in every cluster before any records the next one, so
// that the state ConfigMaps never disagree.
func (s recordRestoreStep) markSwitched(r *regions.StateConfigMap, _ regions.ClusterState) {
	r.Database.ClusterID, r.Database.Installed, r.Database.Unverified = "", cmp.Or(r.Database.Installed, s.run.Run), s.run.Run
	if s.run.plan.Recovery.Operation != planner.OperationUndo {
		for _, change := range r.MembershipChanges {
			r.FinishMembershipChange(change.Replica)
		}
		r.Restart, r.Returning, r.Upgrade = nil, nil, nil
	}
	setRestorePhase(r, regions.RestoreStarting)
}

func (s recordRestoreStep) finishRestore(r *regions.StateConfigMap, _ regions.ClusterState) {
	if r.Restore != nil && r.Restore.Undone {
		r.Database.ClusterID = r.Restore.PreviousID
	}
	setRestorePhase(r, regions.RestoreDone)
}

func setRestorePhase(r *regions.StateConfigMap, phase regions.RestorePhase) {
	if r.Restore != nil {
		next := *r.Restore
		next.Phase, r.Restore = phase, &next
	}
}

// requireOnlyIncomingVolumes fails if a cluster still has a volume of the replaced database under a replica's PVC name, or could create
// one. With complete, each incoming volume must also have its name.
func (b stepBase) requireOnlyIncomingVolumes(seen clusterSnapshot, complete bool) error {
	for _, state := range seen.sortedStates() {
		record := state.Stored.Restore
		if record == nil || record.ID != b.run.plan.Recovery.ID {
			return stalePlanError("the state ConfigMap in " + state.Cluster + " no longer records this restore")
		}
		if record.Phase != regions.RestoreSwitching {
			continue
		}
		current := slices.DeleteFunc(planner.ReplicaVolumes(state, b.run.Now()), func(v regions.RetainedVolumeRef) bool {
			return state.IsReadReplica(v.Replica)
		})
		if at := slices.IndexFunc(current, isOutgoingIn(state)); at >= 0 && !(record.Undone && planner.HasOriginalPVCs(state)) {
			return stalePlanError(fmt.Sprintf("PVC %s in %s does not belong to the restore. Another client may have scaled the "+
				"StatefulSet up", texts.SafeValue(current[at].PVC), state.Cluster))
		}
		for _, disk := range incomingVolumes(state) {
			isAttached := func(v regions.RetainedVolumeRef) bool { return v.PVC == disk.PVC && v.Volume == disk.Volume }
			if complete && !slices.ContainsFunc(current, isAttached) {
				return pendingError("PVC " + texts.SafeValue(disk.PVC) + " in " + state.Cluster + " to be bound to its new volume")
			}
		}
	}
	return nil
}

// incomingVolumes returns the volumes that an unfinished restore gives the cluster's replicas.
func incomingVolumes(state regions.ClusterState) []regions.RetainedVolumeRef {
	if record := state.Stored.Restore; record.IsUnfinished() && record.Phase != regions.RestoreFenced {
		return planner.OwnVolumes(state, record.Incoming)
	}
	return nil
}

// isOutgoingIn returns a test for the volumes that are not incoming.
func isOutgoingIn(state regions.ClusterState) func(regions.RetainedVolumeRef) bool {
	incoming := incomingVolumes(state)
	return func(disk regions.RetainedVolumeRef) bool {
		return !slices.ContainsFunc(incoming, func(v regions.RetainedVolumeRef) bool { return v.Volume == disk.Volume })
	}
}

// restoreGuard wraps every write of a state ConfigMap. It stops a run that was planned before a restore began, and notes in the restore's
// record which run has last worked on it.
type restoreGuard struct {
	StateConfigMaps
	x *planExecution
}

func (g restoreGuard) Update(ctx context.Context, cluster string, change func(*regions.StateConfigMap) error) error {
	recovery := g.x.plan.Recovery
	return g.StateConfigMaps.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
		if recovery == nil && !g.x.plan.Destroys && r.Restore.IsUnfinished() && slices.Contains(g.x.activeClusters(), cluster) {
			refusal := planner.UnfinishedRestoreRefusal(cluster, *r.Restore)
			err := hintedError{errors.New(refusal.Message), refusal.Hint}
			g.x.lock.markLost(err) // no other write may follow either
			return err
		}
		if err := change(r); err != nil {
			return err
		}
		if isRecordOf(recovery, r.Restore) && r.Restore.Run != g.x.Run {
			next := *r.Restore
			next.Run, next.Epoch, next.At = g.x.Run, r.Epoch, truncateToMillisUTC(g.x.Now())
			r.Restore = &next
		}
		return nil
	})
}

// isRecordOf reports whether a record describes the plan's operation. An undo has the ID of the restore that it reverts.
func isRecordOf(recovery *planner.Recovery, record *regions.RestoreRecord) bool {
	return recovery != nil && record != nil && record.ID == recovery.ID && record.Undone == (recovery.Operation == planner.OperationUndo)
}

// acceptDatabaseIDStep replaces the recorded database ID with the one that the user has accepted, if the replicas still report it.
type acceptDatabaseIDStep struct{ stepBase }

func (s acceptDatabaseIDStep) performStep(ctx context.Context) error {
	wanted := s.step.Payload.DatabaseID
	return s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		id, missing, err := s.databaseClient().agreedClusterID(ctx, seen, "")
		switch {
		case err != nil:
			return err
		case len(missing) > 0 || id == "":
			return pendingError(cmp.Or(summarisePending(missing), "a ready replica to report the database ID"))
		case id != wanted:
			return stalePlanError("the replicas now report database ID " + texts.SafeValue(id))
		}
		return s.updateRestoreRecords(ctx, seen, func(r *regions.StateConfigMap, _ regions.ClusterState) { r.Database.ClusterID = wanted })
	})
}
