package kube

import (
	"context"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

func newTestProbe(duration time.Duration) Probe {
	return Probe{
		Deployment: "bank", Namespace: "default", Name: "quorate-preflight-test", Image: "quorate.test/quorate:broken",
		Ports: []int{26257, 8080}, Duration: duration,
	}
}

// The Job cleans itself up, and no database selector matches its pods.
func TestProbeJobSpec(t *testing.T) {
	t.Parallel()
	job := newTestProbe(90 * time.Second).newJob()
	spec := job.Spec
	if *spec.ActiveDeadlineSeconds != 90 || *spec.TTLSecondsAfterFinished != 0 || *spec.BackoffLimit != 0 {
		t.Errorf("the Job has no proper time limit: %+v", spec)
	}
	if labels := spec.Template.Labels; len(labels) != 1 || labels["quorate.dev/preflight"] != "bank" {
		t.Errorf("labels of the pod: %v", labels)
	}
	pod := spec.Template.Spec
	if got := strings.Join(append(pod.Containers[0].Command, pod.Containers[0].Args...),
		" "); got != "/usr/local/bin/quorate probe listen --port=26257 --port=8080" {
		t.Errorf("it runs %s", got)
	}
	if *pod.AutomountServiceAccountToken || !*pod.SecurityContext.RunAsNonRoot ||
		!*pod.Containers[0].SecurityContext.ReadOnlyRootFilesystem {
		t.Errorf("the pod has excess privileges: %+v", pod)
	}
}

// A container is running before its process listens, so an early connection would be refused.
func TestProbeIsReadyOnlyWhenListening(t *testing.T) {
	t.Parallel()
	readiness := newTestProbe(time.Minute).newJob().Spec.Template.Spec.Containers[0].ReadinessProbe
	if readiness == nil || readiness.TCPSocket == nil || readiness.TCPSocket.Port.IntValue() != 8080 {
		t.Errorf("the readiness probe does not check the last port: %+v", readiness)
	}
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	pod := corev1.Pod{Status: corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: "10.1.0.4", ContainerStatuses: []corev1.ContainerStatus{
			{Name: "probe", State: running},
			{Name: "mesh", State: running},
		},
	}}
	if state := toProbeState(&pod); state.Address != "10.1.0.4" || state.Listens {
		t.Errorf("a pod that does not listen yet: %+v", state)
	}
	pod.Status.ContainerStatuses[0].Ready = true
	if state := toProbeState(&pod); state.Address != "10.1.0.4" || !state.Listens {
		t.Errorf("a pod that listens, beside a container that is not ready: %+v", state)
	}
}

func TestProbeIsRemovedOnDeleteOrDeadline(t *testing.T) {
	t.Parallel()
	c := loadSandboxKubeconfig(t).openCluster(t, Options{})
	for name, test := range map[string]struct {
		duration time.Duration
		deleted  bool
	}{"forgotten": {2 * time.Second, false}, "ended": {5 * time.Minute, true}} {
		p := newTestProbe(test.duration)
		p.Name += "-" + name
		if err := c.StartProbe(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.DeleteProbe(context.WithoutCancel(t.Context()), p) })
		if test.deleted {
			state := waitForProbeState(t, c, p, func(s ProbeState) bool { return s.Waits != "" && s.Pod != "" })
			if !strings.Contains(state.Waits, "Image") || state.Address != "" {
				t.Errorf("why it does not run: %+v", state)
			}
			for range 2 { // deleting is idempotent
				if err := c.DeleteProbe(t.Context(), p); err != nil {
					t.Error(err)
				}
			}
		}
		err := wait.PollUntilContextTimeout(t.Context(), 200*time.Millisecond, 30*time.Second, true,
			func(ctx context.Context) (bool, error) {
				_, err := c.clientset.BatchV1().Jobs(p.Namespace).Get(ctx, p.Name, metav1.GetOptions{})
				remaining, listErr := c.CountProbePods(ctx, p)
				return apierrors.IsNotFound(err) && remaining == 0, listErr
			})
		if err != nil {
			pods, _ := c.listProbePods(t.Context(), p)
			t.Errorf("%s: it is there still (%s, %d pods): %v", name, batchv1.JobNameLabel, len(pods), err)
		}
	}
}

func waitForProbeState(t *testing.T, c *Cluster, p Probe, done func(ProbeState) bool) ProbeState {
	t.Helper()
	var state ProbeState
	err := wait.PollUntilContextTimeout(t.Context(), 200*time.Millisecond, 20*time.Second, true,
		func(ctx context.Context) (_ bool, err error) {
			state, err = c.ProbeState(ctx, p)
			return done(state), err
		})
	if err != nil {
		t.Fatalf("%v; it is %+v", err, state)
	}
	return state
}
