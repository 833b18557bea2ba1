package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// scaleDownStep terminates a pool's highest replica, which is no longer a member, and retains its volumes.
type scaleDownStep struct{ stepBase }

func (s scaleDownStep) targetReplica() regions.ReplicaID { return s.step.Payload.Targets[0] }

func (s scaleDownStep) performStep(ctx context.Context) error {
	var disks []regions.RetainedVolumeRef
	retainer := pvRetention{stepBase: s.stepBase}
	err := s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) (err error) {
		if disks, err = s.recordVolumesToRetain(ctx, seen); err != nil || s.step.Payload.KeepPVCNames {
			return err
		}
		retainer.disks = disks
		if err := s.scaleDownFirstIfUnmounted(ctx, seen, retainer); err != nil {
			return err
		}
		return withHintIfDenied(retainer.retainPVsAndDeletePVCs(ctx), hintIfScaleDownDenied)
	})
	if err != nil {
		return err
	}
	if err := s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context,
		seen clusterSnapshot,
	) error {
		return s.terminateReplica(ctx, seen, retainer)
	}); err != nil {
		return withHintIfDenied(err, hintIfDeleteDenied)
	}
	if err := retainer.createRetainedPVCs(ctx); err != nil {
		return err
	}
	if err := s.waitForDNSRecordRemoval(ctx); err != nil {
		return err
	}
	return s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		return s.finishScaleDown(ctx,
			seen, disks)
	})
}

// The member is decommissioned by now, so the scale-down can only be finished.
const hintIfScaleDownDenied = "allow the denied request, then re-run the command. quorate moves the PV to a PVC with a new name, so " +
	"that no new pod mounts its outdated data. To finish the scale-down without this protection, run `quorate apply --keep-pvc-names`"

// scaleDownFirstIfUnmounted scales the StatefulSet down before the PVCs are deleted if no pod has mounted them, and returns a
// pendingError until then. Otherwise they would be removed immediately, and the replica would start as a new member with new PVCs.
func (s scaleDownStep) scaleDownFirstIfUnmounted(ctx context.Context, seen clusterSnapshot, retainer pvRetention) error {
	id, state := s.targetReplica(), seen.states[s.step.Cluster]
	sts, pod := planner.FindStatefulSet(state, id.Pool), planner.FindPod(state, id)
	switch {
	case sts == nil, seen.replica(id).IsLive() && pod.Node != "":
	case sts.Replicas > *s.step.Payload.Replicas:
		if err := retainer.retainPVs(ctx); err != nil {
			return withHintIfDenied(err, hintIfScaleDownDenied)
		}
		return s.terminateReplica(ctx, seen, retainer)
	case sts.ObservedGeneration < sts.Generation:
		return pendingError("pod " + id.String() + " to terminate")
	}
	return nil
}

// recordVolumesToRetain first has another region confirm that the replica is no longer a member.
func (s scaleDownStep) recordVolumesToRetain(ctx context.Context, seen clusterSnapshot) ([]regions.RetainedVolumeRef, error) {
	id, state := s.targetReplica(), seen.states[s.step.Cluster]
	members, err := s.memberClient().listMembersOutsideRegion(ctx, seen, s.step.Region)
	if err != nil {
		return nil, err
	}
	if len(members.ForReplica(id))+len(recordedMembers(members, state.Stored.MembershipChangeOf(id))) > 0 {
		return nil, stalePlanError(id.String() + " is still a member of the database")
	}
	if err := s.journalIntent(ctx, s.step.Summary, seen); err != nil {
		return nil, err
	}
	var disks []regions.RetainedVolumeRef
	err = s.recordMembershipChange(ctx, id, regions.MemberLeaving, func(m *regions.MembershipChange) {
		m.Disks = mergeVolumeRecords(m.Disks, regions.VolumesToRetain(state, id, truncateToMillisUTC(s.run.Now())))
		disks = m.Disks
	})
	return volumesOfReplica(state, id, disks), err
}

