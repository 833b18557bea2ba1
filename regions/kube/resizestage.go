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
	eventVolumeFailed     = "VolumeResizeFailed"
	eventFileSystemFailed = "FileSystemResizeFailed"
)

// grows reports whether a PVC's capacity is less than its request.
func grows(claim *corev1.PersistentVolumeClaim) bool {
	has := claim.Status.Capacity.Storage()
	return !has.IsZero() && has.Cmp(*claim.Spec.Resources.Requests.Storage()) < 0
}

// resizeOf derives the progress of an expansion from the PVC's status only.
func resizeOf(claim *corev1.PersistentVolumeClaim) regions.Resize {
	if !grows(claim) {
		return regions.Resize{}
	}
	status := claim.Status.AllocatedResourceStatuses[corev1.ResourceStorage]
	allocated, known := claim.Status.AllocatedResources[corev1.ResourceStorage]
	present := !known || allocated.Cmp(*claim.Spec.Resources.Requests.Storage()) == 0
	if onNode(claim) {
		failure, failed := claimCondition(claim, corev1.PersistentVolumeClaimNodeResizeError)
		switch {
		case status == corev1.PersistentVolumeClaimNodeResizeInfeasible && present:
			return staged(regions.ResizeInfeasible, failure)
		case failed:
			return staged(failureStage(failure.Message, true), failure)
		}
		pending, _ := claimCondition(claim, corev1.PersistentVolumeClaimFileSystemResizePending)
		return staged(regions.ResizeOnNode, pending)
	}
	failure, failed := claimCondition(claim, corev1.PersistentVolumeClaimControllerResizeError)
	switch {
	case !present: // the error refers to an earlier request
	case status == corev1.PersistentVolumeClaimControllerResizeInfeasible:
		return staged(regions.ResizeInfeasible, failure)
	case failed:
		return staged(failureStage(failure.Message, false), failure)
	}
	return regions.Resize{}
}

// onNode reports whether the volume is expanded and only the kubelet's part remains.
func onNode(claim *corev1.PersistentVolumeClaim) bool {
	if status := claim.Status.AllocatedResourceStatuses[corev1.ResourceStorage]; status != "" {
		return strings.HasPrefix(string(status), "NodeResize")
	}
	_, pending := claimCondition(claim, corev1.PersistentVolumeClaimFileSystemResizePending)
	return pending
}

// failureStage detects from a resizer or kubelet message whether the driver is only waiting for the volume to be detached. Drivers signal
// that with FAILED_PRECONDITION (CSI specification, "ControllerExpandVolume Errors" and "NodeExpandVolume Errors"), after which the
// resizer uses its own message. Azure's driver uses INTERNAL (azuredisk-csi-driver, ResizeDisk), and forwards Azure's error for an
// attached disk that would exceed 4 TiB. In the node phase, the kubelet then resizes the file system at the next mount.
func failureStage(message string, onNode bool) regions.ResizeStage {
	inUse := slices.ContainsFunc([]string{
		"code = FailedPrecondition", "only supports offline expansion", "only supported on Unattached disk",
		"cannot be resized beyond 4095 GiB when attached",
	}, func(words string) bool { return strings.Contains(message, words) })
	switch {
	case !inUse:
		return regions.ResizeFailed
	case onNode:
		return regions.ResizeOnNode
	}
	return regions.ResizeInUse
}

func staged(stage regions.ResizeStage, by corev1.PersistentVolumeClaimCondition) regions.Resize {
	return regions.Resize{Stage: stage, Since: by.LastTransitionTime.Time, Answer: by.Message}
}

func claimCondition(
	claim *corev1.PersistentVolumeClaim, kind corev1.PersistentVolumeClaimConditionType,
) (corev1.PersistentVolumeClaimCondition, bool) {
	for _, c := range claim.Status.Conditions {
		if c.Type == kind && c.Status == corev1.ConditionTrue {
			return c, true
		}
	}
	return corev1.PersistentVolumeClaimCondition{}, false
}

// explainResizes refines the status of expanding PVCs with warning events, if they can be listed.
func (w workloads) explainResizes(ctx context.Context, l listing, state *regions.ClusterState) {
	if !slices.ContainsFunc(state.Claims, func(c regions.ClaimState) bool {
		return c.Capacity != "" && regions.Bytes(c.Capacity) < regions.Bytes(c.Size)
	}) {
		return
	}
	events := w.events(ctx, state.Namespace, "type="+corev1.EventTypeWarning)
	for _, claim := range l.claims {
		at := slices.IndexFunc(state.Claims, func(c regions.ClaimState) bool { return c.Name == claim.Name })
		if at >= 0 && grows(claim) {
			state.Claims[at].Resize = withEvents(claim, l.pods, events)
		}
	}
}

// withEvents combines resizeStatus with the latest failure event for the current request and phase.
func withEvents(claim *corev1.PersistentVolumeClaim, pods []*corev1.Pod, events []corev1.Event) regions.Resize {
	resize := resizeOf(claim)
	if resize.Stage == regions.ResizeInfeasible {
		return resize
	}
	begun, _ := claimCondition(claim, corev1.PersistentVolumeClaimResizing)
	asked := writtenAt(claim.ManagedFields, fieldpath.MakePathOrDie("spec", "resources", "requests", "storage"), "")
	from := slices.MaxFunc([]time.Time{asked, begun.LastTransitionTime.Time, resize.Since}, time.Time.Compare)
	events = slices.DeleteFunc(slices.Clone(events), func(e corev1.Event) bool {
		return eventTime(e).Before(from) || !failureOf(e, claim, pods)
	})
	if len(events) == 0 {
		return resize
	}
	newest := slices.MaxFunc(events, func(a, b corev1.Event) int { return eventTime(a).Compare(eventTime(b)) })
	if stage := failureStage(newest.Message, onNode(claim)); stage != resize.Stage {
		resize.Stage = stage
		resize.Since = slices.MaxFunc([]time.Time{from, newest.FirstTimestamp.Time, newest.EventTime.Time}, time.Time.Compare)
	}
	resize.Answer = newest.Message
	return resize
}

// failureOf reports whether an event is a failure in the PVC's current phase. Pod events are matched by the PV's name.
func failureOf(e corev1.Event, claim *corev1.PersistentVolumeClaim, pods []*corev1.Pod) bool {
	switch {
	case e.Reason != eventVolumeFailed && e.Reason != eventFileSystemFailed:
		return false
	case e.InvolvedObject.UID == claim.UID:
		return onNode(claim) == (e.Reason == eventFileSystemFailed)
	}
	return onNode(claim) && strings.Contains(e.Message, `"`+claim.Spec.VolumeName+`"`) &&
		slices.ContainsFunc(pods, func(p *corev1.Pod) bool { return p.UID == e.InvolvedObject.UID })
}

// events returns nil on errors.
func (w workloads) events(ctx context.Context, namespace, selector string) []corev1.Event {
	var list *corev1.EventList
	err := w.read(ctx, "list events in namespace "+namespace, func(ctx context.Context) (err error) {
		list, err = w.clientset.CoreV1().Events(namespace).List(ctx, metav1.ListOptions{FieldSelector: selector})
		return err
	})
	if err != nil {
		return nil
	}
	return list.Items
}
