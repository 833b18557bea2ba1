package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	quantity "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
)

type pvcConditions = []corev1.PersistentVolumeClaimCondition

func newPVCCondition(at int64, kind corev1.PersistentVolumeClaimConditionType, message string) corev1.PersistentVolumeClaimCondition {
	return corev1.PersistentVolumeClaimCondition{
		Type: kind, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Unix(at, 0), Message: message,
	}
}

func newWarningEvents(at int64, uid types.UID, reason, message string) []corev1.Event {
	return []corev1.Event{{
		InvolvedObject: corev1.ObjectReference{UID: uid}, Reason: reason, Message: message,
		FirstTimestamp: metav1.Unix(at, 0), LastTimestamp: metav1.Unix(at, 0),
	}}
}

// newExpandingPVC returns a PVC with a capacity of 1Gi that requested 2Gi at second 8.
func newExpandingPVC(status corev1.ClaimResourceStatus, allocated string, conditions pvcConditions) *corev1.PersistentVolumeClaim {
	size := func(text string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceStorage: quantity.MustParse(text)}
	}
	request := &metav1.FieldsV1{}
	request.SetRawBytes([]byte(`{"f:spec":{"f:resources":{"f:requests":{"f:storage":{}}}}}`))
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{
		UID: "claim", ManagedFields: []metav1.ManagedFieldsEntry{{Time: new(metav1.Unix(8, 0)), FieldsV1: request}},
	}}
	pvc.Spec.VolumeName, pvc.Spec.Resources.Requests = "pv", size("2Gi")
	pvc.Status.Capacity, pvc.Status.Conditions = size("1Gi"), conditions
	if status != "" {
		pvc.Status.AllocatedResources = size(allocated)
		pvc.Status.AllocatedResourceStatuses = map[corev1.ResourceName]corev1.ClaimResourceStatus{corev1.ResourceStorage: status}
	}
	return pvc
}

// Error messages of CSI drivers, the resizer and the kubelet.
const (
	msgVolumeInUse          = "failed to expand pvc with rpc error: code = FailedPrecondition desc = attached"
	msgOfflineExpansionOnly = "Unable to expand bank/data because CSI driver d only supports offline expansion and volume is currently " +
		"in-use"
	msgAzureDiskAttached     = "rpc error: code = Internal desc = azureDisk - disk resize is only supported on Unattached disk"
	msgAzureAttachedOver4TiB = "rpc error: code = Internal desc = Disks cannot be resized beyond 4095 GiB when attached to a VM."
	msgAzureHostCaching      = "rpc error: code = Internal desc = Only Disk CachingType 'None' is supported for disk with size greater " +
		"than 4095 GB."
	msgResourceExhausted = "rpc error: code = ResourceExhausted desc = no room"
	msgNodeResizeFailed  = `NodeExpandVolume.NodeExpandVolume failed for volume "pv" : resize2fs failed`
)

