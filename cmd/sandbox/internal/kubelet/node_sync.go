package kubelet

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/sandbox/internal/admin"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// nodeHeartbeatInterval matches the kubelet's nodeStatusReportFrequency. It is longer than the informer resync period, and much shorter
// than the sandbox's node monitor grace period.
const nodeHeartbeatInterval = 5 * time.Minute

// syncNode updates the status of a node that the sandbox created.
func (w *clusterWorker) syncNode(ctx context.Context, name string) error {
	node, err := w.nodeLister.Get(name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find node %s: %w", name, err)
	}
	now := w.session.simulator.now()
	if node.Annotations[state.AnnotationNodeInternalIP] == "" || hasRecentReadyHeartbeat(node, now) {
		return nil
	}
	changed := node.DeepCopy()
	changed.Status = healthyNodeStatus(node, w.session.cluster.Ports.Kubelet, w.session.simulator.kubernetesVersion, now)
	_, err = w.client.CoreV1().Nodes().UpdateStatus(ctx, changed, metav1.UpdateOptions{FieldManager: "kubelet"})
	if err == nil || apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return nil // After a conflict, the watch delivers the newer Node.
	}
	return fmt.Errorf("write the status of node %s: %w", name, err)
}

func hasRecentReadyHeartbeat(node *corev1.Node, now time.Time) bool {
	for _, condition := range node.Status.Conditions {
		if condition.Type == corev1.NodeReady {
			return condition.Status == corev1.ConditionTrue && now.Sub(condition.LastHeartbeatTime.Time) < nodeHeartbeatInterval
		}
	}
	return false
}

// healthyNodeStatus returns the status that a healthy kubelet of the given Kubernetes version reports. The ExternalIP is the loopback
// address, where the simulator serves the kubelet API for all of the cluster's nodes on port.
func healthyNodeStatus(node *corev1.Node, port int, version string, now time.Time) corev1.NodeStatus {
	capacity := corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("64"), corev1.ResourceMemory: resource.MustParse("512Gi"),
		corev1.ResourcePods: resource.MustParse("250"), corev1.ResourceEphemeralStorage: resource.MustParse("1Ti"),
	}
	return corev1.NodeStatus{
		Capacity: capacity, Allocatable: capacity, Conditions: healthyNodeConditions(node, now),
		Addresses: []corev1.NodeAddress{
			{Type: corev1.NodeHostName, Address: node.Name},
			{Type: corev1.NodeInternalIP, Address: node.Annotations[state.AnnotationNodeInternalIP]},
			{Type: corev1.NodeExternalIP, Address: admin.ListenHost},
		},
		DaemonEndpoints: corev1.NodeDaemonEndpoints{KubeletEndpoint: corev1.DaemonEndpoint{Port: int32(port)}},
		NodeInfo: corev1.NodeSystemInfo{
			Architecture: "amd64", OperatingSystem: "linux", OSImage: "sandbox", KernelVersion: "sandbox",
			ContainerRuntimeVersion: "containerd://" + binaries.ContainerdVersion[1:], KubeletVersion: version,
		},
	}
}

// healthyNodeConditions returns the conditions of a healthy node. Unchanged conditions keep their LastTransitionTime.
func healthyNodeConditions(node *corev1.Node, now time.Time) []corev1.NodeCondition {
	conditions := []corev1.NodeCondition{
		{Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "KubeletReady", Message: "kubelet is posting ready status"},
		{
			Type: corev1.NodeMemoryPressure, Status: corev1.ConditionFalse, Reason: "KubeletHasSufficientMemory",
			Message: "kubelet has sufficient memory available",
		},
		{
			Type: corev1.NodeDiskPressure, Status: corev1.ConditionFalse, Reason: "KubeletHasNoDiskPressure",
			Message: "kubelet has no disk pressure",
		},
		{
			Type: corev1.NodePIDPressure, Status: corev1.ConditionFalse, Reason: "KubeletHasSufficientPID",
			Message: "kubelet has sufficient PID available",
		},
		{
			Type: corev1.NodeNetworkUnavailable, Status: corev1.ConditionFalse, Reason: "RouteCreated",
			Message: "the simulated network is available",
		},
	}
	for i := range conditions {
		conditions[i].LastHeartbeatTime, conditions[i].LastTransitionTime = metav1.NewTime(now), metav1.NewTime(now)
		for _, previous := range node.Status.Conditions {
			if previous.Type == conditions[i].Type && previous.Status == conditions[i].Status {
				conditions[i].LastTransitionTime = previous.LastTransitionTime
			}
		}
	}
	return conditions
}
