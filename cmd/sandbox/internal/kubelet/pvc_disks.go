package kubelet

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
)

// pvNamePrefix precedes the UID of the PVC in the name of a provisioned PV.
const pvNamePrefix = "pvc-"

// diskIDOfPV identifies the data on a PV, regardless of which PVC it is bound to.
func diskIDOfPV(pvName string) string { return strings.TrimPrefix(pvName, pvNamePrefix) }

// pvcDiskIDLookup returns a function that maps a PVC name to its disk ID, or to "" if the PVC is missing or unbound.
func (w *clusterWorker) pvcDiskIDLookup(namespace string) func(string) types.UID {
	return func(name string) types.UID {
		claim, err := w.pvcLister.PersistentVolumeClaims(namespace).Get(name)
		if err != nil {
			return ""
		}
		return types.UID(diskIDOfPV(claim.Spec.VolumeName))
	}
}

// existingDiskIDs returns the disk IDs of bound PVCs and of PVs with the Retain reclaim policy.
func (w *clusterWorker) existingDiskIDs() map[string]bool {
	disks := map[string]bool{}
	claims, _ := w.pvcLister.List(labels.Everything()) // Cache-backed listers never fail.
	for _, claim := range claims {
		disks[diskIDOfPV(claim.Spec.VolumeName)] = true
	}
	volumes, _ := w.pvLister.List(labels.Everything())
	for _, volume := range volumes {
		if volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain {
			disks[diskIDOfPV(volume.Name)] = true
		}
	}
	return disks
}