// terminateReplica lowers the StatefulSet's replica count, and returns a pendingError until the pod and its PVCs are gone.
func (s scaleDownStep) terminateReplica(ctx context.Context, seen clusterSnapshot, retainer pvRetention) error {
	id, state, want := s.targetReplica(), seen.states[s.step.Cluster], *s.step.Payload.Replicas
	sts, pod := planner.FindStatefulSet(state, id.Pool), planner.FindPod(state, id)
	switch {
	case sts != nil && sts.Replicas > want+1:
		return stalePlanError(fmt.Sprintf("StatefulSet %s/%s now has %d replicas, so this step would terminate several pods at once",
			id.Cluster, id.Pool, sts.Replicas))
	case sts != nil && sts.Replicas > want:
		if err := s.statefulSetClient().setReplicasAndPartition(ctx, seen, sts, want, want); err != nil {
			return err
		}
		return pendingError("pod " + id.String() + " to terminate")
	case seen.replica(id).IsLive() && (pod.Orphaned != nil || sts == nil):
		if err := s.statefulSetClient().deletePod(ctx, *pod); err != nil {
			return err
		}
		return pendingError("pod " + id.String() + " to terminate")
	case pod != nil:
		return pendingError("pod " + id.String() + " to terminate")
	}
	return retainer.requirePVCsDeleted(state)
}

// dnsRemovalGracePeriod is how long a DNS record may outlive its pod before the run warns.
const dnsRemovalGracePeriod = time.Minute

// waitForDNSRecordRemoval waits until the replica's name no longer resolves to its pod, because another pod may get its address.
func (s scaleDownStep) waitForDNSRecordRemoval(ctx context.Context) error {
	name, began := dns.ReplicaName(s.run.Topology, s.targetReplica()), s.run.Now()
	return s.waiter().pollUntil(ctx, waitSpec{
		clusters: []string{s.step.Cluster}, timeout: dnsRemovalGracePeriod + s.waitTimeout(), pollInterval: dnsPollInterval,
		pending: func(ctx context.Context, v clusterSnapshot) ([]string, error) {
			if resolves, err := s.dnsChecker().resolvesToPodIP(ctx, v, s.targetReplica()); err == nil && !resolves {
				return nil, nil
			}
			if s.run.Now().Sub(began) < dnsRemovalGracePeriod {
				return []string{"the DNS record of " + s.targetReplica().String() + " to be removed"}, nil
			}
			s.emitNote("the DNS servers still resolve " + name + ". Check the DNS records with `quorate dns verify`")
			return nil, nil
		},
	})
}

// finishScaleDown clears the membership change, unless the StatefulSet created another PVC before it was scaled down.
func (s scaleDownStep) finishScaleDown(ctx context.Context, seen clusterSnapshot, disks []regions.RetainedVolumeRef) error {
	id, state := s.targetReplica(), seen.states[s.step.Cluster]
	if len(mergeVolumeRecords(disks, regions.VolumesToRetain(state, id, s.run.Now()))) > len(disks) {
		return stalePlanError("a new PVC was created for " + id.String() + " while the replica was being removed")
	}
	return s.clearMembershipChange(ctx, id, func(r *regions.StateConfigMap) {
		if s.step.Payload.KeepPVCNames {
			r.RetainedInPlace = mergeVolumeRecords(r.RetainedInPlace, slices.DeleteFunc(slices.Clone(disks),
				func(d regions.RetainedVolumeRef) bool { return d.FindPVC(state) == nil }))
		}
	})
}

// pvRetention moves PVs from their original PVCs to retained ones, in an order that never leaves a PV unclaimed or deletes it with its PVC.
type pvRetention struct {
	stepBase
	disks []regions.RetainedVolumeRef
}

func (k pvRetention) retainPVs(ctx context.Context) error {
	return k.forEachVolume(ctx, "retain the PV of", k.run.Volumes.Retain)
}

func (k pvRetention) retainPVsAndDeletePVCs(ctx context.Context) error {
	if err := k.retainPVs(ctx); err != nil {
		return err
	}
	return k.forEachVolume(ctx, "delete", k.run.Volumes.DeletePVC)
}

