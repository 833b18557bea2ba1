package pods

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var testStartTime = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func timeAtMillis(ms int) time.Time { return testStartTime.Add(time.Duration(ms) * time.Millisecond) }

func newTestPod(image string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "bank-0", Namespace: "bank", UID: "uid", Generation: 3},
		Spec:       corev1.PodSpec{NodeName: "node", Containers: []corev1.Container{{Name: "db", Image: image}}},
		Status: corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{
			{Type: corev1.PodScheduled, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(testStartTime.Add(-time.Minute))},
		}},
	}
}

func newTestInputs() StatusInputs {
	return StatusInputs{PodIP: "10.64.0.1", HostIP: "10.192.0.1", Delays: LifecycleDelays{
		Start: 200 * time.Millisecond, Termination: 300 * time.Millisecond, InitialCrashBackoff: time.Second,
		MaxCrashBackoff: 4 * time.Second,
	}}
}

// simulatePodAt updates the pod's status at each of the given times, and returns the last decision.
func simulatePodAt(t *testing.T, pod *corev1.Pod, timeline *Timeline, inputs StatusInputs, millis ...int) StatusDecision {
	t.Helper()
	var decision StatusDecision
	for _, ms := range millis {
		decision = DecideStatus(pod, timeline, inputs, timeAtMillis(ms))
		if decision.Status != nil {
			pod.Status = *decision.Status
		}
	}
	return decision
}

func findPodCondition(pod *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	for _, c := range pod.Status.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return corev1.PodCondition{}
}

func isConditionTrue(pod *corev1.Pod, kind corev1.PodConditionType) bool {
	return findPodCondition(pod, kind).Status == corev1.ConditionTrue
}

func TestPodRunsImmediatelyAndIsReadyAfterStartDelay(t *testing.T) {
	pod, timeline := newTestPod("nginx:1"), &Timeline{}
	decision := simulatePodAt(t, pod, timeline, newTestInputs(), 0)
	if pod.Status.Phase != corev1.PodRunning || isConditionTrue(pod, corev1.PodReady) || !decision.Running ||
		decision.RequeueAfter != 200*time.Millisecond {
		t.Errorf("at first: phase %s, ready %t, %+v", pod.Status.Phase, isConditionTrue(pod, corev1.PodReady), decision)
	}
	if pod.Status.PodIP != "10.64.0.1" || pod.Status.HostIP != "10.192.0.1" || pod.Status.ObservedGeneration != 3 {
		t.Errorf("addresses or generation: %+v", pod.Status)
	}
	decision = simulatePodAt(t, pod, timeline, newTestInputs(), 199, 200)
	container := pod.Status.ContainerStatuses[0]
	if !isConditionTrue(pod, corev1.PodReady) || !isConditionTrue(pod, corev1.ContainersReady) || !container.Ready || !*container.Started ||
		decision.RequeueAfter != 0 {
		t.Errorf("after the delay: %+v, wake %s", pod.Status, decision.RequeueAfter)
	}
	if container.ContainerID == "" || container.ImageID == "" || !container.State.Running.StartedAt.Time.Equal(testStartTime) {
		t.Errorf("container: %+v", container)
	}
	if got := findPodCondition(pod, corev1.PodScheduled).LastTransitionTime.Time; !got.Equal(testStartTime.Add(-time.Minute)) {
		t.Errorf("the time of a condition that did not change became %s", got)
	}
}

// A recomputed status must equal the stored one; otherwise the simulator would update it forever.
func TestStatusIsStableAfterAPIRoundTrip(t *testing.T) {
	for _, image := range []string{"nginx:1", "app:broken", "app:crash"} {
		pod, timeline := newTestPod(image), &Timeline{}
		simulatePodAt(t, pod, timeline, newTestInputs(), 123, 623, 1234)
		data, err := json.Marshal(pod.Status)
		if err != nil {
			t.Fatal(err)
		}
		read := corev1.PodStatus{}
		if err := json.Unmarshal(data, &read); err != nil {
			t.Fatal(err)
		}
		pod.Status = read
		if decision := DecideStatus(pod, timeline, newTestInputs(), timeAtMillis(2000)); !equality.Semantic.DeepEqual(*decision.Status,
			read) {
			t.Errorf("the status of %s changed by itself:\n%+v\n%+v", image, *decision.Status, read)
		}
	}
}

