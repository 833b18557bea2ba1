package kubelet

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
)

// volumePrefix precedes the UID of the PVC in the name of a provisioned PV.
const volumePrefix = "pvc-"

// diskIn identifies the data on a PV, regardless of which PVC it is bound to.
func diskIn(volume string) string { return strings.TrimPrefix(volume, volumePrefix) }

// diskOf returns a function that maps a PVC name to its disk ID, or to "" if the PVC is missing or unbound.
func (w *work) diskOf(namespace string) func(string) types.UID {
	return func(name string) types.UID {
		claim, err := w.claimLister.PersistentVolumeClaims(namespace).Get(name)
		if err != nil {
			return ""
		}
		return types.UID(diskIn(claim.Spec.VolumeName))
	}
}

// disks returns the disk IDs of bound PVCs and of PVs with the Retain reclaim policy.
func (w *work) disks() map[string]bool {
	disks := map[string]bool{}
	claims, _ := w.claimLister.List(labels.Everything()) // Cache-backed listers never fail.
	for _, claim := range claims {
		disks[diskIn(claim.Spec.VolumeName)] = true
	}
	volumes, _ := w.factory.Core().V1().PersistentVolumes().Lister().List(labels.Everything())
	for _, volume := range volumes {
		if volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain {
			disks[diskIn(volume.Name)] = true
		}
	}
	return disks
}
