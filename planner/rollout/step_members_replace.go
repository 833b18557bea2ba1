package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// runGuardedReplacement runs an action on a replica that is being replaced. If that takes the replica down, it is guarded like a restart.
// An unready replica that the user named waits for no other, since those may have lost their volumes too, unless the database needs it.
func (b stepBase) runGuardedReplacement(ctx context.Context, takesDown []regions.ReplicaID, act func(context.Context,
	clusterSnapshot) error,
) error {
	if len(takesDown) == 0 {
		return b.recoveryGuard().runWhenSafe(ctx, nil, act)
	}
	g := b.disruptionGuard()
	g.policy.recoveryIfDown = !b.step.Payload.NewVolumesOnly
	return g.prepareAndRunWhenSafe(ctx, takesDown, restartReplicaStep{b}.transferLeadership, act)
}

// markReplacementDone marks the replacement as finished if this is its last step. The entry stays until the database has been checked, so
// that re-running the command does not replace the replica again.
func (b stepBase) markReplacementDone(ctx context.Context) error {
	later := b.run.plan.Steps[b.run.stepNumbers[b.step.ID]:]
	if slices.ContainsFunc(later, func(s planner.Step) bool {
		return s.Traits().HistoryChange == regions.ChangeReplaced && slices.Equal(s.Payload.Targets, b.step.Payload.Targets)
	}) {
		return nil
	}
	return b.recordMembershipChange(ctx, b.step.Payload.Targets[0], regions.MemberBeingReplaced,
		func(m *regions.MembershipChange) { m.Ended = true })
}

// beginReplacementStep records a replica's old member and volumes, so that no later run mistakes the new ones for them.
type beginReplacementStep struct{ stepBase }

func (g beginReplacementStep) performStep(ctx context.Context) error {
	takesDown := g.step.Payload.Targets
	if g.step.Payload.KeepsVolume {
		takesDown = nil
	}
	return g.runGuardedReplacement(ctx, takesDown, func(ctx context.Context, seen clusterSnapshot) error {
		id := g.step.Payload.Targets[0]
		previous, err := g.oldMemberIDs(ctx, seen, id)
		if err != nil {
			return err
		}
		if err := g.journalIntent(ctx, g.step.Summary, seen); err != nil {
			return err
		}
		return g.recordMembershipChange(ctx, id, regions.MemberBeingReplaced, func(m *regions.MembershipChange) {
			if m.Members = unionOfIDs(m.Members, previous); !g.step.Payload.KeepsVolume {
				m.Disks = mergeVolumeRecords(m.Disks, regions.VolumesToRetain(seen.states[id.Cluster], id,
					truncateToMillisUTC(g.run.Now())))
			}
		})
	})
}

// oldMemberIDs returns the members to remove. A successful listing also proves that the database has a quorum.
func (g beginReplacementStep) oldMemberIDs(ctx context.Context, seen clusterSnapshot, id regions.ReplicaID) ([]string, error) {
	if g.run.Profile.Members.List == nil || g.step.Payload.ReadReplica {
		return nil, nil
	}
	members, err := g.memberClient().listMembers(ctx, seen)
	if err != nil {
		return nil, err
	}
	own := members.ForReplica(id)
	if g.step.Payload.KeepsVolume && !g.run.Topology.UsesMemberList() {
		own = slices.DeleteFunc(own, func(m regions.DatabaseMember) bool { return m.Live })
	}
	if dead := unidentifiedDeadMembers(members, seen); len(dead) > 0 {
		g.emitNote(fmt.Sprintf("the database lists dead members that have no address (IDs: %s). If one of "+
			"them belonged to replica %s, remove that member from the database manually", strings.Join(dead, ", "), id))
	}
	return own.IDs(), nil
}

// replaceVolumeStep retains the recorded volumes and deletes their PVCs, so that the StatefulSet creates empty ones.
type replaceVolumeStep struct{ stepBase }

func (n replaceVolumeStep) targetReplica() regions.ReplicaID { return n.step.Payload.Targets[0] }