func TestPodIsPendingDuringPullDelay(t *testing.T) {
	pod, timeline, inputs := newTestPod("nginx:1"), &Timeline{}, newTestInputs()
	inputs.Delays.Pull = time.Second
	decision := simulatePodAt(t, pod, timeline, inputs, 0)
	if pod.Status.Phase != corev1.PodPending || pod.Status.ContainerStatuses[0].State.Waiting.Reason != "ContainerCreating" ||
		decision.RequeueAfter != time.Second {
		t.Errorf("while pulling: %s, wake %s", pod.Status.Phase, decision.RequeueAfter)
	}
	if simulatePodAt(t, pod, timeline, inputs, 1000); pod.Status.Phase != corev1.PodRunning || isConditionTrue(pod, corev1.PodReady) {
		t.Errorf("after pulling: %s", pod.Status.Phase)
	}
	if simulatePodAt(t, pod, timeline, inputs, 1200); !isConditionTrue(pod, corev1.PodReady) {
		t.Error("not ready after pull and start delay")
	}
}

func TestDatabasePodReadinessFollowsDatabase(t *testing.T) {
	pod, timeline, inputs := newTestPod("cockroach:v1"), &Timeline{}, newTestInputs()
	inputs.ReportsReadiness = true
	if simulatePodAt(t, pod, timeline, inputs, 0, 5000); isConditionTrue(pod, corev1.PodReady) || pod.Status.Phase != corev1.PodRunning {
		t.Error("the pod is ready, or not running, before the database is ready")
	}
	inputs.Ready = true
	if simulatePodAt(t, pod, timeline, inputs, 5100); !isConditionTrue(pod, corev1.PodReady) {
		t.Error("not ready though the database is")
	}
	now, grace := metav1.NewTime(timeAtMillis(6000)), int64(300)
	pod.DeletionTimestamp, pod.DeletionGracePeriodSeconds = &now, &grace
	decision := simulatePodAt(t, pod, timeline, inputs, 6000)
	if isConditionTrue(pod, corev1.PodReady) || decision.Running || decision.Remove || decision.RequeueAfter != 300*time.Millisecond {
		t.Errorf("while draining: ready %t, %+v", isConditionTrue(pod, corev1.PodReady), decision)
	}
	if !simulatePodAt(t, pod, timeline, inputs, 6300).Remove {
		t.Error("not removed after the termination delay")
	}
}

func TestGracePeriodCapsTerminationDelay(t *testing.T) {
	pod, timeline, inputs := newTestPod("nginx:1"), &Timeline{}, newTestInputs()
	simulatePodAt(t, pod, timeline, inputs, 0, 200)
	now, grace := metav1.NewTime(timeAtMillis(1000)), int64(0)
	pod.DeletionTimestamp, pod.DeletionGracePeriodSeconds = &now, &grace
	if !simulatePodAt(t, pod, timeline, inputs, 1000).Remove {
		t.Error("a forced deletion waited")
	}
}

func TestBrokenImageEntersImagePullBackOff(t *testing.T) {
	pod, timeline := newTestPod("reg.example/cockroach:broken"), &Timeline{}
	decision := simulatePodAt(t, pod, timeline, newTestInputs(), 0)
	waiting := pod.Status.ContainerStatuses[0].State.Waiting
	if pod.Status.Phase != corev1.PodPending || waiting.Reason != "ErrImagePull" || decision.Running || decision.RequeueAfter == 0 {
		t.Fatalf("at first: %s %+v %+v", pod.Status.Phase, waiting, decision)
	}
	simulatePodAt(t, pod, timeline, newTestInputs(), 500, 60_000)
	waiting = pod.Status.ContainerStatuses[0].State.Waiting
	if pod.Status.Phase != corev1.PodPending || waiting.Reason != "ImagePullBackOff" ||
		!strings.Contains(waiting.Message, `Back-off pulling image "reg.example/cockroach:broken"`) {
		t.Errorf("later: %s %+v", pod.Status.Phase, waiting)
	}
	if pod.Status.PodIP == "" || isConditionTrue(pod, corev1.PodReady) {
		t.Error("no address, or ready")
	}
}

