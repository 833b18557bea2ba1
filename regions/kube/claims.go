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

func claimState(claim *corev1.PersistentVolumeClaim) regions.ClaimState {
	state := regions.ClaimState{
		Name: claim.Name, UID: string(claim.UID), Phase: string(claim.Status.Phase), Size: claim.Spec.Resources.Requests.Storage().String(),
		Terminating: claim.DeletionTimestamp != nil, Volume: claim.Spec.VolumeName, Resize: resizeOf(claim),
	}
	if capacity := claim.Status.Capacity.Storage(); !capacity.IsZero() {
		state.Capacity = capacity.String()
	}
	if class := claim.Spec.StorageClassName; class != nil {
		state.Class = *class
	}
	return state
}

// reclaims records the reclaim policy of each terminating PVC's PV, if PVs can be read.
func (o observer) reclaims(ctx context.Context, claims []regions.ClaimState) error {
	var names []string
	for _, c := range claims {
		if c.Terminating && c.Volume != "" {
			names = append(names, c.Volume)
		}
	}
	volumes, _, err := o.volumes(ctx, names)
	for i := range claims {
		if volume := volumes[claims[i].Volume]; volume != nil && claims[i].Terminating {
			claims[i].Reclaim = string(volume.Spec.PersistentVolumeReclaimPolicy)
		}
	}
	return err
}

// volumes reads PVs concurrently. A PV that is missing or forbidden maps to nil. PVs are cluster-scoped, so namespaced credentials often
// cannot read them.
func (o observer) volumes(ctx context.Context, names []string) (volumes map[string]*corev1.PersistentVolume, unread bool, err error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	found, tasks := make([]*corev1.PersistentVolume, len(names)), make([]func() error, len(names))
	var forbidden atomic.Bool
	for i, name := range names {
		tasks[i] = func() error {
			err := o.read(ctx, "get PersistentVolume/"+name, func(ctx context.Context) error {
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
	err = together(tasks...)
	volumes = map[string]*corev1.PersistentVolume{}
	for i, name := range names {
		volumes[name] = found[i]
	}
	return volumes, forbidden.Load(), err
}
