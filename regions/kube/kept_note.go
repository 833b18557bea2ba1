package kube

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// keptAnnotation holds a retentionInfo as JSON, on both a retained PV and its retained PVC.
const keptAnnotation = "quorate.dev/kept"

// keptNote records a PV's replica, when it was retained, and its original reclaim policy.
type keptNote struct {
	Deployment string `json:"deployment"`
	regions.GivenUp
	Reclaim corev1.PersistentVolumeReclaimPolicy `json:"reclaimPolicy"`
}

// noteOn returns the annotation of a PV or PVC, or nil if it has none for this deployment.
func noteOn(object metav1.Object, deployment string) *keptNote {
	var note keptNote
	if json.Unmarshal([]byte(object.GetAnnotations()[keptAnnotation]), &note) != nil || note.Deployment != deployment {
		return nil
	}
	return &note
}

// keptDisk returns false if the PVC is not a retained PVC of this deployment.
func keptDisk(cluster, deployment string, claim *corev1.PersistentVolumeClaim) (regions.KeptDisk, bool) {
	note := noteOn(claim, deployment)
	if note == nil || note.KeptName() != claim.Name {
		return regions.KeptDisk{}, false
	}
	seen := claimState(claim)
	note.Replica.Cluster = cluster // do not trust the annotation to name the cluster
	return regions.KeptDisk{
		Claim: seen.Name, UID: seen.UID, Replica: note.Replica, Since: note.Since, Size: seen.Size, Volume: seen.Volume,
		Reclaim: string(note.Reclaim), Terminating: seen.Terminating,
	}, true
}

// foundDisk is the live state of a recorded PVC and its PV.
type foundDisk struct {
	scope  Scope
	disk   regions.GivenUp
	claim  *corev1.PersistentVolumeClaim // nil if no PVC with the recorded UID exists
	volume *corev1.PersistentVolume      // nil if missing; may belong to another PVC
	looked bool
	keeper string // another PVC that the PV is bound to
}

// aimsAt reports whether the PV's claimRef has this name in the deployment's namespace, regardless of the UID.
func (d foundDisk) aimsAt(name string) bool {
	if d.volume == nil || d.volume.Spec.ClaimRef == nil {
		return false
	}
	return d.volume.Spec.ClaimRef.Namespace == d.scope.Namespace && d.volume.Spec.ClaimRef.Name == name
}

func (d foundDisk) points(name, uid string) bool {
	return d.aimsAt(name) && string(d.volume.Spec.ClaimRef.UID) == uid
}

// held is also true after the PVC has been deleted.
func (d foundDisk) held() bool { return d.disk.UID != "" && d.points(d.disk.Claim, d.disk.UID) }

// binding reports whether the controller is about to bind the PV to the recorded PVC.
func (d foundDisk) binding() bool {
	return d.points(d.disk.Claim, "") ||
		d.volume != nil && d.volume.Spec.ClaimRef == nil && d.claim != nil && d.claim.Status.Phase == corev1.ClaimBound
}

// note returns the PV's annotation if it refers to the recorded PVC by its original or retained name, and otherwise nil.
func (d foundDisk) note() *keptNote {
	if d.volume == nil {
		return nil
	}
	note := noteOn(d.volume, d.scope.Deployment)
	if note == nil || (note.Claim != d.disk.Claim || note.UID != d.disk.UID) && note.KeptName() != d.disk.Claim {
		return nil
	}
	return note
}

// retained reports whether the PV has reclaim policy Retain and the annotation.
func (d foundDisk) retained() bool {
	return d.note() != nil && d.volume.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain
}

func (d foundDisk) reserved() bool {
	note := d.note()
	return note != nil && d.points(note.KeptName(), "")
}
