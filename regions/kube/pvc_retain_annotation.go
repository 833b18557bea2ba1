package kube

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// annotationRetained holds a retentionInfo as JSON, on both a retained PV and its retained PVC.
const annotationRetained = "quorate.dev/kept"

// retentionInfo records a PV's replica, when it was retained, and its original reclaim policy.
type retentionInfo struct {
	Deployment string `json:"deployment"`
	regions.RetainedVolumeRef
	Reclaim corev1.PersistentVolumeReclaimPolicy `json:"reclaimPolicy"`
	// Attaching is set on a PV while AttachVolume moves it. It distinguishes a retained PVC that quorate deleted from one that a user
	// deleted.
	Attaching bool `json:"attaching,omitempty"`
}

// parseRetentionInfo returns the annotation of a PV or PVC, or nil if it has none for this deployment.
func parseRetentionInfo(object metav1.Object, deployment string) *retentionInfo {
	var retention retentionInfo
	if json.Unmarshal([]byte(object.GetAnnotations()[annotationRetained]), &retention) != nil || retention.Deployment != deployment {
		return nil
	}
	return &retention
}

// parseRetainedPVC returns false if the PVC is not a retained PVC of this deployment.
func parseRetainedPVC(cluster, deployment string, pvc *corev1.PersistentVolumeClaim) (regions.RetainedVolume, bool) {
	retention := parseRetentionInfo(pvc, deployment)
	if retention == nil || retention.RetainedPVCName() != pvc.Name {
		return regions.RetainedVolume{}, false
	}
	observed := toPVCState(pvc)
	retention.Replica.Cluster = cluster // do not trust the annotation to name the cluster
	return regions.RetainedVolume{
		PVC: observed.Name, UID: observed.UID, Replica: retention.Replica, Since: retention.Since, Size: observed.Size,
		Volume:  observed.Volume,
		Reclaim: string(retention.Reclaim), Terminating: observed.Terminating, Staged: retention.Staged,
	}, true
}

// liveVolume is the live state of a recorded PVC and its PV.
type liveVolume struct {
	scope        Scope
	recorded     regions.RetainedVolumeRef
	pvc          *corev1.PersistentVolumeClaim // nil if no PVC with the recorded UID exists
	pv           *corev1.PersistentVolume      // nil if missing; may belong to another PVC
	pvcRead      bool
	retainingPVC string // another PVC that the PV is bound to
}

// claimRefHasName reports whether the PV's claimRef has this name in the deployment's namespace, regardless of the UID.
func (d liveVolume) claimRefHasName(name string) bool {
	if d.pv == nil || d.pv.Spec.ClaimRef == nil {
		return false
	}
	return d.pv.Spec.ClaimRef.Namespace == d.scope.Namespace && d.pv.Spec.ClaimRef.Name == name
}

func (d liveVolume) claimRefEquals(name, uid string) bool {
	return d.claimRefHasName(name) && string(d.pv.Spec.ClaimRef.UID) == uid
}

// isClaimedByRecordedPVC is also true after the PVC has been deleted.
func (d liveVolume) isClaimedByRecordedPVC() bool {
	return d.recorded.UID != "" && d.claimRefEquals(d.recorded.PVC, d.recorded.UID)
}

// isBindingInProgress reports whether the controller is about to bind the PV to the recorded PVC.
func (d liveVolume) isBindingInProgress() bool {
	return d.claimRefEquals(d.recorded.PVC, "") ||
		d.pv != nil && d.pv.Spec.ClaimRef == nil && d.pvc != nil && d.pvc.Status.Phase == corev1.ClaimBound
}

// retentionAnnotation returns the PV's annotation if it refers to the recorded PVC by its original or retained name, and otherwise nil.
func (d liveVolume) retentionAnnotation() *retentionInfo {
	if d.pv == nil {
		return nil
	}
	retention := parseRetentionInfo(d.pv, d.scope.Deployment)
	if retention == nil || (retention.PVC != d.recorded.PVC || retention.UID != d.recorded.UID) &&
		retention.RetainedPVCName() != d.recorded.PVC {
		return nil
	}
	return retention
}

// isRetained reports whether the PV has reclaim policy Retain and the annotation.
func (d liveVolume) isRetained() bool {
	return d.retentionAnnotation() != nil && d.pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain
}

func (d liveVolume) isReservedForRetainedPVC() bool {
	retention := d.retentionAnnotation()
	return retention != nil && d.claimRefEquals(retention.RetainedPVCName(), "")
}

// interruptedAttachment returns the PV's annotation if AttachVolume has started to give it the recorded PVC name, and otherwise nil.
func (d liveVolume) interruptedAttachment() *retentionInfo {
	if d.pv == nil {
		return nil
	}
	if retention := parseRetentionInfo(d.pv, d.scope.Deployment); retention != nil && retention.Attaching &&
		retention.PVC == d.recorded.PVC {
		return retention
	}
	return nil
}

// originalReclaimPolicy returns the PV's reclaim policy from before quorate changed it.
func (d liveVolume) originalReclaimPolicy() corev1.PersistentVolumeReclaimPolicy {
	if retention := d.interruptedAttachment(); retention != nil {
		return retention.Reclaim
	}
	return d.pv.Spec.PersistentVolumeReclaimPolicy
}