func (n replaceVolumeStep) performStep(ctx context.Context) error {
	retainer := pvRetention{stepBase: n.stepBase}
	err := n.runGuardedReplacement(ctx, n.step.Disrupts, func(ctx context.Context, seen clusterSnapshot) error {
		state := seen.states[n.step.Cluster]
		change := state.Stored.MembershipChangeOf(n.targetReplica())
		if change == nil {
			return stalePlanError("the replacement of " + n.targetReplica().String() + " is no longer recorded in the state ConfigMap, " +
				"so quorate " +
				"cannot identify the volume to replace")
		}
		if state.MemberList.Bootstraps() && !n.step.Payload.ReadReplica {
			return stalePlanError("the member list in " + state.Cluster + " is still in bootstrap mode, so a replica with an empty " +
				"volume " +
				"could bootstrap a second database")
		}
		retainer.disks = volumesOfReplica(state, n.targetReplica(), change.Disks)
		if err := cmp.Or(n.requireQuorumToDiscard(seen, retainer.disks), n.requireQuorumOfOthers(ctx, seen)); err != nil {
			return err
		}
		if err := n.journalIntent(ctx, n.step.Summary, seen); err != nil {
			return err
		}
		if err := n.recordNewlyBoundPVs(ctx, state, retainer.disks); err != nil {
			return err
		}
		if err := retainer.retainPVsAndDeletePVCs(ctx); err != nil {
			return err
		}
		return n.deleteOldPod(ctx, state, retainer)
	})
	if errors.Is(err, ErrDenied) {
		return withHintIfDenied(err, n.hintIfDenied(ctx, retainer.disks))
	}
	if err != nil {
		return err
	}
	err = n.pollAllClusters(ctx, n.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		state := seen.states[n.step.Cluster]
		// an unscheduled pod does not block PVC deletion
		if pod := planner.FindPod(state, n.targetReplica()); pod != nil && pod.Node != "" {
			if err := n.deleteOldPod(ctx, state, retainer); err != nil {
				return err
			}
		}
		return retainer.requirePVCsDeleted(state)
	})
	if err != nil {
		return err
	}
	return retainer.createRetainedPVCs(ctx)
}

// hintIfDenied says how to finish the replacement, and how to cancel it if the replica still serves with its member and all of its PVCs.
func (n replaceVolumeStep) hintIfDenied(ctx context.Context, disks []regions.RetainedVolumeRef) string {
	finish := "allow the denied request, then run `quorate replace " + n.targetReplica().String() + "`"
	state, err := n.run.observeCluster(ctx, n.step.Cluster)
	if err != nil {
		return finish
	}
	deleted := func(disk regions.RetainedVolumeRef) bool {
		pvc := disk.FindPVC(state)
		return pvc == nil || pvc.Terminating
	}
	if pod := planner.FindPod(state, n.targetReplica()); n.run.Topology.HasDynamicMembership() || pod == nil || !pod.IsUp() ||
		slices.ContainsFunc(disks, deleted) {
		return finish
	}
	return "to cancel the replacement, run `quorate apply`. To finish the replacement, " + finish
}

// recordNewlyBoundPVs updates disks and the state ConfigMap with the PVs that were bound after the PVCs were recorded.
func (n replaceVolumeStep) recordNewlyBoundPVs(ctx context.Context, state regions.ClusterState, disks []regions.RetainedVolumeRef) error {
	changed := false
	for i, disk := range disks {
		if pvc := disk.FindPVC(state); pvc != nil && pvc.Volume != disk.Volume {
			disks[i].Volume, changed = pvc.Volume, true
		}
	}
	if !changed {
		return nil
	}
	return n.recordMembershipChange(ctx, n.targetReplica(), regions.MemberBeingReplaced,
		func(m *regions.MembershipChange) { m.Disks = mergeVolumeRecords(m.Disks, disks) })
}

// deleteOldPod does nothing if the pod already has a new volume.
func (n replaceVolumeStep) deleteOldPod(ctx context.Context, state regions.ClusterState, retainer pvRetention) error {
	r := replicas.Of(state, n.targetReplica())
	hasNew := retainer.requirePVCsDeleted(state) == nil && len(regions.VolumesToRetain(state, n.targetReplica(), n.run.Now())) > 0
	if !r.IsLive() || hasNew {
		return nil
	}
	return n.statefulSetClient().deletePod(ctx, *r.Pod)
}

func (n replaceVolumeStep) verifyStep(ctx context.Context) error {
	if until := n.step.Payload.Condition; until != "" {
		if err := n.waiter().waitWithFreshRead(ctx, n.waiter().replicaWaitSpec(n.step.Payload.Targets, until, nil)); err != nil {
			return err
		}
	}
	return n.markReplacementDone(ctx)
}

// clearFinishedReplacements removes the membership changes that were only waiting for the health check.
func clearFinishedReplacements(r *regions.StateConfigMap) {
	for _, m := range r.MembershipChanges {
		if m.Ended {
			r.FinishMembershipChange(m.Replica)
		}
	}
}
