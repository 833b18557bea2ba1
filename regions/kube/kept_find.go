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
// is forbidden, it reads those that the state ConfigMap names, and notes that in state.NotLooked. A PV that cannot be read is added as
// unverified.
func (k keptDisks) FindRetainedVolumes(ctx context.Context, scope Scope, state *regions.ClusterState) error {
	var list *corev1.PersistentVolumeList
	err := k.read(ctx, "list PersistentVolumes", func(ctx context.Context) (err error) {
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
	state.NotLooked = slices.Sorted(slices.Values(append(slices.Clone(state.NotLooked), regions.NotLookedVolumeList)))
	for _, disk := range state.VolumesToCheck() {
		switch volume, err := k.volume(ctx, disk.Volume); {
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
	note := noteOn(volume, scope.Deployment)
	if note == nil || volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
		return
	}
	if d := (foundDisk{scope: scope, disk: note.GivenUp, volume: volume}); d.held() || d.aimsAt(note.KeptName()) {
		note.Volume = volume.Name
		state.AddRetained(note.GivenUp, volume.Spec.Capacity.Storage().String(), string(note.Reclaim), true)
	}
}

// RestoreVolume undoes RetainVolume, provided that the original PVC still exists and is not terminating. Otherwise the original reclaim
// policy would destroy the data: it returns false, and the caller must finish retaining the PV, starting with RetainVolume.
func (k keptDisks) RestoreVolume(ctx context.Context, scope Scope, disk regions.GivenUp) (restored bool, err error) {
	err = k.onDisk(ctx, scope, disk, func(d foundDisk) error {
		note := d.note()
		if restored = d.claimStays(); !restored || note == nil || !d.held() {
			return nil
		}
		if note.Reclaim != "" && note.Reclaim != d.volume.Spec.PersistentVolumeReclaimPolicy {
			if _, err := k.patchVolume(ctx, d.volume, fields{}, fields{reclaimField: note.Reclaim}); err != nil {
				return err
			}
		}
		// No precondition spans both objects, so the PVC is read again while the annotation still has the original policy.
		d, err := k.find(ctx, scope, disk)
		if restored = d.claimStays(); err != nil || !restored || d.volume == nil {
			return err
		}
		_, err = k.patchVolume(ctx, d.volume, fields{keptAnnotation: nil}, fields{})
		return err
	})
	return restored && err == nil, err
}

// claimStays reports whether the PVC exists and is not terminating.
func (d foundDisk) claimStays() bool { return d.claim != nil && d.claim.DeletionTimestamp == nil }
