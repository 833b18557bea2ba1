package kubelet

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Annotations that the PV controller, the scheduler and provisioners exchange (sigs.k8s.io/sig-storage-lib-external-provisioner).
const (
	annProvisioner   = "volume.kubernetes.io/storage-provisioner"
	annSelectedNode  = "volume.kubernetes.io/selected-node"
	annProvisionedBy = "pv.kubernetes.io/provisioned-by"
)

// syncPVC provisions a PV for a PVC of the sandbox's provisioner once a node has been selected, or resizes a bound PVC. Like a cloud
// disk, the PV is restricted to the node's zone. The PV controller binds it.
func (w *clusterWorker) syncPVC(ctx context.Context, key string) error {
	namespace, name, err := cache.SplitMetaNamespaceKey(key)
	if err != nil {
		return fmt.Errorf("PVC %q: %w", key, err)
	}
	claim, err := w.pvcLister.PersistentVolumeClaims(namespace).Get(name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get PVC %s: %w", key, err)
	}
	if claim.Spec.VolumeName != "" {
		return w.resizePVC(ctx, key, claim)
	}
	selected := claim.Annotations[annSelectedNode]
	if claim.Annotations[annProvisioner] != state.ProvisionerName || selected == "" || claim.DeletionTimestamp != nil {
		return nil // Another provisioner's PVC, not scheduled yet, or terminating.
	}
	node, err := w.nodeLister.Get(selected)
	if err != nil {
		return fmt.Errorf("get node %s, selected for PVC %s: %w", selected, key, err)
	}
	volume := newPVForPVC(claim, node.Labels[corev1.LabelTopologyZone])
	class, err := w.client.StorageV1().StorageClasses().Get(ctx, volume.Spec.StorageClassName, metav1.GetOptions{})
	switch {
	case err == nil && class.ReclaimPolicy != nil:
		volume.Spec.PersistentVolumeReclaimPolicy = *class.ReclaimPolicy
	case err != nil && !apierrors.IsNotFound(err):
		return fmt.Errorf("get the StorageClass of PVC %s: %w", key, err)
	}
	_, err = w.client.CoreV1().PersistentVolumes().Create(ctx, volume, metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("provision a PV for PVC %s: %w", key, err)
	}
	return nil
}

// newPVForPVC returns the PV for a PVC. Its host path is never used, because no container runs.
func newPVForPVC(claim *corev1.PersistentVolumeClaim, zone string) *corev1.PersistentVolume {
	class := ""
	if claim.Spec.StorageClassName != nil {
		class = *claim.Spec.StorageClassName
	}
	name := pvNamePrefix + string(claim.UID)
	requested := claim.Spec.Resources.Requests[corev1.ResourceStorage]
	return &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{
			Name:        name,
			Annotations: map[string]string{annProvisionedBy: state.ProvisionerName},
			Labels:      map[string]string{corev1.LabelTopologyZone: zone},
		},
		Spec: corev1.PersistentVolumeSpec{
			Capacity:                      corev1.ResourceList{corev1.ResourceStorage: requested},
			AccessModes:                   claim.Spec.AccessModes,
			VolumeMode:                    claim.Spec.VolumeMode,
			StorageClassName:              class,
			PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimDelete,
			ClaimRef: &corev1.ObjectReference{
				APIVersion: "v1", Kind: "PersistentVolumeClaim",
				Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID, ResourceVersion: claim.ResourceVersion,
			},
			PersistentVolumeSource: corev1.PersistentVolumeSource{
				HostPath: &corev1.HostPathVolumeSource{Path: "/var/lib/sandbox/" + name},
			},
			NodeAffinity: pvZoneAffinity(zone),
		},
	}
}

func pvZoneAffinity(zone string) *corev1.VolumeNodeAffinity {
	return &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
		MatchExpressions: []corev1.NodeSelectorRequirement{{
			Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: []string{zone},
		}},
	}}}}
}

// deleteReleasedPV deletes a sandbox PV if it is Released and its reclaim policy is Delete.
func (w *clusterWorker) deleteReleasedPV(ctx context.Context, name string) error {
	volume, err := w.pvLister.Get(name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get PV %s: %w", name, err)
	}
	released := volume.Status.Phase == corev1.VolumeReleased &&
		volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete
	if volume.Annotations[annProvisionedBy] != state.ProvisionerName || !released || volume.DeletionTimestamp != nil {
		return nil
	}
	err = w.client.CoreV1().PersistentVolumes().Delete(ctx, name,
		metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &volume.UID}})
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
		return fmt.Errorf("delete PV %s: %w", name, err)
	}
	return nil
}
