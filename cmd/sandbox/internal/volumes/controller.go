// Package volumes provisions, expands and deletes the PVs of the StorageClass "sized". Each is a local PV whose path is a block device,
// so the kubelet mounts it, applies fsGroup, reports its usage and expands its file system, as for a cloud disk. Start with Controller.
package volumes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// ProvisionerName is the provisioner of the StorageClass in the template cluster.yaml.
const ProvisionerName = "sandbox.quorate.dev/sized"

// Annotations that the PV controller, the scheduler and provisioners exchange (sigs.k8s.io/sig-storage-lib-external-provisioner).
const (
	annProvisioner   = "volume.kubernetes.io/storage-provisioner"
	annProvisionedBy = "pv.kubernetes.io/provisioned-by"
)

const (
	// fsType is XFS because it expands online with CAP_SYS_ADMIN alone. ext4 needs CAP_SYS_RESOURCE, which the host may not grant.
	fsType = "xfs"
	// minDiskBytes is the smallest size that mkfs.xfs accepts.
	minDiskBytes = 300 << 20

	retryInterval = time.Second
)

// Disks stores the block devices of one cluster, by PV name. All methods are idempotent.
type Disks interface {
	// Create creates a formatted disk, unless it exists.
	Create(ctx context.Context, name string, bytes int64) error
	// Attach expands an existing disk to at least the given size, and returns the path of its block device.
	Attach(name string, bytes int64) (string, error)
	// Delete deletes a disk and its data.
	Delete(name string) error
}

// Controller is the provisioner and resizer of one cluster.
type Controller struct {
	Client kubernetes.Interface
	Disks  Disks
	Log    *slog.Logger
}

// Run reconciles the cluster's PVCs and PVs until ctx is done.
func (c Controller) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := c.reconcileAndWaitForChange(ctx); err != nil {
			c.Log.Warn("retrying", "error", err)
			select {
			case <-ctx.Done():
			case <-time.After(retryInterval):
			}
		}
	}
}

func (c Controller) reconcileAndWaitForChange(ctx context.Context) error {
	claimClient, volumeClient := c.Client.CoreV1().PersistentVolumeClaims(""), c.Client.CoreV1().PersistentVolumes()
	claims, err := claimClient.List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list PVCs: %w", err)
	}
	volumes, err := volumeClient.List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list PVs: %w", err)
	}
	if err := c.reconcile(ctx, claims.Items, volumes.Items); err != nil {
		return err
	}
	claimWatch, err := claimClient.Watch(ctx, metav1.ListOptions{ResourceVersion: claims.ResourceVersion})
	if err != nil {
		return fmt.Errorf("watch PVCs: %w", err)
	}
	defer claimWatch.Stop()
	volumeWatch, err := volumeClient.Watch(ctx, metav1.ListOptions{ResourceVersion: volumes.ResourceVersion})
	if err != nil {
		return fmt.Errorf("watch PVs: %w", err)
	}
	defer volumeWatch.Stop()
	select {
	case <-ctx.Done():
	case <-claimWatch.ResultChan():
	case <-volumeWatch.ResultChan():
	}
	return nil
}

// reconcile continues after a failure, so that one PVC cannot block the others.
func (c Controller) reconcile(ctx context.Context, claims []corev1.PersistentVolumeClaim, volumes []corev1.PersistentVolume) error {
	var failures error
	owned := map[string]*corev1.PersistentVolume{}
	for _, volume := range volumes {
		if volume.Annotations[annProvisionedBy] != ProvisionerName {
			continue
		}
		owned[volume.Name] = &volume
		if err := c.attachOrDeletePV(ctx, &volume); err != nil {
			failures = errors.Join(failures, fmt.Errorf("PV %s: %w", volume.Name, err))
		}
	}
	for _, claim := range claims {
		if volume := owned[claim.Spec.VolumeName]; volume != nil {
			failures = errors.Join(failures, c.reportFailure(ctx, &claim, "VolumeResizeFailed", c.expandPV(ctx, &claim, volume)))
		} else if isPendingProvisioning(&claim) && owned[pvName(&claim)] == nil {
			failures = errors.Join(failures, c.reportFailure(ctx, &claim, "ProvisioningFailed", c.provisionPV(ctx, &claim)))
		}
	}
	return failures
}

// isPendingProvisioning relies on the PV controller, which sets the annotation only after the scheduler has selected a node.
func isPendingProvisioning(claim *corev1.PersistentVolumeClaim) bool {
	return claim.Annotations[annProvisioner] == ProvisionerName && claim.Spec.VolumeName == "" && claim.DeletionTimestamp == nil
}

func pvName(claim *corev1.PersistentVolumeClaim) string { return "pvc-" + string(claim.UID) }

