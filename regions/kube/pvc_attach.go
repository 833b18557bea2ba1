package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// attachment is the live state of a PV that is to get its replica's PVC name.
type attachment struct {
	liveVolume // pvc is the PVC with the replica's name, whatever its UID
	// holder is the retained or staging PVC that the PV is bound to, or nil.
	holder *corev1.PersistentVolumeClaim
	// retention is the PV's annotation for this PVC name, or nil.
	retention *retentionInfo
}

// AttachVolume binds a staged or retained PV to a PVC with its replica's name, and then restores the PV's reclaim policy. It derives each
// write from the live objects, so it can be repeated after a crash. It returns an ObjectChangedError while it waits for a controller.
//
// The PV's claimRef and annotation identify it. The recorded UID is ignored, because each attachment creates a new PVC.
func (k volumeRetainer) AttachVolume(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) error {
	if disk.Replica.Cluster != k.name || !disk.MatchesReplica(scope.Pools) {
		return k.foreignPVCError(scope, disk)
	}
	return retryOnConflict(func() error {
		const maxWrites = 8 // an attachment needs six, unless something reverts them
		for range maxWrites {
			a, err := k.readAttachment(ctx, scope, disk)
			if err == nil {
				err = k.checkAttachable(a)
			}
			if err != nil || a.isBound() && a.retention == nil {
				return err
			}
			if err := k.advanceAttachment(ctx, a); err != nil {
				return err
			}
		}
		return fmt.Errorf("cluster %s: something in the cluster reverts changes to PersistentVolume/%s. Check for a controller or "+
			"admission webhook that sets the reclaim policy, then re-run the command", k.name, texts.SafeValue(disk.Volume))
	})
}

func (k volumeRetainer) readAttachment(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) (a attachment, err error) {
	a.scope, a.recorded = scope, disk
	if a.pv, err = k.getPV(ctx, disk.Volume); err != nil || a.pv == nil {
		return a, err
	}
	if retention := parseRetentionInfo(a.pv, scope.Deployment); retention != nil && retention.PVC == disk.PVC {
		a.retention = retention
	}
	if a.pvc, err = k.getPVC(ctx, scope.Namespace, disk.PVC); err != nil {
		return a, err
	}
	if ref := a.pv.Spec.ClaimRef; ref != nil && ref.Namespace == scope.Namespace && ref.Name != disk.PVC {
		holder, err := k.getPVC(ctx, scope.Namespace, ref.Name)
		if err != nil {
			return a, err
		}
		if holder != nil && holder.Spec.VolumeName == a.pv.Name {
			a.holder = holder
		}
	}
	return a, nil
}

// isClaimedByReplicaPVC reports whether the PV and the PVC with the replica's name refer to each other.
func (a attachment) isClaimedByReplicaPVC() bool {
	return a.pvc != nil && a.pvc.Spec.VolumeName == a.pv.Name && a.claimRefEquals(a.pvc.Name, string(a.pvc.UID))
}

func (a attachment) isBound() bool {
	return a.isClaimedByReplicaPVC() && a.hasActivePVC() && a.pvc.Status.Phase == corev1.ClaimBound
}

// origin returns the annotation that the PV has or should get, or nil if the PV was neither staged nor retained for this PVC name. The
// original reclaim policy never comes from a PVC's annotation, which anyone with write access to the namespace can forge.
func (a attachment) origin() *retentionInfo {
	info := retentionInfo{Deployment: a.scope.Deployment, RetainedVolumeRef: a.recorded, Reclaim: a.pv.Spec.PersistentVolumeReclaimPolicy}
	switch {
	case a.retention != nil && (a.claimRefHasName(a.recorded.PVC) || a.claimRefHasName(a.retention.RetainedPVCName())):
		info = *a.retention
	case a.isClaimedByReplicaPVC():
		info.UID, info.Staged = string(a.pvc.UID), false
	case a.pv.Annotations[annotationRetained] == "" && a.holder != nil && a.claimRefEquals(a.holder.Name, string(a.holder.UID)):
		staged := parseRetentionInfo(a.holder, a.scope.Deployment)
		if staged == nil || !staged.Staged || staged.PVC != a.recorded.PVC || staged.RetainedPVCName() != a.holder.Name {
			return nil
		}
		info.UID, info.Staged, info.Since = staged.UID, true, staged.Since
	default:
		return nil
	}
	return &info
}

