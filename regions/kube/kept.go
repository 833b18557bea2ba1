package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// boundByController marks a PV whose claimRef the controller set and may therefore clear (kubernetes,
// pkg/controller/volume/persistentvolume, unbindVolume).
const boundByController = "pv.kubernetes.io/bound-by-controller"

// keptDisks retains the PVs of removed or replaced replicas, and deletes them on request.
//
// Its input comes from the state ConfigMap, which anyone with write access to the namespace can forge, while PVs are cluster-scoped. It
// therefore only modifies a PV whose claimRef names the recorded PVC, and only trusts the annotation on the PV itself. It patches PVs but
// never deletes them, which is left to their provisioners.
type keptDisks struct{ *connection }

// RetainVolume sets the PV's reclaim policy to Retain, annotates it with its replica and original policy, and verifies the result. It
// does nothing if the PVC has no PV or the PV is already retained. It returns an ObjectChangedError if the PVC is bound to a different PV
// than the recorded one.
func (k keptDisks) RetainVolume(ctx context.Context, scope Scope, disk regions.GivenUp) error {
	return k.onDisk(ctx, scope, disk, func(d foundDisk) error {
		if d.claim != nil && d.claim.Spec.VolumeName != disk.Volume {
			return k.notYet(d, "the PVC is bound to a different PV than the one recorded in the state ConfigMap")
		}
		if !d.held() || d.retained() {
			return nil
		}
		note := d.note()
		if note == nil {
			note = &keptNote{Deployment: scope.Deployment, GivenUp: disk, Reclaim: d.volume.Spec.PersistentVolumeReclaimPolicy}
		}
		text, err := json.Marshal(note)
		if err != nil {
			return fmt.Errorf("cluster %s: cannot encode the retention annotation for PVC %s: %w", k.name, disk.Claim, err)
		}
		spec := fields{reclaimField: corev1.PersistentVolumeReclaimRetain}
		if _, err := k.patchVolume(ctx, d.volume, fields{keptAnnotation: string(text)}, spec); err != nil {
			return err
		}
		if d.volume, err = k.volume(ctx, disk.Volume); err == nil && d.held() && !d.retained() {
			return fmt.Errorf("cluster %s: the reclaim policy of PersistentVolume/%s was set to Retain, but something in the cluster "+
				"reverted it. The PVC was not changed. Check for a controller or admission webhook that sets the reclaim policy",
				k.name, disk.Volume)
		}
		return err
	})
}

// GiveUpClaim deletes the recorded PVC, which disappears once no pod uses it. A missing or terminating PVC is not an error. It returns an
// ObjectChangedError while the PV is not retained or not bound yet.
func (k keptDisks) GiveUpClaim(ctx context.Context, scope Scope, disk regions.GivenUp) error {
	return k.onDisk(ctx, scope, disk, func(d foundDisk) error {
		switch {
		case d.claim == nil || d.claim.DeletionTimestamp != nil:
			return nil
		case d.claim.Spec.VolumeName != disk.Volume:
			return k.notYet(d, "the PVC is bound to a different PV than the one recorded in the state ConfigMap")
		case d.binding():
			return k.notYet(d, "the PVC is still being bound to its PV")
		case d.held() && !d.retained():
			return k.notYet(d, "the PV's reclaim policy is not Retain, so deleting the PVC would also delete the PV")
		}
		return k.deleteClaim(ctx, d.claim)
	})
}

// KeepVolume points the PV's claimRef at the name of the retained PVC in one write, and then creates that PVC. It does nothing if
// RetainVolume found no PV or the PV is terminating. It returns an ObjectChangedError while the original PVC exists.
func (k keptDisks) KeepVolume(ctx context.Context, scope Scope, disk regions.GivenUp) error {
	return k.onDisk(ctx, scope, disk, func(d foundDisk) error {
		switch {
		case d.claim != nil:
			return k.notYet(d, "the PVC has not been deleted yet")
		case d.note() == nil || d.volume.DeletionTimestamp != nil || !d.held() && !d.reserved():
			return nil
		}
		kept, err := k.claim(ctx, scope.Namespace, disk.KeptName())
		if err != nil {
			return err
		}
		if kept != nil && kept.Spec.VolumeName != disk.Volume {
			return fmt.Errorf("cluster %s: cannot create PVC %s to retain PersistentVolume/%s, because a PVC with that name exists for "+
				"another PV. Delete the existing PVC, then re-run the command", k.name, disk.KeptName(), disk.Volume)
		}
		if d.held() {
			spec := fields{reclaimField: corev1.PersistentVolumeReclaimRetain, "claimRef": claimRef(disk.KeptName(), nil)}
			if _, err := k.patchVolume(ctx, d.volume, fields{boundByController: nil}, spec); err != nil {
				return err
			}
		}
		if kept != nil {
			return nil
		}
		return k.createClaim(ctx, keptClaim(scope, disk.KeptName(), d.volume))
	})
}

// keptClaim returns the PVC that holds a retained PV. It sets volumeName, so it binds immediately, even with WaitForFirstConsumer, and
// nothing is provisioned for it.
func keptClaim(scope Scope, name string, volume *corev1.PersistentVolume) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: scope.Namespace, Name: name,
			Labels:      map[string]string{managedByLabel: ManagerQuorate, instanceLabel: scope.Deployment},
			Annotations: map[string]string{keptAnnotation: volume.Annotations[keptAnnotation]},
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

// onDisk checks that the recorded PVC belongs to a replica in the scope, reads the PVC and its PV, and calls act, retrying on conflicts.
func (k keptDisks) onDisk(ctx context.Context, scope Scope, disk regions.GivenUp, act func(foundDisk) error) error {
	if disk.Replica.Cluster != k.name || !disk.OfItsReplica(scope.Pools) {
		return k.strange(scope, disk)
	}
	return again(func() error {
		d, err := k.find(ctx, scope, disk)
		if err != nil {
			return err
		}
		return act(d)
	})
}

// again repeats a read-modify-write a few times if it races with a controller.
func again(attempt func() error) (err error) {
	const attempts = 5
	for range attempts {
		if err = attempt(); !apierrors.IsConflict(err) {
			break
		}
	}
	return err
}

func (k keptDisks) find(ctx context.Context, scope Scope, disk regions.GivenUp) (foundDisk, error) {
	d := foundDisk{scope: scope, disk: disk}
	claim, err := k.claim(ctx, scope.Namespace, disk.Claim)
	if err != nil {
		return d, err
	}
	if claim != nil && string(claim.UID) == disk.UID {
		d.claim = claim
	}
	d.looked = true
	d.volume, err = k.volume(ctx, disk.Volume)
	return d, err
}

func (k keptDisks) strange(scope Scope, disk regions.GivenUp) error {
	return fmt.Errorf("cluster %s: the state ConfigMap lists PVC %s for replica %s, but the PVC does not belong to that replica. The "+
		"PVC was not changed. Remove the PVC's entry from ConfigMap/%s/%s", k.name, regions.InLine(disk.Claim),
		regions.InLine(disk.Replica.String()), scope.Namespace, regions.RecordName(scope.Deployment))
}

func (k keptDisks) notYet(d foundDisk, why string) error {
	return &Changed{Cluster: k.name, Object: claimObject(d.scope.Namespace, d.disk.Claim), Err: errors.New(why)}
}