// attachOrDeletePV deletes a released PV if its reclaim policy is Delete. It attaches the disk of any other PV, because a cluster that
// starts has no attached disks.
func (c Controller) attachOrDeletePV(ctx context.Context, volume *corev1.PersistentVolume) error {
	if volume.Status.Phase != corev1.VolumeReleased || volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete {
		_, err := c.Disks.Attach(volume.Name, volume.Spec.Capacity.Storage().Value())
		return err
	}
	if err := c.Disks.Delete(volume.Name); err != nil {
		return err
	}
	if err := c.Client.CoreV1().PersistentVolumes().Delete(ctx, volume.Name, metav1.DeleteOptions{}); !apierrors.IsNotFound(err) {
		return err
	}
	return nil
}

// provisionPV creates a PV that any node of the cluster can mount. The PV controller binds it.
func (c Controller) provisionPV(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	if mode := claim.Spec.VolumeMode; mode != nil && *mode != corev1.PersistentVolumeFilesystem {
		return fmt.Errorf("volumeMode %s is not supported: recreate the PVC with volumeMode Filesystem", *mode)
	}
	class, err := c.Client.StorageV1().StorageClasses().Get(ctx, *claim.Spec.StorageClassName, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("get the StorageClass: %w", err)
	}
	name, bytes := pvName(claim), max(claim.Spec.Resources.Requests.Storage().Value(), minDiskBytes)
	if err := c.Disks.Create(ctx, name, bytes); err != nil {
		return err
	}
	device, err := c.Disks.Attach(name, bytes)
	if err != nil {
		return err
	}
	_, err = c.Client.CoreV1().PersistentVolumes().Create(ctx, &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{annProvisionedBy: ProvisionerName}},
		Spec: corev1.PersistentVolumeSpec{
			Capacity:    corev1.ResourceList{corev1.ResourceStorage: *resource.NewQuantity(bytes, resource.BinarySI)},
			AccessModes: claim.Spec.AccessModes, StorageClassName: class.Name, PersistentVolumeReclaimPolicy: *class.ReclaimPolicy,
			ClaimRef: &corev1.ObjectReference{
				APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID,
			},
			PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: device, FSType: new(fsType)}},
			NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
				MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpExists}},
			}}}},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		return fmt.Errorf("create PV %s: %w", name, err)
	}
	return nil
}

// expandPV expands the disk and the PV, and sets the PVC status from which the kubelet continues, as external-resizer does (KEP-1790).
func (c Controller) expandPV(ctx context.Context, claim *corev1.PersistentVolumeClaim, volume *corev1.PersistentVolume) error {
	requested, status := claim.Spec.Resources.Requests.Storage(), &claim.Status
	if status.Phase != corev1.ClaimBound || requested.Cmp(*status.Capacity.Storage()) <= 0 ||
		requested.Cmp(*status.AllocatedResources.Storage()) <= 0 {
		return nil
	}
	if _, err := c.Disks.Attach(volume.Name, requested.Value()); err != nil {
		return err
	}
	if requested.Cmp(*volume.Spec.Capacity.Storage()) > 0 {
		volume.Spec.Capacity = corev1.ResourceList{corev1.ResourceStorage: *requested}
		if _, err := c.Client.CoreV1().PersistentVolumes().Update(ctx, volume, metav1.UpdateOptions{}); err != nil {
			return fmt.Errorf("update PV %s: %w", volume.Name, err)
		}
	}
	status.AllocatedResources = volume.Spec.Capacity
	status.AllocatedResourceStatuses = map[corev1.ResourceName]corev1.ClaimResourceStatus{
		corev1.ResourceStorage: corev1.PersistentVolumeClaimNodeResizePending,
	}
	status.Conditions = []corev1.PersistentVolumeClaimCondition{{
		Type: corev1.PersistentVolumeClaimFileSystemResizePending, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now(),
		Message: "Waiting for user to (re-)start a pod to finish file system resize of volume on node.",
	}}
	if _, err := c.Client.CoreV1().PersistentVolumeClaims(claim.Namespace).UpdateStatus(ctx, claim, metav1.UpdateOptions{}); err != nil {
		return fmt.Errorf("update the PVC status: %w", err)
	}
	return nil
}

// reportFailure records the first failure for each PVC and reason as an Event, except for an update conflict. It returns the failure.
func (c Controller) reportFailure(ctx context.Context, claim *corev1.PersistentVolumeClaim, reason string, failure error) error {
	if failure == nil || apierrors.IsConflict(failure) {
		return failure
	}
	now := metav1.Now()
	_, err := c.Client.CoreV1().Events(claim.Namespace).Create(ctx, &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Name: pvName(claim) + "." + strings.ToLower(reason)},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID,
		},
		Type: corev1.EventTypeWarning, Reason: reason, Message: failure.Error(), FirstTimestamp: now, LastTimestamp: now, Count: 1,
		Source: corev1.EventSource{Component: ProvisionerName},
	}, metav1.CreateOptions{})
	if !apierrors.IsAlreadyExists(err) {
		failure = errors.Join(failure, err)
	}
	return fmt.Errorf("PVC %s/%s: %w", claim.Namespace, claim.Name, failure)
}
