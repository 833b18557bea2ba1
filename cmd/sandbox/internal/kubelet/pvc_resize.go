package kubelet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// StorageClass annotations configure the simulated driver. Parameters are not used, because they are immutable.
const (
	// annResizeMode is resizeAtMount or resizeDetached. Any other value selects online expansion.
	annResizeMode  = "sandbox.quorate.dev/resize"
	resizeAtMount  = "at-mount" // expands the file system only at the next mount
	resizeDetached = "detached" // expands the volume only while detached, and the file system at the next mount
	// annResizeFailingPVCs is a comma-separated list of PVCs whose expansion fails.
	annResizeFailingPVCs = "sandbox.quorate.dev/resize-fails"
)

// annPodUIDAtExpansion is a PV annotation with the UID of the pod that mounted the PV during its last expansion.
const annPodUIDAtExpansion = "sandbox.quorate.dev/grew-under"

// resizePollInterval is how often a PVC that is being expanded is re-read.
const resizePollInterval = 500 * time.Millisecond

// external-resizer retries a failed expansion with exponential backoff (--retry-interval-start, --retry-interval-max). A new size triggers
// an attempt at once; deleting a pod does not.
const (
	resizerMinBackoff = time.Second
	resizerMaxBackoff = 5 * time.Minute
)

// resizeBackoff is the retry state of one PVC whose expansion has failed.
type resizeBackoff struct {
	size     string // requested by the failed attempt
	interval time.Duration
	until    time.Time
}

// The simulated driver's errors, in gRPC's format.
const (
	driverErrVolumeInUse   = "rpc error: code = FailedPrecondition desc = the volume is attached to a node"
	driverErrPoolExhausted = "rpc error: code = ResourceExhausted desc = the storage pool has no room"
)

// pvcResizer advances a PVC expansion by one step. It makes the next write that external-resizer (pkg/controller, expand_and_recover.go and
// resize_status.go) or the kubelet (operationexecutor/node_expander.go) would make. The resulting watch event triggers the next step.
type pvcResizer struct {
	worker           *clusterWorker
	claim            *corev1.PersistentVolumeClaim // a mutable copy
	volume           *corev1.PersistentVolume      // read from the API server, not the cache
	classAnnotations map[string]string
}

// resizePVC advances the expansion of a PVC that is bound to a sandbox PV and requests more than its capacity.
func (w *clusterWorker) resizePVC(ctx context.Context, key string, claim *corev1.PersistentVolumeClaim) error {
	if claim.Status.Phase != corev1.ClaimBound || claim.Status.Capacity.Storage().Cmp(*claim.Spec.Resources.Requests.Storage()) >= 0 {
		return nil
	}
	volume, err := w.client.CoreV1().PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("get the PV of PVC %s: %w", key, err)
	}
	if volume.Annotations[annProvisionedBy] != state.ProvisionerName {
		return nil
	}
	r := pvcResizer{worker: w, claim: claim.DeepCopy(), volume: volume}
	if class, err := w.client.StorageV1().StorageClasses().Get(ctx, volume.Spec.StorageClassName, metav1.GetOptions{}); err == nil {
		r.classAnnotations = class.Annotations
	} else if !apierrors.IsNotFound(err) {
		return fmt.Errorf("get the StorageClass of PVC %s: %w", key, err)
	}
	w.pvcQueue.AddAfter(key, resizePollInterval) // StorageClass changes and pod deletions do not requeue the PVC.
	if err := r.advanceResize(ctx); err != nil && !apierrors.IsConflict(err) {
		return fmt.Errorf("resize PVC %s: %w", key, err)
	}
	return nil
}

func (r pvcResizer) advanceResize(ctx context.Context) error {
	status := &r.claim.Status
	requested := r.claim.Spec.Resources.Requests.Storage()
	switch stage := status.AllocatedResourceStatuses[corev1.ResourceStorage]; {
	case stage == corev1.PersistentVolumeClaimNodeResizePending:
		return r.startFileSystemResize(ctx)
	case stage == corev1.PersistentVolumeClaimNodeResizeInProgress:
		status.Capacity, status.AllocatedResourceStatuses = r.volume.Spec.Capacity, nil
		r.clearResizeConditions()
		return r.updatePVCStatus(ctx)
	case stage == "" || status.AllocatedResources.Storage().Cmp(*requested) != 0:
		status.AllocatedResources = corev1.ResourceList{corev1.ResourceStorage: *requested}
		r.clearResizeConditions()
		r.addCondition(corev1.PersistentVolumeClaimResizing, "")
		return r.setResizeStatus(ctx, corev1.PersistentVolumeClaimControllerResizeInProgress)
	}
	return r.controllerExpandVolume(ctx)
}

