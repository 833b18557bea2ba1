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

// boundByController marks a volume whose claimRef the controller wrote, and which it may therefore empty again (kubernetes,
// pkg/controller/volume/persistentvolume, unbindVolume).
const boundByController = "pv.kubernetes.io/bound-by-controller"

// keptDisks keeps the disks that replicas give up, and deletes them when people say so.
//
// A disk comes from a record that whoever may write in the namespace can forge, while volumes belong to the whole cluster. So a volume
// is only written if its own claimRef names the disk's claim, and only what is noted on the volume is believed of it. Volumes are
// patched and never deleted: their finalizers, and the disks behind them, are their provisioners'.
type keptDisks struct{ *connection }

// RetainVolume makes the disk's volume outlive its claim, notes on the volume whose it was and which reclaim policy it had, and reads
// that back. It does nothing if the claim has no volume, or if the disk is kept already. If the claim has another volume than the disk
// says, the error is a Changed.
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

// GiveUpClaim deletes exactly the disk's claim, which goes once no pod uses it. It is no error if that is gone, or going. While its
// volume would not outlive it, or is not bound to it yet, the error is a Changed.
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

// KeepVolume points the disk's volume at the claim disk.KeptName() in one write, and then makes that claim. It does nothing if
// RetainVolume found no volume, or if the volume is being deleted. While the former claim exists, the error is a Changed.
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

// keptClaim describes the claim that keeps a volume. Since it names the volume, it is bound at once, also if its class waits for a first
// consumer; and no provisioner makes another one for it.
func keptClaim(scope Scope, name string, volume *corev1.PersistentVolume) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: scope.Namespace, Name: name,
			Labels:      map[string]string{managedByLabel: ManagerQuorate, instanceLabel: scope.Deployment},
			Annotations: map[string]string{keptAnnotation: volume.Annotations[keptAnnotation]},
		},
		Spec: corev1.PersistentVolumeClaimSpec{
			VolumeName: volume.Name, AccessModes: volume.Spec.AccessModes, VolumeMode: volume.Spec.VolumeMode,
			StorageClassName:          &volume.Spec.StorageClassName, // also if it is empty: otherwise the default class is filled in
			VolumeAttributesClassName: volume.Spec.VolumeAttributesClassName,
			Resources: corev1.VolumeResourceRequirements{
				Requests: corev1.ResourceList{corev1.ResourceStorage: *volume.Spec.Capacity.Storage()},
			},
		},
	}
}

// onDisk reads a disk of one of the scope's replicas, and has act decide.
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

// again repeats what reads and then writes, a few times, if the write finds that the controllers wrote in between.
func again(attempt func() error) (err error) {
	const attempts = 5
	for range attempts {
		if err = attempt(); !apierrors.IsConflict(err) {
			break
		}
	}
	return err
}

// find reads the disk's claim and its volume.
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
