package kube

import (
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/regions"
)

// A PVC expansion has these phases (kubernetes-csi/external-resizer, pkg/controller/expand_and_recover.go and resize_status.go;
// kubernetes, pkg/volume/util/resize_util.go and operationexecutor/node_expander.go):
//
//   - The resizer sets the Resizing condition, allocatedResources and ControllerResizeInProgress.
//   - After a final driver error, it adds ControllerResizeError and, for some codes, ControllerResizeInfeasible. Every error is also a
//     VolumeResizeFailed event on the PVC, which is the only signal without KEP-1790.
//   - Once the volume is expanded, it adds FileSystemResizePending and NodeResizePending. The earlier conditions remain.
//   - The kubelet sets NodeResizeInProgress. After a final error, it adds NodeResizeError and possibly NodeResizeInfeasible; its errors
//     are events on the pod. On success, it sets the capacity and clears all of this.
//
// A condition that is set again keeps its original time and message, so an event may be more recent.
const (
	eventVolumeResizeFailed     = "VolumeResizeFailed"
	eventFileSystemResizeFailed = "FileSystemResizeFailed"
)

// isPVCExpanding reports whether a PVC's capacity is less than its request.
func isPVCExpanding(pvc *corev1.PersistentVolumeClaim) bool {
	capacity := pvc.Status.Capacity.Storage()
	return !capacity.IsZero() && capacity.Cmp(*pvc.Spec.Resources.Requests.Storage()) < 0
}

// resizeStatus derives the progress of an expansion from the PVC's status only.
func resizeStatus(pvc *corev1.PersistentVolumeClaim) regions.Resize {
	if !isPVCExpanding(pvc) {
		return regions.Resize{}
	}
	status := pvc.Status.AllocatedResourceStatuses[corev1.ResourceStorage]
	allocated, known := pvc.Status.AllocatedResources[corev1.ResourceStorage]
	isCurrentRequest := !known || allocated.Cmp(*pvc.Spec.Resources.Requests.Storage()) == 0
	if isInNodeResizePhase(pvc) {
		failure, failed := truePVCCondition(pvc, corev1.PersistentVolumeClaimNodeResizeError)
		switch {
		case status == corev1.PersistentVolumeClaimNodeResizeInfeasible && isCurrentRequest:
			return resizeFromCondition(regions.ResizeInfeasible, failure)
		case failed:
			return resizeFromCondition(classifyResizeFailure(failure.Message, true), failure)
		}
		pending, _ := truePVCCondition(pvc, corev1.PersistentVolumeClaimFileSystemResizePending)
		return resizeFromCondition(regions.ResizeOnNode, pending)
	}
	failure, failed := truePVCCondition(pvc, corev1.PersistentVolumeClaimControllerResizeError)
	switch {
	case !isCurrentRequest: // the error refers to an earlier request
	case status == corev1.PersistentVolumeClaimControllerResizeInfeasible:
		return resizeFromCondition(regions.ResizeInfeasible, failure)
	case failed:
		return resizeFromCondition(classifyResizeFailure(failure.Message, false), failure)
	}
	return regions.Resize{}
}

// isInNodeResizePhase reports whether the volume is expanded and only the kubelet's part remains.
func isInNodeResizePhase(pvc *corev1.PersistentVolumeClaim) bool {
	if status := pvc.Status.AllocatedResourceStatuses[corev1.ResourceStorage]; status != "" {
		return strings.HasPrefix(string(status), "NodeResize")
	}
	_, pending := truePVCCondition(pvc, corev1.PersistentVolumeClaimFileSystemResizePending)
	return pending
}

// classifyResizeFailure detects from a resizer or kubelet message whether the driver is only waiting for the volume to be detached.
// Drivers signal that with FAILED_PRECONDITION (CSI specification, "ControllerExpandVolume Errors" and "NodeExpandVolume Errors"), after
// which the resizer uses its own message. Azure's driver uses INTERNAL (azuredisk-csi-driver, ResizeDisk), and forwards Azure's error for
// an attached disk that would exceed 4 TiB. In the node phase, the kubelet then resizes the file system at the next mount.
func classifyResizeFailure(message string, onNode bool) regions.ResizeStage {
	inUse := slices.ContainsFunc([]string{
		"code = FailedPrecondition", "only supports offline expansion", "only supported on Unattached disk",
		"cannot be resized beyond 4095 GiB when attached",
	}, func(phrase string) bool { return strings.Contains(message, phrase) })
	switch {
	case !inUse:
		return regions.ResizeFailed
	case onNode:
		return regions.ResizeOnNode
	}
	return regions.ResizeInUse
}

