package kube

import (
	"context"
	"slices"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

func toPVCState(pvc *corev1.PersistentVolumeClaim) regions.PVCState {
	state := regions.PVCState{
		Name: pvc.Name, UID: string(pvc.UID), Phase: string(pvc.Status.Phase), Size: pvc.Spec.Resources.Requests.Storage().String(),
		Terminating: pvc.DeletionTimestamp != nil, Volume: pvc.Spec.VolumeName, Resize: resizeStatus(pvc),
		Created: pvc.CreationTimestamp.Time, HasDataSource: pvc.Spec.DataSource != nil || pvc.Spec.DataSourceRef != nil,
	}
	if capacity := pvc.Status.Capacity.Storage(); !capacity.IsZero() {
		state.Capacity = capacity.String()
	}
	state.Class = storageClassOf(pvc)
	return state
}

// storageClassOf returns "" if the PVC names no StorageClass. As in Kubernetes, the deprecated annotation overrides the field.
func storageClassOf(pvc *corev1.PersistentVolumeClaim) string {
	if class, annotated := pvc.Annotations[corev1.BetaStorageClassAnnotation]; annotated || pvc.Spec.StorageClassName == nil {
		return class
	}
	return *pvc.Spec.StorageClassName
}

// addReclaimPolicies records the reclaim policy of each terminating PVC's PV, if PVs can be read.
func (o stateObserver) addReclaimPolicies(ctx context.Context, pvcs []regions.PVCState) error {
	var names []string
	for _, c := range pvcs {
		if c.Terminating && c.Volume != "" {
			names = append(names, c.Volume)
		}
	}
	volumes, _, err := o.getPVs(ctx, names)
	for i := range pvcs {
		if volume := volumes[pvcs[i].Volume]; volume != nil && pvcs[i].Terminating {
			pvcs[i].Reclaim = string(volume.Spec.PersistentVolumeReclaimPolicy)
		}
	}
	return err
}

// getPVs reads PVs concurrently. A PV that is missing or forbidden maps to nil. PVs are cluster-scoped, so namespaced credentials often
// cannot read them.
func (o stateObserver) getPVs(ctx context.Context, names []string) (pvs map[string]*corev1.PersistentVolume, anyForbidden bool, err error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	found, tasks := make([]*corev1.PersistentVolume, len(names)), make([]func() error, len(names))
	var forbidden atomic.Bool
	for i, name := range names {
		tasks[i] = func() error {
			err := o.doRead(ctx, "get PersistentVolume/"+name, func(ctx context.Context) error {
				volume, err := o.clientset.CoreV1().PersistentVolumes().Get(ctx, name, metav1.GetOptions{})
				if err == nil { // on errors, Get returns an empty object instead of nil
					found[i] = volume
				}
				return err
			})
			if apierrors.IsForbidden(err) {
				forbidden.Store(true)
			}
			if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
				return nil
			}
			return err
		}
	}
	err = runConcurrently(tasks...)
	pvs = map[string]*corev1.PersistentVolume{}
	for i, name := range names {
		pvs[name] = found[i]
	}
	return pvs, forbidden.Load(), err
}
