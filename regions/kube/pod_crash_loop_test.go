package kube

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

func TestCrashLoopIsObservedBetweenBackOffs(t *testing.T) {
	t.Parallel()
	at := func(second int64) metav1.Time { return metav1.Unix(1_700_000_000+second, 0) }
	exited := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, StartedAt: at(100), FinishedAt: at(102)}}
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: at(110)}}
	for name, c := range map[string]struct {
		state, previous corev1.ContainerState
		downSince, now  int64
		want            bool
	}{
		"exited again":                      {exited, exited, 0, 111, true},
		"just started again":                {running, exited, 0, 111, true},
		"has outlived its previous attempt": {running, exited, 0, 200, false},
		"exited for the first time":         {exited, corev1.ContainerState{}, 0, 111, false},
		"was ready in its previous attempt": {running, exited, 102, 111, false},
	} {
		pod := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{
			{Name: "etcd", RestartCount: 3, State: c.state, LastTerminationState: c.previous},
		}}}
		state := regions.PodState{Phase: "Running", DownSince: at(c.downSince).In(time.UTC)}
		if observeCrashLoop(pod, "etcd", &state); cannotRun(state, at(c.now).Time) != c.want {
			t.Errorf("%s: crashing is %t: %+v", name, !c.want, state)
		}
		state = regions.PodState{Phase: "Running", Container: regions.ContainerRunning}
		if observeCrashLoop(pod, "another", &state); cannotRun(state, at(c.now).Time) {
			t.Errorf("%s: a sidecar counts as the database: %+v", name, state)
		}
	}
}

func cannotRun(pod regions.PodState, now time.Time) bool {
	return replicas.Of(regions.ClusterState{Pods: []regions.PodState{pod}}, pod.ID).CannotRun(now)
}