func resizeFromCondition(stage regions.ResizeStage, condition corev1.PersistentVolumeClaimCondition) regions.Resize {
	return regions.Resize{Stage: stage, Since: condition.LastTransitionTime.Time, Message: condition.Message}
}

func truePVCCondition(
	pvc *corev1.PersistentVolumeClaim, kind corev1.PersistentVolumeClaimConditionType,
) (corev1.PersistentVolumeClaimCondition, bool) {
	for _, c := range pvc.Status.Conditions {
		if c.Type == kind && c.Status == corev1.ConditionTrue {
			return c, true
		}
	}
	return corev1.PersistentVolumeClaimCondition{}, false
}

// addResizeEvents refines the status of expanding PVCs with warning events, if they can be listed.
func (w workloadReader) addResizeEvents(ctx context.Context, l workloadObjects, state *regions.ClusterState) {
	if !slices.ContainsFunc(state.PVCs, func(c regions.PVCState) bool {
		return c.Capacity != "" && regions.QuantityBytes(c.Capacity) < regions.QuantityBytes(c.Size)
	}) {
		return
	}
	events := w.listEvents(ctx, state.Namespace, "type="+corev1.EventTypeWarning)
	for _, pvc := range l.pvcs {
		at := slices.IndexFunc(state.PVCs, func(c regions.PVCState) bool { return c.Name == pvc.Name })
		if at >= 0 && isPVCExpanding(pvc) {
			state.PVCs[at].Resize = resizeStatusWithEvents(pvc, l.pods, events)
		}
	}
}

// resizeStatusWithEvents combines resizeStatus with the latest failure event for the current request and phase.
func resizeStatusWithEvents(pvc *corev1.PersistentVolumeClaim, pods []*corev1.Pod, events []corev1.Event) regions.Resize {
	resize := resizeStatus(pvc)
	if resize.Stage == regions.ResizeInfeasible {
		return resize
	}
	resizing, _ := truePVCCondition(pvc, corev1.PersistentVolumeClaimResizing)
	requestedAt := fieldWriteTime(pvc.ManagedFields, fieldpath.MakePathOrDie("spec", "resources", "requests", "storage"), "")
	from := slices.MaxFunc([]time.Time{requestedAt, resizing.LastTransitionTime.Time, resize.Since}, time.Time.Compare)
	events = slices.DeleteFunc(slices.Clone(events), func(e corev1.Event) bool {
		return eventLastSeen(e).Before(from) || !isCurrentResizeFailure(e, pvc, pods)
	})
	if len(events) == 0 {
		return resize
	}
	newest := slices.MaxFunc(events, func(a, b corev1.Event) int { return eventLastSeen(a).Compare(eventLastSeen(b)) })
	if stage := classifyResizeFailure(newest.Message, isInNodeResizePhase(pvc)); stage != resize.Stage {
		resize.Stage = stage
		resize.Since = slices.MaxFunc([]time.Time{from, newest.FirstTimestamp.Time, newest.EventTime.Time}, time.Time.Compare)
	}
	resize.Message = quoteIfCommand(newest.Message)
	return resize
}

// isCurrentResizeFailure reports whether an event is a failure in the PVC's current phase. Pod events are matched by the PV's name.
func isCurrentResizeFailure(e corev1.Event, pvc *corev1.PersistentVolumeClaim, pods []*corev1.Pod) bool {
	switch {
	case e.Reason != eventVolumeResizeFailed && e.Reason != eventFileSystemResizeFailed:
		return false
	case e.InvolvedObject.UID == pvc.UID:
		return isInNodeResizePhase(pvc) == (e.Reason == eventFileSystemResizeFailed)
	}
	return isInNodeResizePhase(pvc) && strings.Contains(e.Message, `"`+pvc.Spec.VolumeName+`"`) &&
		slices.ContainsFunc(pods, func(p *corev1.Pod) bool { return p.UID == e.InvolvedObject.UID })
}

// listEvents returns nil on errors.
func (w workloadReader) listEvents(ctx context.Context, namespace, selector string) []corev1.Event {
	var list *corev1.EventList
	err := w.doRead(ctx, "list events in namespace "+namespace, func(ctx context.Context) (err error) {
		list, err = w.clientset.CoreV1().Events(namespace).List(ctx, metav1.ListOptions{FieldSelector: selector})
		return err
	})
	if err != nil {
		return nil
	}
	return list.Items
}
