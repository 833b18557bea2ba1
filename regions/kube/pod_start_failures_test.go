package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/regions"
)

func newContainerStatus(waiting, previous string, restarts int32) corev1.ContainerStatus {
	s := corev1.ContainerStatus{Name: "c", RestartCount: restarts}
	if s.State.Waiting = (&corev1.ContainerStateWaiting{Reason: waiting}); waiting == "" {
		s.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	}
	if previous != "" {
		s.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: previous, ExitCode: 128}
	}
	return s
}

func TestFindStartFailure(t *testing.T) {
	t.Parallel()
	justFailed := corev1.ContainerStatus{RestartCount: 3}
	justFailed.State.Terminated = &corev1.ContainerStateTerminated{Reason: "StartError"}
	overloaded := newContainerStatus("CrashLoopBackOff", "StartError", 2)
	overloaded.LastTerminationState.Terminated.Message = "failed to create containerd task: context deadline exceeded"
	for name, test := range map[string]struct {
		status           corev1.ContainerStatus
		fails, permanent bool
	}{
		"no entry point":            {newContainerStatus("CrashLoopBackOff", "StartError", 2), true, true},
		"just failed again":         {justFailed, true, true},
		"an overloaded runtime":     {overloaded, true, false},
		"first attempt":             {newContainerStatus("RunContainerError", "StartError", 0), true, false},
		"no entry point with CRI-O": {newContainerStatus("CreateContainerError", "", 0), true, false},
		"invalid image":             {newContainerStatus("InvalidImageName", "", 0), true, true},
		"image never pulled":        {newContainerStatus("ErrImageNeverPull", "", 0), true, true},
		"started at last":           {newContainerStatus("", "StartError", 5), false, false},
		"pulling a corrected image": {newContainerStatus("ImagePullBackOff", "StartError", 5), false, false},
		"missing Secret":            {newContainerStatus("CreateContainerConfigError", "", 0), false, false},
		"the process exits":         {newContainerStatus("CrashLoopBackOff", "Error", 9), false, false},
	} {
		for _, status := range []corev1.PodStatus{
			{ContainerStatuses: []corev1.ContainerStatus{newContainerStatus("", "", 0), test.status}},
			{InitContainerStatuses: []corev1.ContainerStatus{test.status}},
		} {
			got := FindStartFailure(&corev1.Pod{Status: status})
			assert.Check(t, (got.Reason != "") == test.fails && got.Permanent == test.permanent, "%s: %+v", name, got)
		}
	}
}

func TestOnlyPodsOfTheLatestTemplateAreStuck(t *testing.T) {
	t.Parallel()
	pod := func(hash string, created int64, waiting string) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Name: hash, CreationTimestamp: metav1.Unix(created, 0),
				Labels: map[string]string{appsv1.DefaultDeploymentUniqueLabelKey: hash},
			},
			Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{newContainerStatus(waiting, "", 0)}},
		}
	}
	old := []*corev1.Pod{pod("old", 1, "InvalidImageName"), pod("old", 1, "InvalidImageName")}
	for name, test := range map[string]struct {
		seen    bool
		updated int
		pods    []*corev1.Pod
		want    string
	}{
		"installation":             {true, 2, old, "old"},
		"the fix is not processed": {false, 2, old, ""},
		"the fix has no pod yet":   {true, 0, old, ""},
		"its pod is not listed":    {true, 1, old, ""},
		"the fix is starting":      {true, 1, append(old[:2:2], pod("new", 2, "ContainerCreating")), "new"},
	} {
		got, deployment := "", &regions.DNSServerState{Exists: true, Seen: test.seen, Desired: 2, Updated: test.updated}
		if stuck := findStuckPod(deployment, test.pods); stuck != nil {
			got = stuck.Name
		}
		assert.Check(t, got == test.want, "%s: %q", name, got)
	}
}

func TestEventsExplainPendingPodsAndPVCs(t *testing.T) {
	t.Parallel()
	event := func(uid, kind, reason string, at int64) corev1.Event {
		return corev1.Event{
			InvolvedObject: corev1.ObjectReference{UID: types.UID(uid)}, Type: kind, Reason: reason, LastTimestamp: metav1.Unix(at, 0),
		}
	}
	repeated := event("mounting", "Warning", "FailedMount", 1)
	repeated.Series = &corev1.EventSeries{LastObservedTime: metav1.NewMicroTime(metav1.Unix(3, 0).Time)}
	state := regions.ClusterState{
		Pods: []regions.PodState{
			{UID: "mounting", Phase: "Pending", Node: "n"}, {UID: "running", Phase: "Running"}, {UID: "new", Phase: "Pending"},
		},
		PVCs: []regions.PVCState{{UID: "small", Phase: "Pending"}, {UID: "no driver", Phase: "Pending"}, {UID: "bound", Phase: "Bound"}},
	}
	addEvents(&state, []corev1.Event{
		repeated, event("mounting", "Warning", "FailedAttachVolume", 2), event("mounting", "Warning", "FailedScheduling", 4),
		event("mounting", "Warning", "Unhealthy", 5), event("running", "Warning", "FailedMount", 1),
		event("small", "Warning", "ProvisioningFailed", 1), event("small", "Normal", "ExternalProvisioning", 2),
		event("no driver", "Normal", "ExternalProvisioning", 1), event("no driver", "Normal", "WaitForPodScheduled", 2),
		event("bound", "Warning", "ProvisioningFailed", 1), event("old", "Warning", "FailedMount", 1),
	})
	assert.DeepEqual(t, []string{state.Pods[0].Event, state.Pods[1].Event, state.Pods[2].Event}, []string{"FailedMount", "", ""})
	assert.DeepEqual(t, []string{state.PVCs[0].Event, state.PVCs[1].Event, state.PVCs[2].Event},
		[]string{"ProvisioningFailed", "ExternalProvisioning", ""})
}
