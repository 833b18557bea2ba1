package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// The labels of a helper pod. It has no other labels, so that no selector of the database matches it.
const (
	HelperLabel        = "quorate.dev/helper"         // the deployment's name
	HelperPurposeLabel = "quorate.dev/helper-purpose" // the kind of work, such as restore
)

// annotationWasEmpty is set on a staging PVC once its volume has been seen without a data directory. Its value is the PV's name.
const annotationWasEmpty = "quorate.dev/was-empty"

// helperPodClient manages helper pods and staging PVCs.
type helperPodClient struct{ *connection }

// CreateHelperPod creates a pod.
func (h helperPodClient) CreateHelperPod(ctx context.Context, pod *corev1.Pod) error {
	return h.doRequest(ctx, "create helper pod "+pod.Namespace+"/"+pod.Name, func(ctx context.Context) error {
		_, err := h.clientset.CoreV1().Pods(pod.Namespace).Create(ctx, pod, metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
}

// ListHelperPods returns a deployment's helper pods in a namespace.
func (h helperPodClient) ListHelperPods(ctx context.Context, namespace, deployment string) (pods []corev1.Pod, err error) {
	err = h.doRead(ctx, "list helper pods in namespace "+namespace, func(ctx context.Context) error {
		list, err := h.clientset.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: HelperLabel + "=" + deployment})
		if err == nil {
			pods = list.Items
		}
		return err
	})
	return pods, err
}

// DeleteHelperPod deletes a pod that ListHelperPods returned. A missing or terminating pod is not an error.
func (h helperPodClient) DeleteHelperPod(ctx context.Context, pod *corev1.Pod) error {
	if pod.DeletionTimestamp != nil {
		return nil
	}
	return ignoreNotFound(h.doWithRetry(ctx, "delete helper pod "+pod.Namespace+"/"+pod.Name, func(ctx context.Context) error {
		return h.clientset.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name,
			metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(pod.UID))})
	}))
}

// deleteHelperPodsUsing deletes the helper pods that an interrupted run left on a PVC. They block its deletion even after they have
// exited. If that is forbidden, it returns the name of such a pod.
func (h helperPodClient) deleteHelperPodsUsing(ctx context.Context, scope Scope, pvc string) (blocking string, err error) {
	pods, err := h.ListHelperPods(ctx, scope.Namespace, scope.Deployment)
	for i := range pods {
		if !slices.Contains(podPVCNames(&pods[i]), pvc) {
			continue
		}
		if err := h.DeleteHelperPod(ctx, &pods[i]); IsDenied(err) {
			blocking = pods[i].Name
		} else if err != nil {
			return "", err
		}
	}
	if IsDenied(err) {
		return "", nil
	}
	return blocking, err
}

// StagingPVC is the state of the PVC onto which a replica's data is restored.
type StagingPVC struct {
	// Volume is the PV's name. It is empty until the PVC is bound.
	Volume string
	// WasEmpty is true once MarkStagingPVCEmpty has been called for this PV, so any data on it comes from this restore.
	WasEmpty bool
}

// EnsureStagingPVC creates the PVC for a staged volume from a volumeClaimTemplate, unless it exists.
func (h helperPodClient) EnsureStagingPVC(
	ctx context.Context, scope Scope, staged regions.RetainedVolumeRef, template corev1.PersistentVolumeClaim,
) error {
	if pvc, _, err := h.getStagingPVC(ctx, scope, staged); err != nil || pvc != nil {
		return err
	}
	staged.Volume = ""
	text, err := json.Marshal(retentionInfo{Deployment: scope.Deployment, RetainedVolumeRef: staged})
	if err != nil {
		return fmt.Errorf("cluster %s: cannot encode the annotation of PVC %s: %w", h.name, staged.RetainedPVCName(), err)
	}
	pvc := &corev1.PersistentVolumeClaim{Spec: template.Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: scope.Namespace, Name: staged.RetainedPVCName(), Labels: map[string]string{}, Annotations: map[string]string{},
	}}
	maps.Copy(pvc.Labels, template.Labels)
	maps.Copy(pvc.Annotations, template.Annotations)
	pvc.Labels[managedByLabel], pvc.Labels[instanceLabel] = ManagerQuorate, scope.Deployment
	pvc.Annotations[annotationRetained] = string(text)
	pvc.Spec.VolumeName, pvc.Spec.DataSource, pvc.Spec.DataSourceRef = "", nil, nil // the volume must be a new, empty one
	return volumeRetainer(h).createPVC(ctx, pvc)
}

