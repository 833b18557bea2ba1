package kube

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// DiscardVolume restores the PV's original reclaim policy, deletes the recorded PVC, and reports what remains. Call it repeatedly until
// nothing is awaited. The PVC is a retained PVC or a replica's PVC, and may already be gone.
//
// A PVC that still has its replica's name is deleted even without permissions on PVs, because their absence is why it was never renamed.
func (k volumeRetainer) DiscardVolume(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) (remains regions.DeletionRemnants,
	err error,
) {
	hasReplicaName := disk.MatchesReplica(scope.Pools)
	err = retryOnConflict(func() error {
		d, err := k.readLiveVolume(ctx, scope, disk)
		if d.pvc != nil && !hasReplicaName {
			if _, isRetained := parseRetainedPVC(k.name, scope.Deployment, d.pvc); !isRetained {
				return k.foreignPVCError(scope, disk)
			}
		}
		if err == nil {
			err = k.restoreReclaimPolicy(ctx, &d)
		}
		_, denied := errors.AsType[*Forbidden](err)
		if err != nil && (!denied || !hasReplicaName || !d.pvcRead) {
			return err
		}
		remains = d.deletionStatus(denied)
		if d.pvc == nil || d.pvc.DeletionTimestamp != nil {
			return nil
		}
		return k.deletePVCIfUnchanged(ctx, d.pvc)
	})
	if err != nil || remains.Awaited == "" || hasReplicaName {
		return remains, err
	}
	blocking, err := helperPodClient(k).deleteHelperPodsUsing(ctx, scope, disk.PVC)
	if blocking != "" {
		remains.Awaited += "; delete helper pod " + texts.SafeValue(blocking) + ", which quorate has no permission to delete"
	}
	return remains, err
}

// restoreReclaimPolicy undoes RetainVolume. If the PV is still reserved for its retained PVC, the same write sets the deleted PVC's UID
// in the claimRef. Without a UID, the PV would be Available and never be reclaimed.
func (k volumeRetainer) restoreReclaimPolicy(ctx context.Context, d *liveVolume) error {
	retention := d.retentionAnnotation()
	if retention == nil || retention.Reclaim == "" || d.recorded.UID == "" {
		return nil
	}
	spec := mergePatch{reclaimPolicyField: retention.Reclaim}
	switch {
	case d.isClaimedByRecordedPVC() && d.pv.Spec.PersistentVolumeReclaimPolicy == retention.Reclaim:
		return nil
	case d.isClaimedByRecordedPVC():
	case !d.claimRefHasName(retention.RetainedPVCName()) && !d.claimRefEquals(retention.PVC, retention.UID):
		return nil
	default:
		ref := d.pv.Spec.ClaimRef
		other, err := k.getPVC(ctx, d.scope.Namespace, ref.Name)
		if err != nil {
			return err
		}
		if d.isBoundTo(other, retention) {
			d.retainingPVC = other.Name
			return nil
		}
		spec["claimRef"] = claimRef(d.recorded.PVC, d.recorded.UID)
	}
	patched, err := k.patchPVIfUnchanged(ctx, d.pv, mergePatch{}, spec)
	if err == nil {
		d.pv = patched
	}
	return err
}

// isBoundTo reports whether the PV still belongs to a PVC other than the one that is being deleted.
func (d liveVolume) isBoundTo(other *corev1.PersistentVolumeClaim, retention *retentionInfo) bool {
	return other != nil && (string(other.UID) == retention.UID || other.Spec.VolumeName == d.pv.Name && string(other.UID) != d.recorded.UID)
}

// deletionStatus describes what remains of the PVC and PV. denied means that reading or patching the PV is forbidden.
func (d liveVolume) deletionStatus(denied bool) regions.DeletionRemnants {
	volume := "PV " + texts.SafeValue(d.recorded.Volume)
	switch {
	case d.pvc != nil:
		return regions.DeletionRemnants{Awaited: "PVC " + texts.SafeValue(d.recorded.PVC) + " to be deleted, which happens once no " +
			"pod uses it" +
			regions.FinalizersSuffix(d.pvc.Finalizers)}
	case d.retainingPVC != "":
		return regions.DeletionRemnants{Retained: true, Stays: volume + " was not deleted, because it belongs to retained PVC " +
			texts.SafeValue(d.retainingPVC)}
	case denied && d.pv == nil:
		return regions.DeletionRemnants{Stays: "no permission to read " + volume + ", so its deletion could not be verified"}
	case !d.isClaimedByRecordedPVC():
		return regions.DeletionRemnants{}
	case d.pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain:
		return regions.DeletionRemnants{Retained: true, Stays: volume + " has reclaim policy Retain, so the PV and " +
			describeBackingDisk(d.pv) +
			" were not deleted. Delete both manually"}
	case d.pv.Status.Message != "":
		return regions.DeletionRemnants{Awaited: volume + " to be deleted (" + texts.SafeValue(d.pv.Status.Message) + ")"}
	}
	return regions.DeletionRemnants{Awaited: volume + " to be deleted by its provisioner" + regions.FinalizersSuffix(d.pv.Finalizers)}
}

// describeBackingDisk identifies the disk behind a PV in its provider's terms.
func describeBackingDisk(volume *corev1.PersistentVolume) string {
	switch source := volume.Spec.PersistentVolumeSource; {
	case source.CSI != nil:
		return "disk " + texts.SafeValue(source.CSI.VolumeHandle) + " of " + texts.SafeValue(source.CSI.Driver)
	case source.Local != nil:
		return texts.SafeValue(source.Local.Path) + " on its node"
	case source.HostPath != nil:
		return texts.SafeValue(source.HostPath.Path) + " on its node"
	case source.NFS != nil:
		return texts.SafeValue(source.NFS.Server + ":" + source.NFS.Path)
	}
	return "its backing disk (see the PV's spec)"
}
