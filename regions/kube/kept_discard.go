package kube

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// DiscardDisk restores the PV's original reclaim policy, deletes the recorded PVC, and reports what remains. Call it repeatedly until
// nothing is awaited. The PVC is a retained PVC or a replica's PVC, and may already be gone.
//
// A PVC that still has its replica's name is deleted even without permissions on PVs, because their absence is why it was never renamed.
func (k keptDisks) DiscardDisk(ctx context.Context, scope Scope, disk regions.GivenUp) (remains regions.Remains, err error) {
	left := disk.OfItsReplica(scope.Pools)
	err = again(func() error {
		d, err := k.find(ctx, scope, disk)
		if d.claim != nil && !left {
			if _, kept := keptDisk(k.name, scope.Deployment, d.claim); !kept {
				return k.strange(scope, disk)
			}
		}
		if err == nil {
			err = k.reclaimAsBefore(ctx, &d)
		}
		_, denied := errors.AsType[*Forbidden](err)
		if err != nil && (!denied || !left || !d.looked) {
			return err
		}
		remains = d.remains(denied)
		if d.claim == nil || d.claim.DeletionTimestamp != nil {
			return nil
		}
		return k.deleteClaim(ctx, d.claim)
	})
	return remains, err
}

// reclaimAsBefore undoes RetainVolume. If the PV is still reserved for its retained PVC, the same write sets the deleted PVC's UID in the
// claimRef. Without a UID, the PV would be Available and never be reclaimed.
func (k keptDisks) reclaimAsBefore(ctx context.Context, d *foundDisk) error {
	note := d.note()
	if note == nil || note.Reclaim == "" || d.disk.UID == "" {
		return nil
	}
	spec := fields{reclaimField: note.Reclaim}
	switch {
	case d.held() && d.volume.Spec.PersistentVolumeReclaimPolicy == note.Reclaim:
		return nil
	case d.held():
	case !d.aimsAt(note.KeptName()) && !d.points(note.Claim, note.UID):
		return nil
	default:
		ref := d.volume.Spec.ClaimRef
		other, err := k.claim(ctx, d.scope.Namespace, ref.Name)
		if err != nil {
			return err
		}
		if d.isBoundTo(other, note) {
			d.keeper = other.Name
			return nil
		}
		spec["claimRef"] = claimRef(d.disk.Claim, d.disk.UID)
	}
	patched, err := k.patchVolume(ctx, d.volume, fields{}, spec)
	if err == nil {
		d.volume = patched
	}
	return err
}

// isBoundTo reports whether the PV still belongs to a PVC other than the one that is being deleted.
func (d foundDisk) isBoundTo(other *corev1.PersistentVolumeClaim, note *keptNote) bool {
	return other != nil && (string(other.UID) == note.UID || other.Spec.VolumeName == d.volume.Name && string(other.UID) != d.disk.UID)
}

// remains describes what remains of the PVC and PV. denied means that reading or patching the PV is forbidden.
func (d foundDisk) remains(denied bool) regions.Remains {
	volume := "PV " + regions.InLine(d.disk.Volume)
	switch {
	case d.claim != nil:
		return regions.Remains{Awaited: "PVC " + regions.InLine(d.disk.Claim) + " to be deleted, which happens once no pod uses it" +
			regions.FinalizersSuffix(d.claim.Finalizers)}
	case d.keeper != "":
		return regions.Remains{Retained: true, Stays: volume + " was not deleted, because it belongs to retained PVC " +
			regions.InLine(d.keeper)}
	case denied && d.volume == nil:
		return regions.Remains{Stays: "no permission to read " + volume + ", so its deletion could not be verified"}
	case !d.held():
		return regions.Remains{}
	case d.volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain:
		return regions.Remains{Retained: true, Stays: volume + " has reclaim policy Retain, so the PV and " + atProvider(d.volume) +
			" were not deleted. Delete both manually"}
	case d.volume.Status.Message != "":
		return regions.Remains{Awaited: volume + " to be deleted (" + regions.InLine(d.volume.Status.Message) + ")"}
	}
	return regions.Remains{Awaited: volume + " to be deleted by its provisioner" + regions.FinalizersSuffix(d.volume.Finalizers)}
}

// atProvider identifies the disk behind a PV in its provider's terms.
func atProvider(volume *corev1.PersistentVolume) string {
	switch source := volume.Spec.PersistentVolumeSource; {
	case source.CSI != nil:
		return "disk " + regions.InLine(source.CSI.VolumeHandle) + " of " + regions.InLine(source.CSI.Driver)
	case source.Local != nil:
		return regions.InLine(source.Local.Path) + " on its node"
	case source.HostPath != nil:
		return regions.InLine(source.HostPath.Path) + " on its node"
	case source.NFS != nil:
		return regions.InLine(source.NFS.Server + ":" + source.NFS.Path)
	}
	return "its backing disk (see the PV's spec)"
}
