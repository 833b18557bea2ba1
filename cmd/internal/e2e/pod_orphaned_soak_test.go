//go:build soak

package e2e

import (
	"context"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

// A backup tool restores two of three pods before their StatefulSet. Recreating the StatefulSet keeps both running and starts only the
// missing one.
func TestPodsRestoredBeforeTheirStatefulSet(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "restored")
	d.writeTopology(func(s *topologySettings) { s.Replicas = replicasPerCluster(3) })
	d.mustApply()
	pods := d.sandbox.clients["use1"].CoreV1().Pods("restored")
	saved, err := pods.List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	d.deleteStatefulSet("use1", metav1.DeletePropagationBackground)
	d.pollUntil("the pods are deleted with their StatefulSet", func(ctx context.Context) bool {
		remaining, err := pods.List(ctx, metav1.ListOptions{})
		return err == nil && len(remaining.Items) == 0
	})
	for _, pod := range saved.Items[:2] { // as a backup tool does: without owner, UID and status
		restoredPod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: pod.Name, Labels: pod.Labels, Annotations: pod.Annotations}, Spec: pod.Spec,
		}
		_, err := pods.Create(t.Context(), restoredPod, metav1.CreateOptions{FieldManager: "restores"})
		assert.NilError(t, err)
	}
	d.pollUntil("the restored pods are ready", func(ctx context.Context) bool {
		list, err := pods.List(ctx, metav1.ListOptions{})
		return err == nil && !slices.ContainsFunc(list.Items, func(pod corev1.Pod) bool { return !isPodReady(pod) })
	})
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "restored")
	d.mustApply()
	podEvents.Close()
	assert.DeepEqual(t, replicasThatWentDown(podEvents), []string{"use1/restored-2"})
	d.expectSteadyState()
	d.expectEmptyPlan()
}

// The plan names the pod and the label that it lost, and restoring the label repairs the deployment.
func TestPodWithoutSelectorLabelIsReported(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "unlabelled")
	d.mustApply()
	label := func(value string) {
		patch := []byte(`{"metadata":{"labels":{"app.kubernetes.io/name":"` + value + `"}}}`)
		_, err := d.sandbox.clients["use1"].CoreV1().Pods("unlabelled").Patch(t.Context(), "unlabelled-1", "application/merge-patch+json",
			patch, metav1.PatchOptions{})
		assert.NilError(t, err)
	}
	before := d.getStatefulSet("use1").Spec.Selector.MatchLabels["app.kubernetes.io/name"]
	label("old")
	d.pollUntil("its StatefulSet has released the pod", func(ctx context.Context) bool {
		pod, err := d.sandbox.clients["use1"].CoreV1().Pods("unlabelled").Get(ctx, "unlabelled-1", metav1.GetOptions{})
		return err == nil && len(pod.OwnerReferences) == 0
	})
	reported := slices.ContainsFunc(d.mustPlan().Notes, func(note string) bool {
		return strings.Contains(note, "use1/unlabelled-1") && strings.Contains(note, "app.kubernetes.io/name="+before)
	})
	assert.Assert(t, reported, "no note names the pod and its label: %q", d.mustPlan().Notes)
	label(before)
	d.pollUntil("all replicas serve", func(context.Context) bool {
		return d.readStatus(0).Exposure.Slack > 0 && d.runQuorate("plan", "--detailed-exitcode").code == 0
	})
	d.expectSteadyState()
}

// Replicas that were deleted with their StatefulSet are recreated with their previous template, and then updated one at a time like all
// others.
func TestUpgradeAfterCascadingStatefulSetDelete(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "cascaded")
	d.writeTopology(func(s *topologySettings) { s.Replicas = replicasPerCluster(3) })
	d.mustApply()
	d.deleteStatefulSet("use1", metav1.DeletePropagationBackground)
	d.pollUntil("the pods are deleted with their StatefulSet", func(ctx context.Context) bool {
		remaining, err := d.sandbox.clients["use1"].CoreV1().Pods("cascaded").List(ctx, metav1.ListOptions{})
		return err == nil && len(remaining.Items) == 0
	})
	entries := len(d.journalEntries())
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "cascaded")
	d.mustApply()
	podEvents.Close()
	assert.Equal(t, len(podEvents.AssertOneDownAtATime(t, d.journalEntries()[entries:])), 9)
	d.expectSteadyState()
	d.expectEmptyPlan()
}

func isPodReady(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