// controllerExpandVolume simulates the driver's expansion of the PV. Conditions from earlier errors remain after it succeeds.
func (r pvcResizer) controllerExpandVolume(ctx context.Context) error {
	stored, _ := r.worker.resizeBackoffs.Load(r.claim.UID)
	last, _ := stored.(resizeBackoff)
	now, requested := r.worker.session.simulator.now(), r.claim.Spec.Resources.Requests.Storage().String()
	if last.size == requested && now.Before(last.until) {
		return nil
	}
	podUID, driverErr := r.mountingPodUID(), ""
	switch {
	case slices.Contains(strings.Split(r.classAnnotations[annResizeFailingPVCs], ","), r.claim.Name):
		driverErr = driverErrPoolExhausted
	case r.classAnnotations[annResizeMode] == resizeDetached && podUID != "":
		driverErr = driverErrVolumeInUse
	}
	if driverErr != "" {
		if err := r.reportDriverError(ctx, driverErr); err != nil {
			return err
		}
		interval := min(max(resizerMinBackoff, 2*last.interval), resizerMaxBackoff)
		r.worker.resizeBackoffs.Store(r.claim.UID, resizeBackoff{requested, interval, now.Add(interval)})
		return nil
	}
	r.worker.resizeBackoffs.Delete(r.claim.UID)
	if size := r.claim.Status.AllocatedResources; r.volume.Spec.Capacity.Storage().Cmp(*size.Storage()) < 0 {
		r.volume.Spec.Capacity, r.volume.Annotations[annPodUIDAtExpansion] = size, podUID
		if _, err := r.worker.client.CoreV1().PersistentVolumes().Update(ctx, r.volume, metav1.UpdateOptions{}); err != nil {
			return fmt.Errorf("expand the PV: %w", err)
		}
	}
	r.addCondition(corev1.PersistentVolumeClaimFileSystemResizePending,
		"Waiting for user to (re-)start a pod to finish file system resize of volume on node.")
	return r.setResizeStatus(ctx, corev1.PersistentVolumeClaimNodeResizePending)
}

// startFileSystemResize starts the node-side resize, if a pod has mounted the volume and the resize mode allows it.
func (r pvcResizer) startFileSystemResize(ctx context.Context) error {
	podUID, mode := r.mountingPodUID(), r.classAnnotations[annResizeMode]
	if podUID == "" || (mode == resizeAtMount || mode == resizeDetached) && podUID == r.volume.Annotations[annPodUIDAtExpansion] {
		return nil
	}
	return r.setResizeStatus(ctx, corev1.PersistentVolumeClaimNodeResizeInProgress)
}

// mountingPodUID returns the UID of the scheduled pod that uses the PVC, or "" if there is none.
func (r pvcResizer) mountingPodUID() string {
	pods, _ := r.worker.podLister.Pods(r.claim.Namespace).List(labels.Everything()) // Cache-backed listers never fail.
	for _, pod := range pods {
		if pod.Spec.NodeName != "" && slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == r.claim.Name
		}) {
			return string(pod.UID)
		}
	}
	return ""
}

// reportDriverError records the driver's first error as a PVC condition and an Event.
func (r pvcResizer) reportDriverError(ctx context.Context, driverErr string) error {
	if !r.addCondition(corev1.PersistentVolumeClaimControllerResizeError, "failed to expand pvc with "+driverErr) {
		return nil
	}
	if err := r.updatePVCStatus(ctx); err != nil {
		return err
	}
	now := metav1.NewTime(r.worker.session.simulator.now())
	_, err := r.worker.client.CoreV1().Events(r.claim.Namespace).Create(ctx, &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("%s.%x", r.claim.Name, now.UnixNano())},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: r.claim.Namespace, Name: r.claim.Name, UID: r.claim.UID,
		},
		Type: corev1.EventTypeWarning, Reason: "VolumeResizeFailed", FirstTimestamp: now, LastTimestamp: now, Count: 1,
		Message: fmt.Sprintf("resize volume %q by resizer %q failed: %s", r.volume.Name, state.ProvisionerName, driverErr),
		Source:  corev1.EventSource{Component: "external-resizer " + state.ProvisionerName},
	}, metav1.CreateOptions{})
	if err != nil {
		return fmt.Errorf("record an Event for the driver error: %w", err)
	}
	return nil
}

// addCondition reports whether the condition was added. An existing condition keeps its timestamp and message.
func (r pvcResizer) addCondition(kind corev1.PersistentVolumeClaimConditionType, message string) bool {
	conditions := &r.claim.Status.Conditions
	if slices.ContainsFunc(*conditions, func(c corev1.PersistentVolumeClaimCondition) bool { return c.Type == kind }) {
		return false
	}
	*conditions = append(*conditions, corev1.PersistentVolumeClaimCondition{
		Type: kind, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(r.worker.session.simulator.now()), Message: message,
	})
	return true
}

func (r pvcResizer) clearResizeConditions() {
	r.claim.Status.Conditions = slices.DeleteFunc(r.claim.Status.Conditions, func(c corev1.PersistentVolumeClaimCondition) bool {
		return strings.Contains(string(c.Type), "Resiz")
	})
}

func (r pvcResizer) setResizeStatus(ctx context.Context, stage corev1.ClaimResourceStatus) error {
	r.claim.Status.AllocatedResourceStatuses = map[corev1.ResourceName]corev1.ClaimResourceStatus{corev1.ResourceStorage: stage}
	return r.updatePVCStatus(ctx)
}

func (r pvcResizer) updatePVCStatus(ctx context.Context) error {
	claims := r.worker.client.CoreV1().PersistentVolumeClaims(r.claim.Namespace)
	if _, err := claims.UpdateStatus(ctx, r.claim, metav1.UpdateOptions{}); err != nil {
		return fmt.Errorf("update the PVC status: %w", err)
	}
	return nil
}