// ReadStagingPVC returns an error if the PVC does not exist or cannot be used.
func (h helperPodClient) ReadStagingPVC(ctx context.Context, scope Scope, staged regions.RetainedVolumeRef) (StagingPVC, error) {
	pvc, retention, err := h.getStagingPVC(ctx, scope, staged)
	switch {
	case err != nil:
		return StagingPVC{}, err
	case pvc == nil:
		return StagingPVC{}, fmt.Errorf("cluster %s: staging PVC %s was deleted. Re-run the command", h.name, staged.RetainedPVCName())
	case pvc.Status.Phase != corev1.ClaimBound:
		return StagingPVC{}, nil
	}
	// A PVC that cancelAttachment recreated has the PV's annotation, which names the PV.
	volume := pvc.Spec.VolumeName
	return StagingPVC{Volume: volume, WasEmpty: pvc.Annotations[annotationWasEmpty] == volume || retention.Volume == volume}, nil
}

// ReadPV returns a PersistentVolume.
func (h helperPodClient) ReadPV(ctx context.Context, name string) (pv *corev1.PersistentVolume, err error) {
	err = h.doRead(ctx, "get PersistentVolume/"+texts.SafeValue(name), func(ctx context.Context) (err error) {
		pv, err = h.clientset.CoreV1().PersistentVolumes().Get(ctx, name, metav1.GetOptions{})
		return err
	})
	return pv, err
}

// MarkStagingPVCEmpty records that the PV of a staging PVC had no data directory.
func (h helperPodClient) MarkStagingPVCEmpty(ctx context.Context, scope Scope, staged regions.RetainedVolumeRef, volume string) error {
	name := staged.RetainedPVCName()
	patch, err := json.Marshal(mergePatch{"metadata": mergePatch{"annotations": mergePatch{annotationWasEmpty: volume}}})
	if err != nil {
		return fmt.Errorf("cluster %s: cannot encode the patch of PVC %s: %w", h.name, name, err)
	}
	return h.doWithRetry(ctx, "patch "+pvcObjectRef(scope.Namespace, name).String(), func(ctx context.Context) error {
		_, err := h.clientset.CoreV1().PersistentVolumeClaims(scope.Namespace).Patch(ctx, name, types.MergePatchType, patch,
			metav1.PatchOptions{FieldManager: ManagerQuorate})
		return err
	})
}

// getStagingPVC returns nil if the PVC does not exist, and an error if a PVC with its name is not a usable staging PVC.
func (h helperPodClient) getStagingPVC(
	ctx context.Context, scope Scope, staged regions.RetainedVolumeRef,
) (*corev1.PersistentVolumeClaim, *retentionInfo, error) {
	if !staged.Staged || staged.Replica.Cluster != h.name || !staged.MatchesReplica(scope.Pools) {
		return nil, nil, volumeRetainer(h).foreignPVCError(scope, staged)
	}
	pvc, err := volumeRetainer(h).getPVC(ctx, scope.Namespace, staged.RetainedPVCName())
	if err != nil || pvc == nil {
		return nil, nil, err
	}
	switch retention := parseRetentionInfo(pvc, scope.Deployment); {
	case retention == nil || retention.RetainedPVCName() != pvc.Name:
		return nil, nil, fmt.Errorf("cluster %s: PVC %s/%s exists, but quorate did not create it for a restore, and has not changed it. "+
			"Delete the PVC if its data is not needed, then re-run the command", h.name, pvc.Namespace, pvc.Name)
	case pvc.DeletionTimestamp != nil || pvc.Status.Phase == corev1.ClaimLost:
		return nil, nil, fmt.Errorf("cluster %s: staging PVC %s is being deleted or has lost its PV. Run `quorate volumes delete %s/%s`, "+
			"then re-run the command", h.name, pvc.Name, h.name, pvc.Name)
	default:
		return pvc, retention, nil
	}
}
