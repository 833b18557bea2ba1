package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// cancelRemovalStep cancels a removal or a replacement that an earlier run started.
type cancelRemovalStep struct{ stepBase }

func (r cancelRemovalStep) performStep(ctx context.Context) error {
	if err := r.journalIntent(ctx, r.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	if r.run.Profile.Members.List != nil {
		if err := r.memberClient().pollMembers(ctx, r.waitTimeout(), r.recommissionTargets); err != nil {
			return err
		}
	}
	return r.pollAllClusters(ctx, r.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		for _, id := range r.step.Payload.Targets {
			state, reachable := seen.states[id.Cluster]
			if !reachable {
				continue // the plan skips this cluster
			}
			if err := r.cancelMembershipChange(ctx, state, id); err != nil {
				return err
			}
		}
		return nil
	})
}

// cancelMembershipChange clears the membership change of a replica that stays, and restores the reclaim policy of its PVs.
func (r cancelRemovalStep) cancelMembershipChange(ctx context.Context, state regions.ClusterState, id regions.ReplicaID) error {
	change := state.Stored.MembershipChangeOf(id)
	if change == nil {
		return r.clearMembershipChange(ctx, id, noStateChange)
	}
	var restored []string
	var unbound []regions.RetainedVolumeRef
	for _, disk := range volumesOfReplica(state, id, change.Disks) {
		pvc := disk.FindPVC(state)
		bound := pvc != nil && !pvc.Terminating
		if bound && disk.Volume != "" {
			switch done, err := r.run.Retention.Restore(ctx, id.Cluster, disk); {
			case errors.Is(err, ErrDenied):
				r.emitNote(fmt.Sprintf("cannot restore the original reclaim policy of PV %s (replica %s): "+
					"%s. The policy may still be Retain. Check the PV with `quorate volumes`", texts.SafeValue(disk.Volume), id,
					texts.SafeLine(err.Error())))
			case err != nil:
				return fmt.Errorf("cannot restore the reclaim policy of PV %s in %s: %w", texts.SafeValue(disk.Volume), id.Cluster, err)
			case done:
				restored = append(restored, disk.Volume)
			default:
				bound = false
			}
		}
		if !bound {
			unbound = append(unbound, disk)
		}
	}
	if err := r.finishRetaining(ctx, state, *change, unbound); err != nil {
		return err
	}
	return r.clearMembershipChange(ctx, id, func(record *regions.StateConfigMap) {
		for _, volume := range restored {
			record.ForgetRetainedPV(volume)
		}
	})
}

// finishRetaining retains the PVs whose original PVCs are terminating or gone. If the replica's member still depends on one of them, the
// replacement can no longer be cancelled: it stays recorded, and the error says how to finish it.
func (r cancelRemovalStep) finishRetaining(ctx context.Context, state regions.ClusterState, change regions.MembershipChange,
	disks []regions.RetainedVolumeRef,
) error {
	if len(disks) == 0 {
		return nil
	}
	id, retainer := change.Replica, pvRetention{stepBase: r.stepBase, disks: disks}
	retainer.step.Cluster = id.Cluster
	if err := retainer.retainPVs(ctx); err != nil {
		return err
	}
	retainer.disks = slices.DeleteFunc(slices.Clone(disks), func(disk regions.RetainedVolumeRef) bool { return disk.FindPVC(state) != nil })
	if err := retainer.createRetainedPVCs(ctx); err != nil {
		return err
	}
	// they are from a replacement that preceded the scale-down
	if change.Kind == regions.MemberLeaving && len(retainer.disks) == len(disks) {
		return nil
	}
	if err := r.recordMembershipChange(ctx, id, regions.MemberBeingReplaced, func(*regions.MembershipChange) {}); err != nil {
		return err
	}
	return needsReplaceError{fmt.Errorf("cannot cancel the replacement of %s, because PVC %s is already deleted. The PV is retained", id,
		texts.SafeValue(disks[0].PVC)), id}
}

// membersToRecommission returns the members of a replica that the database is decommissioning.
func (r cancelRemovalStep) membersToRecommission(
	ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers, id regions.ReplicaID,
) (regions.DatabaseMembers, error) {
	state, reachable := seen.states[id.Cluster]
	change := state.Stored.MembershipChangeOf(id)
	if change == nil { // a forced removal writes nothing to the replica's cluster
		own := replicas.DecommissioningMember(members, id)
		if len(own) == 0 || !reachable {
			return own, nil
		}
		// Once the member is recommissioned, only this entry tells a re-run that the replica may still be draining.
		return own, r.recordMembershipChange(ctx, id, regions.MemberLeaving, func(m *regions.MembershipChange) { m.Members = own.IDs() })
	}
	own := recordedMembers(members, change)
	if change.Kind == regions.MemberLeaving || len(own) == 0 {
		own = members.ForReplica(id) // the database is the source of truth, whatever IDs are recorded
	}
	exists := planner.FindPod(state, id) != nil || len(regions.VolumesToRetain(state, id, r.run.Now())) > 0
	unnamed := r.run.Profile.Members.StopsBeforeRemoval() && len(recordedMembers(members, change)) > 0
	if len(own) == 0 && exists && !unnamed && change.Kind != regions.MemberJoining {
		return nil, stalePlanError(id.String() + " has already been removed from the database")
	}
	return slices.DeleteFunc(own, func(m regions.DatabaseMember) bool { return !m.Removing }), nil
}
