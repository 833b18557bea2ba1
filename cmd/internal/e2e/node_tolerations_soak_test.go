//go:build soak

package e2e

import (
	"context"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

const tolerationPolicyManifest = `apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: tolerate-spot}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  reinvocationPolicy: Never
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        [JSONPatch{op: "add", path: "/spec/tolerations/-", value: Object.spec.tolerations{key: "spot", operator: "Exists"}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: tolerate-spot}
spec: {policyName: tolerate-spot}
`

// All nodes of one cluster have a taint that pods tolerate only through a MutatingAdmissionPolicy.
func TestTolerationsAddedAtAdmission(t *testing.T) {
	t.Parallel()
	h := reserveOldKubernetesSandbox(t) // tests in the other sandbox need untainted nodes
	h.kubectl(t, tolerationPolicyManifest, "--context", "usw1", "apply", "-f", "-")
	defer h.kubectl(t, tolerationPolicyManifest, "--context", "usw1", "delete", "-f", "-")
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "probe"}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "c"}}},
	}
	assert.NilError(t, wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, waitTimeout, true,
		func(ctx context.Context) (bool, error) {
			admitted, err := h.clients["usw1"].CoreV1().Pods("default").Create(ctx, pod, metav1.CreateOptions{DryRun: []string{"All"}})
			return err == nil && admitted.Spec.Tolerations[len(admitted.Spec.Tolerations)-1].Key == "spot", nil
		}))
	h.kubectl(t, "", "--context", "usw1", "taint", "nodes", "--all", "spot=true:NoSchedule")
	defer h.kubectl(t, "", "--context", "usw1", "taint", "nodes", "--all", "spot-")

	d := newTestDeployment(t, h, "admitted")
	d.mustApply() // includes the preflight checks, before the namespace exists
	d.expectExit(0, "preflight")
	podEvents, journalOffset := podaudit.StartRecording(t, h.clients, "admitted"), len(d.journalEntries())
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	notes := strings.Join(d.mustPlan().Notes, "\n")
	assert.Assert(t, !strings.Contains(notes, "spot=true"), notes)
	d.mustApply()
	d.expectSteadyState()
	podEvents.Close()
	podEvents.AssertOneDownAtATime(t, d.journalEntries()[journalOffset:])
}
