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

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

// A backup tool restores two of three pods before their StatefulSet. Recreating the StatefulSet keeps both running and starts only the
// missing one.
func TestPodsRestoredBeforeTheirSet(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "restored")
	b.write(func(s *settings) { s.Replicas = each(3) })
	b.apply()
	pods := b.sandbox.clients["use1"].CoreV1().Pods("restored")
	saved, err := pods.List(t.Context(), metav1.ListOptions{})
	assert.NilError(t, err)
	b.deletesSet("use1", metav1.DeletePropagationBackground)
	b.until("the pods are deleted with their StatefulSet", func(ctx context.Context) bool {
		left, err := pods.List(ctx, metav1.ListOptions{})
		return err == nil && len(left.Items) == 0
	})
	for _, pod := range saved.Items[:2] { // as a backup tool does: without owner, UID and status
		again := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: pod.Name, Labels: pod.Labels, Annotations: pod.Annotations}, Spec: pod.Spec,
		}
		_, err := pods.Create(t.Context(), again, metav1.CreateOptions{FieldManager: "restores"})
		assert.NilError(t, err)
	}
	b.until("the restored pods are ready", func(ctx context.Context) bool {
		there, err := pods.List(ctx, metav1.ListOptions{})
		return err == nil && !slices.ContainsFunc(there.Items, func(pod corev1.Pod) bool { return !isReady(pod) })
	})
	recorded := podwatch.Record(t, b.sandbox.clients, "restored")
	b.apply()
	recorded.Close()
	assert.DeepEqual(t, fell(recorded), []string{"use1/restored-2"})
	b.expectSettled()
	b.expectEmpty()
}

// The plan names the pod and the label that it lost, and restoring the label repairs the deployment.
func TestLostLabel(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "unlabelled")
	b.apply()
	label := func(value string) {
		patch := []byte(`{"metadata":{"labels":{"app.kubernetes.io/name":"` + value + `"}}}`)
		_, err := b.sandbox.clients["use1"].CoreV1().Pods("unlabelled").Patch(t.Context(), "unlabelled-1", "application/merge-patch+json",
			patch, metav1.PatchOptions{})
		assert.NilError(t, err)
	}
	before := b.statefulSet("use1").Spec.Selector.MatchLabels["app.kubernetes.io/name"]
	label("old")
	b.until("its StatefulSet has released the pod", func(ctx context.Context) bool {
		pod, err := b.sandbox.clients["use1"].CoreV1().Pods("unlabelled").Get(ctx, "unlabelled-1", metav1.GetOptions{})
		return err == nil && len(pod.OwnerReferences) == 0
	})
	named := slices.ContainsFunc(b.plan().Notes, func(note string) bool {
		return strings.Contains(note, "use1/unlabelled-1") && strings.Contains(note, "app.kubernetes.io/name="+before)
	})
	assert.Assert(t, named, "no note names the pod and its label: %q", b.plan().Notes)
	label(before)
	b.until("all replicas serve", func(context.Context) bool {
		return b.status(0).Exposure.Slack > 0 && b.quorate("plan", "--detailed-exitcode").code == 0
	})
	b.expectSettled()
}

// Replicas that were deleted with their StatefulSet are recreated with their previous template, and then updated one at a time like all
// others.
func TestSetDeletedWithItsPods(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "cascaded")
	b.write(func(s *settings) { s.Replicas = each(3) })
	b.apply()
	b.deletesSet("use1", metav1.DeletePropagationBackground)
	b.until("the pods are deleted with their StatefulSet", func(ctx context.Context) bool {
		left, err := b.sandbox.clients["use1"].CoreV1().Pods("cascaded").List(ctx, metav1.ListOptions{})
		return err == nil && len(left.Items) == 0
	})
	entries := len(b.journals())
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	recorded := podwatch.Record(t, b.sandbox.clients, "cascaded")
	b.apply()
	recorded.Close()
	assert.Equal(t, len(recorded.Judge(t, b.journals()[entries:])), 9)
	b.expectSettled()
	b.expectEmpty()
}

func isReady(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
