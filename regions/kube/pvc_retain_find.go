package kube

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// FindRetainedVolumes fills state.Retained with the PVs that quorate set to Retain and that no retained PVC accounts for. If listing PVs
// is forbidden, it reads those that the state ConfigMap names, and notes that in state.Forbidden. A PV that cannot be read is added as
// unverified.
func (k volumeRetainer) FindRetainedVolumes(ctx context.Context, scope Scope, state *regions.ClusterState) error {
	var list *corev1.PersistentVolumeList
	err := k.doRead(ctx, "list PersistentVolumes", func(ctx context.Context) (err error) {
		list, err = k.clientset.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
		return err
	})
	if err == nil {
		for i := range list.Items {
			addIfRetained(scope, state, &list.Items[i])
		}
		return nil
	}
	if !apierrors.IsForbidden(err) {
		return err
	}
	state.Forbidden = slices.Sorted(slices.Values(append(slices.Clone(state.Forbidden), regions.UnreadPVList)))
	for _, disk := range state.UnaccountedRetainedPVs() {
		switch volume, err := k.getPV(ctx, disk.Volume); {
		case apierrors.IsForbidden(err):
			state.AddRetained(disk, "", "", false)
		case err != nil:
			return err
		case volume != nil:
			addIfRetained(scope, state, volume)
		}
	}
	return nil
}

// addIfRetained trusts only the PV: its annotation, its reclaim policy and its claimRef. An administrator may have reused it since.
func addIfRetained(scope Scope, state *regions.ClusterState, volume *corev1.PersistentVolume) {
	retention := parseRetentionInfo(volume, scope.Deployment)
	if retention == nil || volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
		return
	}
	if d := (liveVolume{scope: scope, recorded: retention.RetainedVolumeRef, pv: volume}); d.isClaimedByRecordedPVC() ||
		d.claimRefHasName(retention.RetainedPVCName()) {
		retention.Volume = volume.Name
		state.AddRetained(retention.RetainedVolumeRef, volume.Spec.Capacity.Storage().String(), string(retention.Reclaim), true)
	}
}

// RestoreVolume undoes RetainVolume, provided that the original PVC still exists and is not terminating. Otherwise the original reclaim
// policy would destroy the data: it returns false, and the caller must finish retaining the PV, starting with RetainVolume.
func (k volumeRetainer) RestoreVolume(ctx context.Context, scope Scope, disk regions.RetainedVolumeRef) (restored bool, err error) {
	err = k.withLiveVolume(ctx, scope, disk, func(d liveVolume) error {
		retention := d.retentionAnnotation()
		if restored = d.hasActivePVC(); !restored || retention == nil || !d.isClaimedByRecordedPVC() {
			return nil
		}
		if retention.Reclaim != "" && retention.Reclaim != d.pv.Spec.PersistentVolumeReclaimPolicy {
			if _, err := k.patchPVIfUnchanged(ctx, d.pv, mergePatch{}, mergePatch{reclaimPolicyField: retention.Reclaim}); err != nil {
				return err
			}
		}
		// No precondition spans both objects, so the PVC is read again while the annotation still has the original policy.
		d, err := k.readLiveVolume(ctx, scope, disk)
		if restored = d.hasActivePVC(); err != nil || !restored || d.pv == nil {
			return err
		}
		_, err = k.patchPVIfUnchanged(ctx, d.pv, mergePatch{annotationRetained: nil}, mergePatch{})
		return err
	})
	return restored && err == nil, err
}

// hasActivePVC reports whether the PVC exists and is not terminating.
func (d liveVolume) hasActivePVC() bool { return d.pvc != nil && d.pvc.DeletionTimestamp == nil }