func TestCrashLoopBackOffIsExponential(t *testing.T) {
	pod, timeline := newTestPod("app:crash"), &Timeline{}
	restarts := map[int]int32{0: 0, 999: 0, 1000: 1, 2999: 1, 3000: 2, 7000: 3, 11_000: 4}
	for _, ms := range []int{0, 999, 1000, 2999, 3000, 7000, 11_000} {
		simulatePodAt(t, pod, timeline, newTestInputs(), ms)
		container := pod.Status.ContainerStatuses[0]
		if container.RestartCount != restarts[ms] || container.State.Waiting.Reason != "CrashLoopBackOff" ||
			container.LastTerminationState.Terminated.ExitCode != 1 {
			t.Errorf("at %d ms: %d restarts, want %d; %+v", ms, container.RestartCount, restarts[ms], container.State)
		}
	}
	if pod.Status.Phase != corev1.PodRunning || isConditionTrue(pod, corev1.PodReady) {
		t.Errorf("a crashing pod is %s, ready %t", pod.Status.Phase, isConditionTrue(pod, corev1.PodReady))
	}
}

func TestJobPodSucceeds(t *testing.T) {
	pod, timeline := newTestPod("busybox:1"), &Timeline{}
	yes := true
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: "Job", Name: "j", Controller: &yes}}
	simulatePodAt(t, pod, timeline, newTestInputs(), 0, 200)
	if pod.Status.Phase != corev1.PodSucceeded || pod.Status.ContainerStatuses[0].State.Terminated.ExitCode != 0 {
		t.Fatalf("a job's pod: %s", pod.Status.Phase)
	}
	if decision := DecideStatus(pod, timeline, newTestInputs(), timeAtMillis(9000)); decision != (StatusDecision{}) {
		t.Errorf("a finished pod is still simulated: %+v", decision)
	}
}

func TestInitContainersAndSidecars(t *testing.T) {
	pod, timeline := newTestPod("nginx:1"), &Timeline{}
	always := corev1.ContainerRestartPolicyAlways
	pod.Spec.InitContainers = []corev1.Container{{Name: "once", Image: "a:1"}, {Name: "sidecar", Image: "b:1", RestartPolicy: &always}}
	simulatePodAt(t, pod, timeline, newTestInputs(), 0)
	once, sidecar := pod.Status.InitContainerStatuses[0], pod.Status.InitContainerStatuses[1]
	if once.State.Terminated == nil || !once.Ready || sidecar.State.Running == nil || !*sidecar.Started {
		t.Errorf("init containers: %+v", pod.Status.InitContainerStatuses)
	}
}

func TestRestartedSimulatorRestoresPodTimeline(t *testing.T) {
	pod := newTestPod("nginx:1")
	simulatePodAt(t, pod, &Timeline{}, newTestInputs(), 0, 200)
	before := pod.Status.DeepCopy()
	if simulatePodAt(t, pod, &Timeline{}, newTestInputs(),
		90_000); pod.Status.ContainerStatuses[0].State.Running.StartedAt != before.ContainerStatuses[0].State.Running.StartedAt ||
		!isConditionTrue(pod, corev1.PodReady) {
		t.Errorf("a new simulator restarted the pod: %+v", pod.Status)
	}
	crashing := newTestPod("app:crash")
	simulatePodAt(t, crashing, &Timeline{}, newTestInputs(), 0, 1000, 3000)
	if simulatePodAt(t, crashing, &Timeline{}, newTestInputs(), 3001); crashing.Status.ContainerStatuses[0].RestartCount != 2 {
		t.Errorf("a new simulator counts %d restarts, want 2", crashing.Status.ContainerStatuses[0].RestartCount)
	}
}

func TestUnscheduledPodIsIgnored(t *testing.T) {
	pod := newTestPod("nginx:1")
	pod.Spec.NodeName = ""
	if decision := DecideStatus(pod, &Timeline{}, newTestInputs(), testStartTime); decision != (StatusDecision{}) {
		t.Errorf("an unscheduled pod is simulated: %+v", decision)
	}
}
