package kube

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// crashMargin covers the delay of the kubelet's status updates, and the clock skew between a node and this machine.
const crashMargin = 30 * time.Second

// observeCrashLoop recognises the parts of a crash loop that the kubelet does not report as CrashLoopBackOff: the container has just
// exited, or has just been started again. It requires that the pod has not been ready since the container's previous attempt began.
func observeCrashLoop(pod *corev1.Pod, databaseContainer string, state *regions.PodState) {
	if state.Ready || state.Terminating || state.Waiting != "" {
		return
	}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		previous := status.LastTerminationState.Terminated
		isSidecar := status.Name != databaseContainer && state.Container == regions.ContainerRunning
		if isSidecar || status.Ready || previous == nil || state.DownSince.After(previous.StartedAt.Time) {
			continue
		}
		if exited := status.State.Terminated; exited != nil {
			state.Waiting = "CrashLoopBackOff"
			state.WaitingMessage = fmt.Sprintf("container %s: exited with code %d", status.Name, exited.ExitCode)
			return
		}
		if running := status.State.Running; running != nil && status.RestartCount > 1 {
			state.CrashExpectedBy = running.StartedAt.Add(previous.FinishedAt.Sub(previous.StartedAt.Time) + crashMargin).UTC()
		}
	}
}