// requirePVCsDeleted returns a pendingError while any of the original PVCs exists.
func (k pvRetention) requirePVCsDeleted(state regions.ClusterState) error {
	for _, disk := range k.disks {
		if disk.FindPVC(state) != nil {
			return pendingError("PVC " + texts.SafeValue(disk.PVC) + " in " + state.Cluster + " to be deleted")
		}
	}
	return nil
}

// createRetainedPVCs binds the PVs to new PVCs. It retries on conflicts, because the controllers write these PVs too.
func (k pvRetention) createRetainedPVCs(ctx context.Context) error {
	began := k.run.Now()
	create := func(ctx context.Context, _ string, disk regions.RetainedVolumeRef) error {
		return k.createRetainedPVCIfAllowed(ctx, disk, began)
	}
	return k.waiter().pollUntil(ctx, waitSpec{
		clusters: []string{k.step.Cluster}, timeout: k.waitTimeout(), pollInterval: volumePollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			return pendingIfRetryable(k.forEachVolume(ctx, "create a retained PVC for the PV of", create), k.step.Cluster)
		},
	})
}

// resourceQuotaLag is how long a ResourceQuota may still count a PVC that was just deleted.
const resourceQuotaLag = 15 * time.Second

// createRetainedPVCIfAllowed tolerates a ResourceQuota or an admission policy that denies the retained PVC. The original PVC is gone, so
// failing could not undo anything and would only block the operation. The PV is retained and recorded, and its claimRef keeps other PVCs
// from binding.
func (k pvRetention) createRetainedPVCIfAllowed(ctx context.Context, disk regions.RetainedVolumeRef, began time.Time) error {
	cluster := k.step.Cluster
	err := k.run.Volumes.BindRetainedPVC(ctx, cluster, disk)
	if !errors.Is(err, ErrDenied) {
		return err
	}
	if k.run.Now().Sub(began) < min(resourceQuotaLag, k.waitTimeout()/2) {
		return pendingError("PVC " + texts.SafeValue(disk.RetainedPVCName()) + " in " + cluster + " to be admitted")
	}
	k.emitNote(fmt.Sprintf("PV %s in %s is retained, but creating a PVC for it failed: %s. To list retained "+
		"PVs, run `quorate volumes`", texts.SafeValue(disk.Volume), cluster, texts.SafeLine(err.Error())))
	return nil
}

func (k pvRetention) forEachVolume(ctx context.Context, operation string, do func(context.Context, string,
	regions.RetainedVolumeRef) error,
) error {
	for _, disk := range k.disks {
		pvc := "PersistentVolumeClaim/" + texts.SafeValue(disk.PVC)
		if err := do(ctx, k.step.Cluster, disk); err != nil {
			return fmt.Errorf("cannot %s %s in %s: %w", operation, pvc, k.step.Cluster, err)
		}
		if err := k.journalWrite(pvc, ""); err != nil {
			return err
		}
	}
	return nil
}

// mergeVolumeRecords takes the PV name from the newer list if a PVC is in both.
func mergeVolumeRecords(earlier, newer []regions.RetainedVolumeRef) []regions.RetainedVolumeRef {
	out := slices.Clone(earlier)
	for _, disk := range newer {
		if i := slices.IndexFunc(out, func(d regions.RetainedVolumeRef) bool { return d.UID == disk.UID }); i >= 0 {
			out[i].Volume = disk.Volume
			continue
		}
		out = append(out, disk)
	}
	return out
}

// volumesOfReplica filters the recorded volumes, so that a state ConfigMap cannot cause the deletion of another replica's PVC.
func volumesOfReplica(state regions.ClusterState, id regions.ReplicaID, disks []regions.RetainedVolumeRef) []regions.RetainedVolumeRef {
	return slices.DeleteFunc(slices.Clone(disks), func(d regions.RetainedVolumeRef) bool {
		return !regions.IsPVCOfReplica(state, regions.PVCState{Name: d.PVC}, id)
	})
}
