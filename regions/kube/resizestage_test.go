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

type claimConditions = []corev1.PersistentVolumeClaimCondition

func since(at int64, kind corev1.PersistentVolumeClaimConditionType, message string) corev1.PersistentVolumeClaimCondition {
	return corev1.PersistentVolumeClaimCondition{
		Type: kind, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Unix(at, 0), Message: message,
	}
}

func warning(at int64, of types.UID, reason, message string) []corev1.Event {
	return []corev1.Event{{
		InvolvedObject: corev1.ObjectReference{UID: of}, Reason: reason, Message: message,
		FirstTimestamp: metav1.Unix(at, 0), LastTimestamp: metav1.Unix(at, 0),
	}}
}

// growingClaim returns a PVC with a capacity of 1Gi that requested 2Gi at second 8.
func growingClaim(status corev1.ClaimResourceStatus, allocated string, conditions claimConditions) *corev1.PersistentVolumeClaim {
	size := func(text string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceStorage: quantity.MustParse(text)}
	}
	request := &metav1.FieldsV1{}
	request.SetRawBytes([]byte(`{"f:spec":{"f:resources":{"f:requests":{"f:storage":{}}}}}`))
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{
		UID: "claim", ManagedFields: []metav1.ManagedFieldsEntry{{Time: new(metav1.Unix(8, 0)), FieldsV1: request}},
	}}
	claim.Spec.VolumeName, claim.Spec.Resources.Requests = "pv", size("2Gi")
	claim.Status.Capacity, claim.Status.Conditions = size("1Gi"), conditions
	if status != "" {
		claim.Status.AllocatedResources = size(allocated)
		claim.Status.AllocatedResourceStatuses = map[corev1.ResourceName]corev1.ClaimResourceStatus{corev1.ResourceStorage: status}
	}
	return claim
}

// Error messages of CSI drivers, the resizer and the kubelet.
const (
	saysInUse   = "failed to expand pvc with rpc error: code = FailedPrecondition desc = attached"
	saysOffline = "Unable to expand bank/data because CSI driver d only supports offline expansion and volume is currently in-use"
	saysAzure   = "rpc error: code = Internal desc = azureDisk - disk resize is only supported on Unattached disk"
	saysAzure4T = "rpc error: code = Internal desc = Disks cannot be resized beyond 4095 GiB when attached to a VM."
	saysCaching = "rpc error: code = Internal desc = Only Disk CachingType 'None' is supported for disk with size greater than 4095 GB."
	saysNoRoom  = "rpc error: code = ResourceExhausted desc = no room"
	saysOnNode  = `NodeExpandVolume.NodeExpandVolume failed for volume "pv" : resize2fs failed`
)

func TestStagesOfAResize(t *testing.T) {
	t.Parallel()
	begun, pending := since(5, "Resizing", ""), since(30, "FileSystemResizePending", "waits")
	refused, attached := since(20, "ControllerResizeError", saysNoRoom), since(20, "ControllerResizeError", saysInUse)
	broken, mounted := since(40, "NodeResizeError", saysOnNode), since(40, "NodeResizeError", saysInUse)
	at := func(stage regions.ResizeStage, second int64, answer string) regions.Resize {
		return regions.Resize{Stage: stage, Since: time.Unix(second, 0), Answer: answer}
	}
	const working, node, failed = "ControllerResizeInProgress", "NodeResizePending", eventVolumeFailed
	waits := at(regions.ResizeOnNode, 30, "waits")
	for name, c := range map[string]struct {
		status     corev1.ClaimResourceStatus
		allocated  string
		conditions claimConditions
		events     []corev1.Event
		want       regions.Resize
	}{
		"at work": {working, "2Gi", claimConditions{begun}, nil, regions.Resize{}},
		"failed":  {working, "2Gi", claimConditions{begun, refused}, nil, at(regions.ResizeFailed, 20, saysNoRoom)},
		"in use":  {working, "2Gi", claimConditions{begun, attached}, nil, at(regions.ResizeInUse, 20, saysInUse)},
		"infeasible": {
			"ControllerResizeInfeasible", "2048Mi", claimConditions{refused}, nil, at(regions.ResizeInfeasible, 20, saysNoRoom),
		},
		"a former size was":  {"ControllerResizeInfeasible", "9Ti", claimConditions{refused}, nil, regions.Resize{}},
		"on node, old error": {node, "2Gi", claimConditions{begun, attached, pending}, warning(30, "claim", failed, saysInUse), waits},
		"on node, no status": {"", "", claimConditions{pending}, nil, waits},
		"node fails":         {node, "2Gi", claimConditions{pending, broken}, nil, at(regions.ResizeFailed, 40, saysOnNode)},
		"node cannot": {
			"NodeResizeInfeasible", "2Gi", claimConditions{pending, broken}, nil, at(regions.ResizeInfeasible, 40, saysOnNode),
		},
		"node at next mount": {node, "2Gi", claimConditions{pending, mounted}, nil, at(regions.ResizeOnNode, 40, saysInUse)},
		"an event alone": {
			"", "", claimConditions{begun}, warning(9, "claim", failed, saysOffline), at(regions.ResizeInUse, 9, saysOffline),
		},
		"azure": {
			"", "", claimConditions{begun}, warning(9, "claim", failed, saysAzure), at(regions.ResizeInUse, 9, saysAzure),
		},
		"azure beyond 4 TiB": {
			"", "", claimConditions{begun}, warning(9, "claim", failed, saysAzure4T), at(regions.ResizeInUse, 9, saysAzure4T),
		},
		"azure with host caching, which detaching does not fix": {
			"", "", claimConditions{begun}, warning(9, "claim", failed, saysCaching), at(regions.ResizeFailed, 9, saysCaching),
		},
		"before the request": {working, "2Gi", claimConditions{begun}, warning(7, "claim", failed, saysNoRoom), regions.Resize{}},
		"of another claim":   {working, "2Gi", claimConditions{begun}, warning(9, "former", failed, saysNoRoom), regions.Resize{}},
		"another warning":    {working, "2Gi", claimConditions{begun}, warning(9, "claim", "ClaimMisbound", saysNoRoom), regions.Resize{}},
		"a newer answer": {
			working, "2Gi", claimConditions{attached}, warning(25, "claim", failed, saysNoRoom), at(regions.ResizeFailed, 25, saysNoRoom),
		},
		"of its pod": {
			node, "2Gi", claimConditions{pending}, warning(31, "pod", failed, saysOnNode), at(regions.ResizeFailed, 31, saysOnNode),
		},
		"of a former pod":   {node, "2Gi", claimConditions{pending}, warning(31, "former", failed, saysOnNode), waits},
		"of another volume": {node, "2Gi", claimConditions{pending}, warning(31, "pod", failed, `for volume "pv2"`), waits},
	} {
		claim := growingClaim(c.status, c.allocated, c.conditions)
		got := withEvents(claim, []*corev1.Pod{{ObjectMeta: metav1.ObjectMeta{UID: "pod"}}}, c.events)
		assert.Check(t, got == c.want, "%s: %+v", name, got)
		if slim(claim); c.events == nil {
			assert.Check(t, claimState(claim).Resize == c.want, "%s, in a watch", name)
		}
		claim.Status.Capacity = claim.Spec.Resources.Requests
		assert.Check(t, claimState(claim).Resize == regions.Resize{}, "%s, once it has grown", name)
	}
}

func TestWhoAppliesASet(t *testing.T) {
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
		assert.Equal(t, setState(&appsv1.StatefulSet{ObjectMeta: c.meta}, nil).AppliedBy, c.want)
	}
}