func (k volumeRetainer) checkAttachable(a attachment) error {
	volume, claim := "PersistentVolume/"+texts.SafeValue(a.recorded.Volume), texts.SafeValue(a.recorded.PVC)
	const restoreAgain = "To continue with other volumes, run `quorate backup restore FILE`"
	switch {
	case a.pv == nil:
		return fmt.Errorf("cluster %s: cannot bind PVC %s, because %s does not exist. %s", k.name, claim, volume, restoreAgain)
	case a.origin() == nil:
		return fmt.Errorf("cluster %s: %s was neither staged nor retained for PVC %s/%s, and was not changed. %s",
			k.name, volume, a.scope.Namespace, claim, restoreAgain)
	case a.pv.DeletionTimestamp != nil && !a.isClaimedByReplicaPVC():
		return fmt.Errorf("cluster %s: cannot bind PVC %s, because %s is being deleted. %s", k.name, claim, volume, restoreAgain)
	case !a.hasActivePVC() || a.pvc.Spec.VolumeName == a.pv.Name:
		return nil
	case a.pvc.Spec.VolumeName == "" && a.claimRefHasName(a.pvc.Name): // the controller binds a reserved PV first
		return nil
	}
	return fmt.Errorf("cluster %s: cannot bind PVC %s to %s, because a PVC with that name exists for another PV. Make sure that "+
		"StatefulSet %s stays at 0 replicas, then re-run the command", k.name, claim, volume, a.recorded.Replica.Pool)
}

// advanceAttachment makes the next write, or returns what it waits for. The caller reads the objects again after each write, so the
// holder is only deleted once Retain has been read back, and the annotation is only removed if the PVC outlived the policy change.
func (k volumeRetainer) advanceAttachment(ctx context.Context, a attachment) (err error) {
	origin, policy := a.origin(), a.pv.Spec.PersistentVolumeReclaimPolicy
	switch {
	case a.isBound() && origin.Reclaim != "" && origin.Reclaim != policy:
		_, err = k.patchPVIfUnchanged(ctx, a.pv, mergePatch{}, mergePatch{reclaimPolicyField: origin.Reclaim})
	case a.isBound():
		_, err = k.patchPVIfUnchanged(ctx, a.pv, mergePatch{annotationRetained: nil}, mergePatch{})
	case !origin.Attaching || policy != corev1.PersistentVolumeReclaimRetain:
		origin.Attaching = true
		_, err = k.annotateAndRetain(ctx, a.pv, origin, "")
	default:
		err = k.moveToReplicaPVC(ctx, a)
	}
	return err
}

func (k volumeRetainer) moveToReplicaPVC(ctx context.Context, a attachment) error {
	switch {
	case a.pvc != nil && a.pvc.DeletionTimestamp != nil:
		return k.preconditionError(a.liveVolume, "the previous PVC is still terminating"+regions.FinalizersSuffix(a.pvc.Finalizers))
	case a.holder != nil && a.holder.DeletionTimestamp == nil:
		return k.deletePVCIfUnchanged(ctx, a.holder)
	case a.holder != nil:
		return k.holderTerminatingError(a)
	case !a.claimRefEquals(a.recorded.PVC, "") && (a.pvc == nil || !a.claimRefEquals(a.pvc.Name, string(a.pvc.UID))):
		_, err := k.annotateAndRetain(ctx, a.pv, a.retention, a.recorded.PVC)
		return err
	case a.pvc != nil:
		return k.preconditionError(a.liveVolume, "the PVC is still being bound to its PV")
	}
	var set *appsv1.StatefulSet
	err := k.doRead(ctx, "get StatefulSet/"+a.recorded.Replica.Pool, func(ctx context.Context) (err error) {
		set, err = k.clientset.AppsV1().StatefulSets(a.scope.Namespace).Get(ctx, a.recorded.Replica.Pool, metav1.GetOptions{})
		return err
	})
	if err != nil {
		return err
	}
	return k.createPVC(ctx, newReplicaPVC(a, set))
}

