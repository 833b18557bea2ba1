package kube

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// annotationBoundByController marks a PV whose claimRef the controller set and may therefore clear (kubernetes,
// pkg/controller/volume/persistentvolume, unbindVolume).
const annotationBoundByController = "pv.kubernetes.io/bound-by-controller"

// volumeRetainer retains the PVs of removed or replaced replicas, and deletes them on request.
//
// Its input comes from the state ConfigMap, which anyone with write access to the namespace can forge, while PVs are cluster-scoped. It
// therefore only modifies a PV whose claimRef names the recorded PVC, and only trusts the annotation on the PV itself. It patches PVs but
// never deletes them, which is left to their provisioners.
type volumeRetainer struct{ *connection }

// RetainVolume sets the PV's reclaim policy to Retain, annotates it with its replica and original policy, and verifies the result. It
// does nothing if the PVC has no PV or the PV is already retained. It returns an ObjectChangedError if the PVC is bound to a different PV
// than the recorded one.
func (k volumeRetainer) RetainVolume(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) error {
	return k.withLiveVolume(ctx, scope, disk, func(d liveVolume) error {
		if d.pvc != nil && d.pvc.Spec.VolumeName != disk.Volume {
			return k.preconditionError(d, "the PVC is bound to a different PV than the one recorded in the state ConfigMap")
		}
		if !d.isClaimedByRecordedPVC() || d.isRetained() {
			return nil
		}
		retention := d.retentionAnnotation()
		if retention == nil {
			retention = &retentionInfo{Deployment: scope.Deployment, RetainedVolumeRef: disk, Reclaim: d.originalReclaimPolicy()}
		}
		_, err := k.annotateAndRetain(ctx, d.pv, retention, "")
		if err != nil {
			return err
		}
		if d.pv, err = k.getPV(ctx, disk.Volume); err == nil && d.isClaimedByRecordedPVC() && !d.isRetained() {
			return fmt.Errorf("cluster %s: the reclaim policy of PersistentVolume/%s was set to Retain, but something in the cluster "+
				"reverted it. The PVC was not changed. Check for a controller or admission webhook that sets the reclaim policy",
				k.name, disk.Volume)
		}
		return err
	})
}

// DeleteReplicaPVC deletes the recorded PVC, which disappears once no pod uses it. A missing or terminating PVC is not an error. It
// returns an ObjectChangedError while the PV is not retained or not bound yet.
func (k volumeRetainer) DeleteReplicaPVC(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) error {
	return k.withLiveVolume(ctx, scope, disk, func(d liveVolume) error {
		switch {
		case d.pvc == nil || d.pvc.DeletionTimestamp != nil:
			return nil
		case d.pvc.Spec.VolumeName != disk.Volume:
			return k.preconditionError(d, "the PVC is bound to a different PV than the one recorded in the state ConfigMap")
		case d.isBindingInProgress():
			return k.preconditionError(d, "the PVC is still being bound to its PV")
		case d.isClaimedByRecordedPVC() && !d.isRetained():
			return k.preconditionError(d, "the PV's reclaim policy is not Retain, so deleting the PVC would also delete the PV")
		}
		return k.deletePVCIfUnchanged(ctx, d.pvc)
	})
}