func TestPVCResizeStages(t *testing.T) {
	t.Parallel()
	resizing, pending := newPVCCondition(5, "Resizing", ""), newPVCCondition(30, "FileSystemResizePending", "waits")
	refused, attached := newPVCCondition(20, "ControllerResizeError", msgResourceExhausted), newPVCCondition(20,
		"ControllerResizeError", msgVolumeInUse)
	broken, mounted := newPVCCondition(40, "NodeResizeError", msgNodeResizeFailed), newPVCCondition(40, "NodeResizeError", msgVolumeInUse)
	at := func(stage regions.ResizeStage, second int64, message string) regions.Resize {
		return regions.Resize{Stage: stage, Since: time.Unix(second, 0), Message: message}
	}
	const working, node, failed = "ControllerResizeInProgress", "NodeResizePending", eventVolumeResizeFailed
	waits := at(regions.ResizeOnNode, 30, "waits")
	for name, c := range map[string]struct {
		status     corev1.ClaimResourceStatus
		allocated  string
		conditions pvcConditions
		events     []corev1.Event
		want       regions.Resize
	}{
		"at work": {working, "2Gi", pvcConditions{resizing}, nil, regions.Resize{}},
		"failed":  {working, "2Gi", pvcConditions{resizing, refused}, nil, at(regions.ResizeFailed, 20, msgResourceExhausted)},
		"in use":  {working, "2Gi", pvcConditions{resizing, attached}, nil, at(regions.ResizeInUse, 20, msgVolumeInUse)},
		"infeasible": {
			"ControllerResizeInfeasible", "2048Mi", pvcConditions{refused}, nil, at(regions.ResizeInfeasible, 20, msgResourceExhausted),
		},
		"a former size was": {"ControllerResizeInfeasible", "9Ti", pvcConditions{refused}, nil, regions.Resize{}},
		"on node, old error": {node, "2Gi", pvcConditions{resizing, attached, pending}, newWarningEvents(30, "claim", failed,
			msgVolumeInUse), waits},
		"on node, no status": {"", "", pvcConditions{pending}, nil, waits},
		"node fails":         {node, "2Gi", pvcConditions{pending, broken}, nil, at(regions.ResizeFailed, 40, msgNodeResizeFailed)},
		"node cannot": {
			"NodeResizeInfeasible", "2Gi", pvcConditions{pending, broken}, nil, at(regions.ResizeInfeasible, 40, msgNodeResizeFailed),
		},
		"node at next mount": {node, "2Gi", pvcConditions{pending, mounted}, nil, at(regions.ResizeOnNode, 40, msgVolumeInUse)},
		"an event alone": {
			"", "", pvcConditions{resizing}, newWarningEvents(9, "claim", failed, msgOfflineExpansionOnly), at(regions.ResizeInUse, 9,
				msgOfflineExpansionOnly),
		},
		"azure": {
			"", "", pvcConditions{resizing}, newWarningEvents(9, "claim", failed, msgAzureDiskAttached), at(regions.ResizeInUse, 9,
				msgAzureDiskAttached),
		},
		"azure beyond 4 TiB": {
			"", "", pvcConditions{resizing}, newWarningEvents(9, "claim", failed, msgAzureAttachedOver4TiB), at(regions.ResizeInUse, 9,
				msgAzureAttachedOver4TiB),
		},
		"azure with host caching, which detaching does not fix": {
			"", "", pvcConditions{resizing}, newWarningEvents(9, "claim", failed, msgAzureHostCaching), at(regions.ResizeFailed, 9,
				msgAzureHostCaching),
		},
		"before the request": {
			working, "2Gi",
			pvcConditions{resizing},
			newWarningEvents(7, "claim", failed, msgResourceExhausted),
			regions.Resize{},
		},
		"of another claim": {
			working, "2Gi",
			pvcConditions{resizing},
			newWarningEvents(9, "former", failed, msgResourceExhausted),
			regions.Resize{},
		},
		"another warning": {working, "2Gi", pvcConditions{resizing}, newWarningEvents(9, "claim", "ClaimMisbound",
			msgResourceExhausted), regions.Resize{}},
		"a newer answer": {
			working, "2Gi",
			pvcConditions{attached},
			newWarningEvents(25, "claim", failed, msgResourceExhausted),
			at(regions.ResizeFailed, 25, msgResourceExhausted),
		},
		"of its pod": {
			node, "2Gi", pvcConditions{pending}, newWarningEvents(31, "pod", failed, msgNodeResizeFailed), at(regions.ResizeFailed, 31,
				msgNodeResizeFailed),
		},
		"of a former pod":   {node, "2Gi", pvcConditions{pending}, newWarningEvents(31, "former", failed, msgNodeResizeFailed), waits},
		"of another volume": {node, "2Gi", pvcConditions{pending}, newWarningEvents(31, "pod", failed, `for volume "pv2"`), waits},
	} {
		pvc := newExpandingPVC(c.status, c.allocated, c.conditions)
		got := resizeStatusWithEvents(pvc, []*corev1.Pod{{ObjectMeta: metav1.ObjectMeta{UID: "pod"}}}, c.events)
		assert.Check(t, got == c.want, "%s: %+v", name, got)
		if dropManagedFields(pvc); c.events == nil {
			assert.Check(t, toPVCState(pvc).Resize == c.want, "%s, in a watch", name)
		}
		pvc.Status.Capacity = pvc.Spec.Resources.Requests
		assert.Check(t, toPVCState(pvc).Resize == regions.Resize{}, "%s, once it has grown", name)
	}
}

func TestDetectGitOpsTool(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		meta metav1.ObjectMeta
		want string
	}{
		{metav1.ObjectMeta{Annotations: map[string]string{"argocd.argoproj.io/tracking-id": "x"}}, "Argo CD"},
		{metav1.ObjectMeta{Labels: map[string]string{"kustomize.toolkit.fluxcd.io/name": "x"}}, "Flux"},
		{metav1.ObjectMeta{ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "argocd-controller"}, {Manager: "quorate"}}}, "Argo CD"},
		{metav1.ObjectMeta{Labels: map[string]string{instanceLabel: "x"}}, ""},
	} {
		assert.Equal(t, toStatefulSetState(&appsv1.StatefulSet{ObjectMeta: c.meta}, nil).AppliedBy, c.want)
	}
}