func (k volumeRetainer) holderTerminatingError(a attachment) error {
	return k.preconditionError(a.liveVolume, "PVC "+a.holder.Name+" still holds the PV, and is deleted once no pod uses it"+
		regions.FinalizersSuffix(a.holder.Finalizers))
}

// annotateAndRetain sets the annotation and the Retain policy. The same write reserves the PV for the PVC reserveFor, unless that is empty.
func (k volumeRetainer) annotateAndRetain(
	ctx context.Context, volume *corev1.PersistentVolume, retention *retentionInfo, reserveFor string,
) (*corev1.PersistentVolume, error) {
	text, err := json.Marshal(retention)
	if err != nil {
		return nil, fmt.Errorf("cluster %s: cannot encode the retention annotation for PVC %s: %w", k.name, retention.PVC, err)
	}
	annotations, spec := mergePatch{annotationRetained: string(text)}, mergePatch{reclaimPolicyField: corev1.PersistentVolumeReclaimRetain}
	if reserveFor != "" {
		annotations[annotationBoundByController], spec["claimRef"] = nil, claimRef(reserveFor, nil)
	}
	return k.patchPVIfUnchanged(ctx, volume, annotations, spec)
}

// newReplicaPVC returns a PVC for the PV, with the labels, annotations and size that the StatefulSet controller would give it. The size is
// limited to the PV's capacity, or the PVC would never bind.
func newReplicaPVC(a attachment, set *appsv1.StatefulSet) *corev1.PersistentVolumeClaim {
	pvc := newRetainedPVC(a.scope, a.recorded.PVC, a.pv)
	pvc.Labels, pvc.Annotations = map[string]string{}, nil
	for _, template := range set.Spec.VolumeClaimTemplates {
		if fmt.Sprintf("%s-%s-%d", template.Name, set.Name, a.recorded.Replica.Ordinal) != pvc.Name {
			continue
		}
		maps.Copy(pvc.Labels, template.Labels)
		pvc.Annotations = template.Annotations
		if size := template.Spec.Resources.Requests.Storage(); !size.IsZero() && size.Cmp(*a.pv.Spec.Capacity.Storage()) <= 0 {
			pvc.Spec.Resources.Requests[corev1.ResourceStorage] = *size
		}
	}
	if set.Spec.Selector != nil {
		maps.Copy(pvc.Labels, set.Spec.Selector.MatchLabels)
	}
	return pvc
}

// cancelAttachment returns a PV that AttachVolume left without a PVC to its retained or staging PVC. Otherwise the next PVC with the
// replica's name could bind to it. It does nothing if the replica's PVC already has the PV: that PVC must be retained like any other.
func (k volumeRetainer) cancelAttachment(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) error {
	a, err := k.readAttachment(ctx, scope, disk)
	switch {
	case err != nil || a.retention == nil || a.origin() == nil || a.pv.DeletionTimestamp != nil:
		return err
	case a.holder != nil && a.holder.DeletionTimestamp != nil:
		return k.holderTerminatingError(a)
	case a.pvc != nil && a.claimRefHasName(a.pvc.Name) && (a.pvc.Spec.VolumeName == "" || a.pvc.Spec.VolumeName == a.pv.Name):
		return nil
	}
	a.retention.Attaching = false
	if a.holder != nil {
		_, err = k.annotateAndRetain(ctx, a.pv, a.retention, "")
		return err
	}
	volume, err := k.annotateAndRetain(ctx, a.pv, a.retention, a.retention.RetainedPVCName())
	if err != nil {
		return err
	}
	return k.createPVC(ctx, newRetainedPVC(scope, a.retention.RetainedPVCName(), volume))
}