// RebindRetainedVolume points the PV's claimRef at the name of the retained PVC in one write, and then creates that PVC. It does nothing if
// RetainVolume found no PV or the PV is terminating. It returns an ObjectChangedError while the original PVC exists. It also reverts
// an interrupted AttachVolume.
func (k volumeRetainer) RebindRetainedVolume(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) error {
	return k.withLiveVolume(ctx, scope, disk, func(d liveVolume) error {
		switch {
		case d.pvc != nil:
			return k.preconditionError(d, "the PVC has not been deleted yet")
		case d.interruptedAttachment() != nil:
			return k.cancelAttachment(ctx, scope, disk)
		case d.retentionAnnotation() == nil || d.pv.DeletionTimestamp != nil || !d.isClaimedByRecordedPVC() &&
			!d.isReservedForRetainedPVC():
			return nil
		}
		retainedPVC, err := k.getPVC(ctx, scope.Namespace, disk.RetainedPVCName())
		if err != nil {
			return err
		}
		if retainedPVC != nil && retainedPVC.Spec.VolumeName != disk.Volume {
			return fmt.Errorf("cluster %s: cannot create PVC %s to retain PersistentVolume/%s, because a PVC with that name exists for "+
				"another PV. Delete the existing PVC, then re-run the command", k.name, disk.RetainedPVCName(), disk.Volume)
		}
		if d.isClaimedByRecordedPVC() {
			spec := mergePatch{reclaimPolicyField: corev1.PersistentVolumeReclaimRetain, "claimRef": claimRef(disk.RetainedPVCName(), nil)}
			if _, err := k.patchPVIfUnchanged(ctx, d.pv, mergePatch{annotationBoundByController: nil}, spec); err != nil {
				return err
			}
		}
		if retainedPVC != nil {
			return nil
		}
		return k.createPVC(ctx, newRetainedPVC(scope, disk.RetainedPVCName(), d.pv))
	})
}

// newRetainedPVC returns the PVC that holds a retained PV. It sets volumeName, so it binds immediately, even with WaitForFirstConsumer, and
// nothing is provisioned for it.
func newRetainedPVC(scope Scope, name string, volume *corev1.PersistentVolume) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: scope.Namespace, Name: name,
			Labels:      map[string]string{managedByLabel: ManagerQuorate, instanceLabel: scope.Deployment},
			Annotations: map[string]string{annotationRetained: volume.Annotations[annotationRetained]},
		},
		Spec: corev1.PersistentVolumeClaimSpec{
			VolumeName: volume.Name, AccessModes: volume.Spec.AccessModes, VolumeMode: volume.Spec.VolumeMode,
			StorageClassName:          &volume.Spec.StorageClassName, // set even if empty, to prevent defaulting
			VolumeAttributesClassName: volume.Spec.VolumeAttributesClassName,
			Resources: corev1.VolumeResourceRequirements{
				Requests: corev1.ResourceList{corev1.ResourceStorage: *volume.Spec.Capacity.Storage()},
			},
		},
	}
}

// withLiveVolume checks that the recorded PVC belongs to a replica in the scope, reads the PVC and its PV, and calls act, retrying on
// conflicts.
func (k volumeRetainer) withLiveVolume(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef, act func(liveVolume) error) error {
	if disk.Replica.Cluster != k.name || !disk.MatchesReplica(scope.Pools) {
		return k.foreignPVCError(scope, disk)
	}
	return retryOnConflict(func() error {
		d, err := k.readLiveVolume(ctx, scope, disk)
		if err != nil {
			return err
		}
		return act(d)
	})
}

// retryOnConflict repeats a read-modify-write a few times if it races with a controller.
func retryOnConflict(try func() error) (err error) {
	const attempts = 5
	for range attempts {
		if err = try(); !apierrors.IsConflict(err) {
			break
		}
	}
	return err
}

func (k volumeRetainer) readLiveVolume(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) (liveVolume, error) {
	d := liveVolume{scope: scope, recorded: disk}
	pvc, err := k.getPVC(ctx, scope.Namespace, disk.PVC)
	if err != nil {
		return d, err
	}
	if pvc != nil && string(pvc.UID) == disk.UID {
		d.pvc = pvc
	}
	d.pvcRead = true
	d.pv, err = k.getPV(ctx, disk.Volume)
	return d, err
}

func (k volumeRetainer) foreignPVCError(scope Scope, disk regions.RetainedVolumeRef) error {
	return fmt.Errorf("cluster %s: the state ConfigMap lists PVC %s for replica %s, but the PVC does not belong to that replica. The "+
		"PVC was not changed. Remove the PVC's entry from ConfigMap/%s/%s", k.name, texts.SafeValue(disk.PVC),
		texts.SafeValue(disk.Replica.String()), scope.Namespace, regions.StateConfigMapName(scope.Deployment))
}

func (k volumeRetainer) preconditionError(d liveVolume, reason string) error {
	return &ObjectChangedError{Cluster: k.name, Object: pvcObjectRef(d.scope.Namespace, d.recorded.PVC), Err: errors.New(reason)}
}
